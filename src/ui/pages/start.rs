//! The first screen. It shows the results of the last checks, and connects to nothing.

use crate::{
    procedures::history::Stopped,
    ui::{
        draw::Tone,
        menu::{Does, Item, List},
        message::{Known, Lesson, Place},
        model::{Field, Model},
        text,
    },
};

pub fn items(model: &Model) -> Vec<Item> {
    let start = &model.start;
    let (heading, mut items) = match model.list {
        Some(List::Walks) => (trs!("Guided walk"), lessons(&start.walks, Place::Walk)),
        Some(List::Drills) => (trs!("Drills (* easy, *** hard):"), lessons(&start.drills, Place::Drill)),
        _ => {
            let walk = Item::new(
                trs!("Guided walk"),
                trs!("a procedure, with a quiz before each step"),
                Does::List(List::Walks),
            );
            let solved = start.drills.iter().filter(|drill| drill.points.is_some()).count();
            let drills = tr!("find and fix a fault; {solved} of {all} solved", solved, all = start.drills.len());
            let total = |lessons: &[Lesson]| points(lessons.iter().filter_map(|lesson| lesson.points).sum());
            let others = [
                Item::new(
                    trs!("Connect to a cluster: enter the address of any of its masters"),
                    "",
                    Does::Type(Field::Address, String::new()),
                ),
                Item {
                    heading: Some(trs!("Learn on a simulated cluster: no real host is changed")),
                    aside: total(&start.walks),
                    ..walk
                },
                Item { aside: total(&start.drills), ..Item::new(trs!("Drills"), drills, Does::List(List::Drills)) },
            ];
            (trs!("My clusters"), start.clusters.iter().map(|known| cluster(model, known)).chain(others).collect())
        }
    };
    if let Some(first) = items.first_mut() {
        first.heading = Some(heading);
    }
    items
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
    let stopped = known.history.stopped.as_ref().map(|Stopped { goal, done }| {
        tr!("stopped run: {title}; steps done: {done}; Enter continues", title = goal.title(), done)
    });
    let note = format!("{sign} {}\n{}", known.state.1, stopped.unwrap_or_default());
    let age = |at: i64| tr!("{age} ago", age = text::age(model.now.epoch.abs_diff(at)));
    let does = Does::Open(Place::File(known.path.clone(), known.history.stopped.clone().map(|stopped| stopped.goal)));
    Item { tone, aside: known.checked.map(age).unwrap_or_default(), ..Item::new(&known.name, note, does) }
}
