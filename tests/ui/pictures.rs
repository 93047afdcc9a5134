//! The README's pictures are up to date.

use crate::support::pictures::pictures;

#[test]
fn the_pictures_of_the_readme_are_what_is_drawn() {
    let readme = include_str!("../../README.md");
    for (path, drawn) in pictures() {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let there = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(
            there == drawn,
            "{name} is not what is drawn now: cargo run --example screens -- --pictures, then look at it"
        );
        assert!(readme.contains(&format!("assets/pictures/{name}")), "the README does not show {name}");
    }
}
