//! The Queue view: all entries, and what the user may do with them.

use jam_listener::print::text;
use jam_proto::event::Entry;
use jam_proto::room::Room;
use jam_proto::time::Flicks;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, joined, take_top};
use super::table::{Column, Table};
use crate::tui::action::Action;
use crate::tui::model::Model;
use crate::tui::rights;

/// The least rows of a view that spends one on the user's rights.
pub(super) const WITH_RIGHTS: u16 = 12;
/// The least width with a column for notes and turns. A narrower view shows those of the selected
/// song above the list.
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

pub(super) fn draw(canvas: &mut Canvas, model: &Model, room: &Room, mut area: Rect) {
    let (queue, sounding) = (&model.queue, model.sounding());
    let has_rights = area.height >= WITH_RIGHTS;
    let mut first = take_top(&mut area, 1);
    if queue.entries().is_empty() {
        return empty(canvas, model, first);
    }
    let place = format!(" {} of {}", (queue.cursor.at() + 1).min(queue.len()), queue.len());
    canvas.right(&mut first, &place, model.theme.muted);
    canvas.text(first, &summary(model, sounding.position), Style::new());
    if has_rights {
        let hidden = queue.selected().filter(|_| area.width < WITH_REMARKS);
        let remarks = hidden.map(|entry| remarks(model, room, entry)).filter(|it| !it.is_empty());
        let second = remarks.unwrap_or_else(|| rights::in_words(&model.user, room, model.at()));
        canvas.line(&mut area, &second, model.theme.muted);
    }
    let mut columns = COLUMNS;
    if queue.turns.is_empty() && queue.entries().iter().all(|it| room.note(it.id).is_none()) {
        columns[REMARKS_COLUMN] = Column::fixed("", 0);
    }
    let table = Table::new(columns, area.width);
    table.list(canvas, area, &queue.cursor, queue.len(), |row| {
        let (place, entry) = queue.row(row)?;
        let is_pending = model.edits.shown().is_some_and(|shown| shown.pending.contains(&entry.id));
        let (state, style) = match place {
            _ if is_pending => ('◌', model.theme.warning),
            0 => (if sounding.playing { '▶' } else { '⏸' }, model.theme.accent),
            _ => (' ', Style::new()),
        };
        let is_marked = queue.marked.contains(&entry.id);
        let starts_in = Flicks(queue.length_before(place).0 - sounding.position.0);
        let cells = [
            format!("{}{state}", if is_marked { '●' } else { ' ' }),
            entry.id.to_string(),
            text::entry_song(entry),
            text::clean(&entry.album),
            remarks(model, room, entry),
            text::clean(&entry.added_by),
            text::clock(entry.length()),
            if place == 0 { String::new() } else { text::clock(starts_in) },
        ];
        Some((cells, if is_marked { style.bold() } else { style }))
    });
}

pub(super) fn empty(canvas: &mut Canvas, model: &Model, area: Rect) {
    let hints = undo_hint(model).into_iter().chain(model.keymap.hint(Action::Add, "adds songs"));
    let words = joined(["the queue is empty".to_owned()].into_iter().chain(hints));
    canvas.text(area, &words, model.theme.muted);
}

pub(super) fn undo_hint(model: &Model) -> Option<String> {
    model.keymap.hint(Action::Undo, "undoes the clear").filter(|_| model.undoes_clear())
}

fn summary(model: &Model, position: Flicks) -> String {
    let (queue, count) = (&model.queue, model.queue.entries().len());
    let parts = [
        (!queue.query().is_empty()).then(|| format!("/{}", queue.query())),
        (!queue.marked.is_empty()).then(|| format!("{} marked", queue.marked.len())),
        model
            .order
            .window
            .as_ref()
            .filter(|it| it.head.requests > 0)
            .map(|_| "Requests".to_owned()),
        Some(text::count(count, "song")),
        undo_hint(model),
        Some(format!("{} left", text::clock(Flicks(queue.length_before(count).0 - position.0)))),
    ];
    joined(parts.into_iter().flatten())
}

fn remarks(model: &Model, room: &Room, entry: &Entry) -> String {
    let note = room.note(entry.id).map(|note| format!("“{}”", text::clean(note)));
    joined(note.into_iter().chain(model.queue.turns.get(&entry.id).copied().map(text::turn)))
}
