//! The Queue view: all entries, and what the user may do with them.

use jam_listener::print::text;
use jam_proto::event::Entry;
use jam_proto::room::Room;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, joined, take_top};
use super::table::{Column, Table};
use crate::tui::action::Action;
use crate::tui::model::Model;
use crate::tui::rights;

/// The minimum height of a view that has a row about the user's rights.
pub(super) const WITH_RIGHTS: u16 = 12;
/// The minimum width of a view that has a column for notes and turns. A narrower view shows those
/// of the selected song above the list.
pub(super) const WITH_REMARKS: u16 = 100;

const REMARKS_COLUMN: usize = 4;
const COLUMNS: [Column; 8] = [
    Column::fixed("", 2),
    Column::fixed("entry", 5).right().from(60),
    Column::shares("song", 4),
    Column::shares("album", 2).from(110),
    Column::shares("", 2).from(WITH_REMARKS),
    Column::fixed("added by", 10).from(60),
    Column::fixed("length", 7).right(),
    Column::fixed("starts in", 10).right().from(76),
];

/// Draws the queue under a summary. The second line shows the user's rights, or the selected
/// entry's remarks if their column does not fit.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, room: &Room, mut area: Rect) {
    let queue = &model.queue;
    let sounding = model.sounding();
    let has_rights = area.height >= WITH_RIGHTS;
    let mut first = take_top(&mut area, 1);
    if queue.entries().is_empty() {
        return empty(canvas, model, first);
    }

    let counter = format!(" {} of {}", (queue.cursor.at() + 1).min(queue.len()), queue.len());
    canvas.right(&mut first, &counter, model.theme.muted);
    canvas.text(first, &summary(model), Style::new());
    if has_rights {
        let selected = if area.width < WITH_REMARKS { queue.selected() } else { None };
        let remarks =
            selected.map(|entry| remarks(model, room, entry)).filter(|remarks| !remarks.is_empty());
        let second = remarks.unwrap_or_else(|| rights::in_words(&model.user, room, model.at()));
        canvas.line(&mut area, &second, model.theme.muted);
    }

    let mut columns = COLUMNS;
    if queue.turns.is_empty() && queue.entries().iter().all(|entry| room.note(entry.id).is_none()) {
        columns[REMARKS_COLUMN] = Column::fixed("", 0);
    }
    let table = Table::new(columns, area.width);

    table.list(canvas, area, &queue.cursor, queue.len(), |row| {
        let (index, entry) = queue.row(row)?;
        let is_pending = model.edits.shown().is_some_and(|shown| shown.pending.contains(&entry.id));
        let (state, style) = match index {
            _ if is_pending => ('◌', model.theme.warning),
            0 => (if sounding.playing { '▶' } else { '⏸' }, model.theme.accent),
            _ => (' ', Style::new()),
        };

        let is_marked = queue.marked.contains(&entry.id);
        let starts_in = model.starts_in(queue.length_before(index));
        let cells = [
            format!("{}{state}", if is_marked { '●' } else { ' ' }),
            entry.id.to_string(),
            text::entry_song(entry),
            text::clean(&entry.album),
            remarks(model, room, entry),
            text::clean(&entry.added_by),
            text::clock(entry.length()),
            if index == 0 { String::new() } else { text::clock(starts_in) },
        ];
        Some((cells, if is_marked { style.bold() } else { style }))
    });
}

/// Draws the line that stands for an empty queue.
pub(super) fn empty(canvas: &mut Canvas, model: &Model, area: Rect) {
    let hints = undo_hint(model).into_iter().chain(model.keymap.hint(Action::Add, "adds songs"));
    let line = joined(["the queue is empty".to_owned()].into_iter().chain(hints));
    canvas.text(area, &line, model.theme.muted);
}

pub(super) fn undo_hint(model: &Model) -> Option<String> {
    if model.undoes_clear() { model.keymap.hint(Action::Undo, "undoes the clear") } else { None }
}

/// The line above the table.
fn summary(model: &Model) -> String {
    let queue = &model.queue;
    let count = queue.entries().len();
    let has_requests = model.order.window.as_ref().is_some_and(|window| window.head.requests > 0);

    let parts = [
        (!queue.query().is_empty()).then(|| format!("/{}", queue.query())),
        (!queue.marked.is_empty()).then(|| format!("{} marked", queue.marked.len())),
        has_requests.then(|| "Requests".to_owned()),
        Some(text::count(count, "song")),
        undo_hint(model),
        Some(format!("{} left", text::clock(model.starts_in(queue.length_before(count))))),
    ];
    joined(parts.into_iter().flatten())
}

fn remarks(model: &Model, room: &Room, entry: &Entry) -> String {
    let note = room.note(entry.id).map(|note| format!("“{}”", text::clean(note)));
    joined(note.into_iter().chain(model.queue.turns.get(&entry.id).copied().map(text::turn)))
}
