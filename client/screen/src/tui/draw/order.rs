//! Draws the play order under the headings of its sections, both as the Queue view and as the next
//! songs in the Now view.

use jam_listener::print::playing::queue_waits_for;
use jam_listener::print::{rows, text};
use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::OrderRow;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, joined, take_top};
use super::queue::{WITH_REMARKS, WITH_RIGHTS, empty, undo_hint};
use super::table::{Column, Table, WITH_HEADINGS};
use crate::order::{LIST, NO_ENTRY, OrderWindow, REQUEST};
use crate::tui::action::Action;
use crate::tui::model::{Model, Target};
use crate::tui::order::song_name;
use crate::tui::rights;

/// Draws a summary of the room's order, and the rows around the cursor under their section
/// headings. A row that is not loaded yet shows an ellipsis.
pub(super) fn draw(
    canvas: &mut Canvas,
    model: &Model,
    room: &Room,
    window: &OrderWindow,
    mut area: Rect,
) {
    let order = &model.order;
    let has_rights = area.height >= WITH_RIGHTS;
    let mut first = take_top(&mut area, 1);
    if window.len() == 0 && window.list().is_none() {
        return empty(canvas, model, first);
    }

    let position = format!(" {} of {}", (order.cursor.at() + 1).min(order.len()), order.len());
    canvas.right(&mut first, &position, model.theme.muted);
    canvas.text(first, &summary(model, window), Style::new());
    if has_rights {
        let about =
            order.selected_row().map(|row| about(model, row)).filter(|about| !about.is_empty());
        let second = about.unwrap_or_else(|| rights::in_words(&model.user, room, model.at()));
        canvas.line(&mut area, &second, model.theme.muted);
    }

    let table = Table::new(columns(window), area.width);
    if area.height >= WITH_HEADINGS {
        table.headings(canvas, &mut area);
    }

    // Each section may need one row for its heading.
    let sections = window.section_lengths().into_iter().filter(|rows| *rows > 0).count();
    let height = usize::from(area.height).saturating_sub(sections).max(1);
    let first_line = order.cursor.window(order.len(), height).start;
    let mut heading = None;
    for line in first_line.. {
        let Some(at) = order.position(line) else { break };
        if !begin_row(canvas, &mut area, &mut heading, window.heading(at)) {
            break;
        }

        let (cells, style) = match window.rows.get(&at) {
            Some(row) => cells(model, window, at, row),
            None => (["", "", "…", "", "", "", "", "", ""].map(str::to_owned), model.theme.muted),
        };
        let style = if line == order.cursor.at() { style.reversed() } else { style };
        canvas.target(Rect { height: 1, ..area }, Target::Rows(line));
        table.row(canvas, &mut area, &cells, style);
    }
}

/// Draws the songs after the current one, as many as fit.
pub(super) fn next(canvas: &mut Canvas, window: &OrderWindow, table: &Table<3>, mut area: Rect) {
    let mut heading = None;
    for (at, row) in (window.first_waiting()..).map_while(|at| window.rows.get_key_value(&at)) {
        if !begin_row(canvas, &mut area, &mut heading, window.heading(*at)) {
            break;
        }
        table.row(canvas, &mut area, &[song_name(row), requester(row), length(row)], Style::new());
    }
}

/// Draws a row's heading if it differs from the last. Returns whether the row still fits.
fn begin_row(
    canvas: &mut Canvas,
    area: &mut Rect,
    last: &mut Option<String>,
    heading: Option<String>,
) -> bool {
    if heading != *last
        && let Some(title) = &heading
    {
        canvas.heading(area, title);
    }
    *last = heading;
    area.height > 0
}

/// The table's columns. Those that would be empty in every row get no width.
fn columns(window: &OrderWindow) -> [Column; 9] {
    let if_any = |has: fn(&OrderRow) -> bool, column| {
        if window.rows.values().any(has) { column } else { Column::fixed("", 0) }
    };
    [
        Column::fixed("", 2),
        Column::fixed("row", 7).right().from(90),
        Column::shares("song", 4),
        Column::shares("album", 2).from(110),
        if_any(|row| !remarks(row).is_empty(), Column::shares("", 2).from(WITH_REMARKS)),
        if_any(|row| row.upvotes > 0, Column::fixed("", 4).right()),
        if_any(|row| row.section != LIST, Column::fixed("added by", 10).from(60)),
        Column::fixed("length", 7).right().from(60),
        Column::fixed("starts in", 9).right(),
    ]
}

/// The cells and the style of the row at position `at` of the order.
fn cells(model: &Model, window: &OrderWindow, at: usize, row: &OrderRow) -> ([String; 9], Style) {
    let id = Some(row.row.as_str());
    let is_current = at < window.first_waiting();
    let is_being_copied = is_current && row.entry == NO_ENTRY;
    let is_pending = model.changes.pending.iter().any(|change| change.call.row() == id)
        || model.order.grabbed.as_deref() == id
        || is_being_copied;
    let (state, style) = if is_pending {
        ('◌', model.theme.warning)
    } else if is_current {
        (if model.sounding().playing { '▶' } else { '⏸' }, model.theme.accent)
    } else {
        (' ', Style::new())
    };

    let is_marked = model.order.marked.contains_key(&row.row);
    let upvotes = format!("{}{}", if row.upvoted { '▲' } else { '△' }, row.upvotes);
    let after_ms = if model.playing().holds_queue() { None } else { row.after_ms };
    let starts_in = after_ms.map(|ms| text::clock(wait(model, window, millis(ms))));

    let cells = [
        format!("{}{state}", if is_marked { '●' } else { ' ' }),
        if row.entry == NO_ENTRY { text::clean(&row.row) } else { row.entry.to_string() },
        song_name(row),
        row.song.as_ref().map(|song| text::clean(&song.album)).unwrap_or_default(),
        remarks(row),
        if row.upvotes > 0 { upvotes } else { String::new() },
        if window.leftover(EntryId(row.entry)).is_some() { String::new() } else { requester(row) },
        length(row),
        starts_in.unwrap_or_default(),
    ];
    (cells, if is_marked { style.bold() } else { style })
}

/// The playing time until the row that starts so long `after` the order's current song. A song that
/// is being copied counts in full, and one that has ended not at all.
fn wait(model: &Model, window: &OrderWindow, after: Flicks) -> Flicks {
    match (window.head.current.as_ref(), model.sounding().entry) {
        (Some(OrderRow { entry: NO_ENTRY, song: Some(song), .. }), _) => {
            millis(song.length_ms) + after
        }
        (Some(row), Some(entry)) if row.entry == entry.id.0 => model.starts_in(after),
        _ => after,
    }
}

fn millis(ms: u64) -> Flicks {
    Flicks::from_millis(ms as i64)
}

/// The line above the table.
fn summary(model: &Model, window: &OrderWindow) -> String {
    let order = &model.order;
    let offline = window.list().map_or(0, |list| list.unavailable);
    let search = match order.visible().end {
        end if end < window.len() => format!("/{} in the first {end}", order.query()),
        _ => format!("/{}", order.query()),
    };
    let last = window.len().checked_sub(1).and_then(|last| window.rows.get(&last));
    let rest = last.and_then(|row| Some(millis(row.after_ms? + row.song.as_ref()?.length_ms)));

    let parts = [
        (!order.query().is_empty()).then_some(search),
        (!order.marked.is_empty()).then(|| format!("{} marked", order.marked.len())),
        queue_waits_for(&model.playing().sound).map(|sound| format!("after {sound}")),
        Some(text::count(window.len(), "song")),
        undo_hint(model),
        model.is_shuffled().then(|| "shuffle on".to_owned()),
        (offline > 0).then(|| format!("{offline} more offline")),
        rest.map(|rest| format!("{} left", text::clock(wait(model, window, rest)))),
    ];
    joined(parts.into_iter().flatten())
}

/// The remarks of the selected row, and the keys that only some rows have.
fn about(model: &Model, row: &OrderRow) -> String {
    let mut parts = vec![remarks(row)];

    let is_waiting_request = row.section == REQUEST && row.after_ms.is_some();
    if is_waiting_request && !row.own {
        let label = if row.upvoted { "withdraws your upvote" } else { "upvotes" };
        parts.extend(model.keymap.hint(Action::Upvote, label));
    }
    if row.own && !row.group_title.is_empty() {
        let label = format!("removes all of {}", text::clean(&row.group_title));
        parts.extend(model.keymap.hint(Action::RemoveGroup, &label));
    }
    joined(parts)
}

fn remarks(row: &OrderRow) -> String {
    let note = (!row.note.is_empty()).then(|| format!("“{}”", text::clean(&row.note)));
    joined(note.into_iter().chain(row.round.map(|round| format!("round {}", round + 1))))
}

fn requester(row: &OrderRow) -> String {
    if row.section == LIST { String::new() } else { text::clean(&row.by) }
}

fn length(row: &OrderRow) -> String {
    row.song.as_ref().map(rows::length).unwrap_or_default()
}
