//! Moves the cursor through the rows and the menu of a page, and opens and closes the details of a row.

use crate::ui::{
    keys::Action,
    menu,
    model::{Cursor, Model, Page, Stage, Target, Visited},
    pages::{self, Sheet},
    panels, view,
};

/// Where the cursor and the view are after a key.
enum Move {
    /// To an item of the menu.
    Menu(usize),
    /// To a row, with the first visible line.
    Row(Cursor, usize),
    /// Only the view moves, to this line.
    Scroll(usize),
}

impl Move {
    /// Selects a row, and scrolls from the line `first` only as far as needed to show it.
    fn to_row(sheet: &Sheet<'_>, index: usize, first: usize) -> Self {
        let row = &sheet.body.selectables[index];
        let first = if index == 0 { 0 } else { first };
        let first = first.max(row.lines.end.saturating_sub(sheet.room())).min(row.lines.start);
        Self::Row(Cursor { target: row.target.clone(), index }, first)
    }

    fn apply(self, model: &mut Model) {
        match self {
            Self::Menu(at) => select_item(model, at),
            Self::Row(cursor, first) => {
                model.focus.cursors.insert(model.page, cursor);
                model.scroll.insert(model.page, first);
            }
            Self::Scroll(first) => drop(model.scroll.insert(model.page, first)),
        }
    }
}

pub fn select_item(model: &mut Model, at: usize) {
    model.selected = Some(at);
    model.scroll.remove(&model.page);
    if !model.is_filtering() {
        model.focus.cursors.remove(&model.page);
    }
}

/// Handles the keys that move up and down. The rows of a page and the menu below them share one cursor.
pub fn scroll(model: &mut Model, action: Action) {
    let sheet = view::open(model);
    let room = sheet.room();
    let Some(by) = action.lines(room) else { return };
    if model.shows_logs() && !model.is_filtering() {
        return model.journal.move_by(by, room);
    }
    let items = menu::items(model);
    let rows = &sheet.body.selectables;
    let first = sheet.first(model);
    let scrolled = first.saturating_add_signed(by).min(sheet.count().saturating_sub(room));
    let is_arrow = matches!(action, Action::Up | Action::Down);
    let has_rows = model.has_rows() && !model.is_filtering() && !rows.is_empty();
    let next = match (menu::selected(model, &items), sheet.cursor(model), action) {
        (Some(at), ..) if is_arrow => match menu::neighbor(model, &items, at, action == Action::Down) {
            None if action == Action::Up && has_rows => Move::to_row(&sheet, rows.len() - 1, first),
            to => Move::Menu(to.unwrap_or(at)),
        },
        (.., Action::Top) if has_rows => Move::to_row(&sheet, 0, 0),
        (Some(at), ..) if model.stage == Stage::Start || model.is_typing(&crate::ui::model::Field::Objects) => {
            Move::Menu(at.saturating_add_signed(by).min(items.len() - 1))
        }
        (_, Some(at), _) => match at.checked_add_signed(by.signum()).filter(|to| *to < rows.len()) {
            Some(to) if is_arrow => Move::to_row(&sheet, to, first),
            Some(_) => {
                let line = rows[at].lines.start.saturating_add_signed(by);
                let to = rows.partition_point(|row| row.lines.start < line).min(rows.len() - 1);
                Move::to_row(&sheet, if by < 0 { to.min(at - 1) } else { to }, scrolled)
            }
            None if action == Action::Down && !items.is_empty() => Move::Menu(0),
            None => Move::Scroll(scrolled),
        },
        _ => Move::Scroll(scrolled),
    };
    next.apply(model);
}

/// Moves the cursor to the next or the previous action of the cluster view.
pub fn move_sideways(model: &mut Model, action: Action) {
    let items = menu::items(model);
    let Some(at) = menu::selected(model, &items) else { return };
    select_item(model, if action == Action::Right { (at + 1).min(items.len() - 1) } else { at.saturating_sub(1) });
}

/// Shows a line of the page, and selects the row that it belongs to.
pub fn show_line(model: &mut Model, line: usize) {
    let sheet = view::open(model);
    let row = sheet.body.selectables.iter().position(|row| row.lines.contains(&line)).filter(|_| model.has_rows());
    row.map_or(Move::Scroll(line), |at| Move::to_row(&sheet, at, sheet.first(model))).apply(model);
}

/// Handles Enter: a row opens its details, and those open its logs.
pub fn open(model: &mut Model) {
    if let Some(target) = &model.focus.open {
        if target.has_logs() {
            visit(model, Page::Logs, None);
        }
        return;
    }
    let sheet = view::open(model);
    let Some(index) = sheet.cursor(model) else { return };
    let target = sheet.body.selectables[index].target.clone();
    if let Target::Workers(first) = &target {
        visit(model, Page::Nodes, None);
        let node = model.cluster.node(first).and_then(|host| panels::nodes::of(model, host));
        let line = model.nodes.last.iter().flat_map(|(seen, _)| &seen.nodes).position(|other| Some(other) == node);
        return show_line(model, line.unwrap_or(0));
    }
    let filter = pages::row::log_filter(model, &target);
    visit(model, model.page, Some(target));
    if let Some(filter) = filter {
        model.journal.set_filter(filter);
    }
}

fn visit(model: &mut Model, page: Page, open: Option<Target>) {
    let left = Visited {
        page: model.page,
        open: std::mem::replace(&mut model.focus.open, open),
        details: std::mem::take(&mut model.details),
        scroll: model.scroll.remove(&model.page),
        filter: model.journal.filter().clone(),
    };
    model.focus.trail.push(left);
    model.page = page;
    model.search = Default::default();
}

/// Returns to the view in which Enter was last pressed.
pub fn close(model: &mut Model) {
    let Some(Visited { page, open, details, scroll, filter }) = model.focus.trail.pop() else { return };
    model.page = page;
    model.focus.open = open;
    model.details = details;
    model.scroll.insert(page, scroll.unwrap_or(0));
    model.journal.set_filter(filter);
    if page != Page::Logs {
        model.journal.follow();
    }
}

/// Closes everything that Enter has opened.
pub fn close_all(model: &mut Model) {
    model.focus.trail.truncate(1);
    close(model);
}
