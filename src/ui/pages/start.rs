//! The first screen. It shows the results of the last checks, and connects to nothing.

use super::Sheet;
use crate::{
    procedures::history::Stopped,
    ui::{
        draw::{Lines, Tone, span},
        menu::{self, Does, Item, List},
        message::{Known, Lesson, Place},
        model::{Field, Model},
        text,
    },
};

/// Lines for clusters, at most. With more, an emergency would have no digit.
const CLUSTERS: usize = 4;

/// Rows of the introduction, with the empty line after it.
const ABOUT_ROWS: usize = 3;

pub fn fill(model: &Model, sheet: &mut Sheet<'_>) {
    sheet.entitle(trs!("The Kubernetes control plane, one verified step at a time"), Tone::Active);
    sheet.label = span(trs!("Nothing changes until you approve it with y."), Tone::Dim);
    let mut choices = Lines::new(sheet.body.width);
    menu::add(model, &mut choices);
    // The introduction gives way to the menu on a small terminal.
    if model.list.is_none() && choices.all.len() + ABOUT_ROWS <= sheet.room() {
        let about = trs!(
            "banister finds what is wrong with a cluster, adds, replaces and removes its masters, and renews its certificates. It needs only SSH."
        );
        sheet.body.prose(about, Tone::Plain);
    }
    sheet.selected = menu::add(model, &mut sheet.body);
}

pub fn items(model: &Model) -> Vec<Item> {
    let start = &model.start;
    match model.list {
        Some(List::Walks) => headed(trs!("Guided tour"), lessons(&start.walks, Place::Walk)),
        Some(List::Drills) => headed(trs!("Drills (* easy, *** hard):"), lessons(&start.drills, Place::Drill)),
        Some(List::Clusters) => headed(trs!("My clusters"), clusters(model)),
        _ => [
            headed(trs!("My clusters"), first_clusters(model)),
            headed(
                trs!("Practice on a simulated cluster: no real host is changed"),
                lessons(&start.emergencies, Place::Practice),
            ),
            headed(trs!("Learn"), training(model)),
        ]
        .concat(),
    }
}

fn headed(heading: &'static str, mut items: Vec<Item>) -> Vec<Item> {
    if let Some(first) = items.first_mut() {
        first.heading = Some(heading);
    }
    items
}

fn clusters(model: &Model) -> Vec<Item> {
    model.start.clusters.iter().map(|known| cluster(model, known)).collect()
}

fn first_clusters(model: &Model) -> Vec<Item> {
    let mut items = clusters(model);
    if items.len() > CLUSTERS {
        let all = Item::new(tr!("All {count} clusters", count = items.len()), "", Does::List(List::Clusters));
        items.truncate(CLUSTERS - 1);
        items.push(all);
    }
    let connect = trs!("Connect to a cluster: enter the address of any of its masters");
    items.push(Item::new(connect, "", Does::Type(Field::Address, String::new())));
    items
}

fn training(model: &Model) -> Vec<Item> {
    let start = &model.start;
    let total = |lessons: &[Lesson]| points(lessons.iter().filter_map(|lesson| lesson.points).sum());
    let walk = trs!("a procedure, with a quiz before each step");
    let solved = start.drills.iter().filter(|drill| drill.points.is_some()).count();
    let drills = tr!("find and fix a fault; {solved} of {all} solved", solved, all = start.drills.len());
    vec![
        Item { aside: total(&start.walks), ..Item::new(trs!("Guided tour"), walk, Does::List(List::Walks)) },
        Item { aside: total(&start.drills), ..Item::new(trs!("Drills"), drills, Does::List(List::Drills)) },
    ]
}

fn points(points: usize) -> String {
    tr!("{points} points", points)
}

fn lessons(all: &[Lesson], place: fn(String) -> Place) -> Vec<Item> {
    let item = |lesson: &Lesson| Item {
        aside: lesson.points.map(points).unwrap_or_default(),
        ..Item::new(&lesson.title, "", Does::Open(place(lesson.name.clone())))
    };
    all.iter().map(item).collect()
}

fn cluster(model: &Model, known: &Known) -> Item {
    let (sign, tone) = known.state.0.map_or(('✓', Tone::Good), super::sheet::sign);
    let stopped = known.history.stopped.as_ref().map(|Stopped { goal, done, .. }| {
        tr!("stopped run: {title}; steps done: {done}; Enter continues", title = goal.title(), done)
    });
    let note = format!("{sign} {}\n{}", known.state.1, stopped.unwrap_or_default());
    let age = |at: i64| tr!("{age} ago", age = text::age(model.now.epoch.abs_diff(at)));
    let does = Does::Open(Place::File(known.path.clone(), known.history.stopped.clone().map(|stopped| stopped.goal)));
    Item { tone, aside: known.checked.map(age).unwrap_or_default(), ..Item::new(&known.name, note, does) }
}
