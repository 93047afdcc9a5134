//! The pictures in the docs are up to date.

use crate::support::pictures::pictures;

#[test]
fn the_pictures_in_the_docs_are_what_is_drawn() {
    let pages = [include_str!("../../README.md"), include_str!("../../docs/practice.md")].concat();
    for (path, drawn) in pictures() {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let there = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(
            there == drawn,
            "{name} is not what is drawn now: cargo run --example screens -- --pictures, then look at it"
        );
        assert!(pages.contains(&format!("pictures/{name}")), "no page shows {name}");
    }
}
