//! The rows below every view: uploads, one message, the current song, and a status row with key
//! hints.

use jam_listener::print::playing::Caption;
use jam_listener::print::text;
use jam_proto::event::Repeat;
use jam_proto::playing::Sound;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;

use super::canvas::{Canvas, columns, joined, take_bottom, take_left, take_right};
use crate::followed;
use crate::line::progress;
use crate::tui::action::{Action, Control, Shift, View};
use crate::tui::jobs::Upload;
use crate::tui::messages::Tone;
use crate::tui::model::{Model, Prompt, Target};
use crate::tui::order::changes::Change;

/// The maximum number of rows for an error message, and also for uploads.
const ROWS_MAX: usize = 3;
/// The minimum width of a player row that has a progress bar.
const WITH_BAR: u16 = 58;
/// The number of columns between two key hints.
const HINT_GAP: u16 = 2;

/// An action that the status row shows with its first key.
#[derive(Clone, Copy)]
struct Hint {
    action: Action,
    label: &'static str,
}

impl Hint {
    const fn new(action: Action, label: &'static str) -> Self {
        Self { action, label }
    }
}

const NOW_HINTS: &[Hint] = &[
    Hint::new(Action::Control(Control::Skip), "next"),
    Hint::new(Action::Control(Control::Vote), "vote"),
    Hint::new(Action::Add, "add"),
    Hint::new(Action::Command, "command"),
    Hint::new(Action::Quit, "quit"),
];

const QUEUE_HINTS: &[Hint] = &[
    Hint::new(Action::Remove, "remove"),
    Hint::new(Action::Shift(Shift::Down), "down"),
    Hint::new(Action::Shift(Shift::Up), "up"),
    Hint::new(Action::Mark, "mark"),
    Hint::new(Action::Choose, "play now"),
    Hint::new(Action::Search, "search"),
];

const PEOPLE_HINTS: &[Hint] = &[
    Hint::new(Action::Invite, "invite"),
    Hint::new(Action::Control(Control::Vote), "vote"),
    Hint::new(Action::Choose, "give a role"),
];

const FILES_HINTS: &[Hint] = &[
    Hint::new(Action::Add, "add"),
    Hint::new(Action::Choose, "open"),
    Hint::new(Action::Parent, "up"),
    Hint::new(Action::Mark, "mark"),
    Hint::new(Action::Files, "cluster"),
    Hint::new(Action::Search, "search"),
];

const PLAYLIST_HINTS: &[Hint] = &[
    Hint::new(Action::Add, "add"),
    Hint::new(Action::Remove, "remove"),
    Hint::new(Action::Shift(Shift::Down), "down"),
    Hint::new(Action::Shift(Shift::Up), "up"),
    Hint::new(Action::Like, "like"),
    Hint::new(Action::Parent, "back"),
];

const SHELF_HINTS: &[Hint] = &[
    Hint::new(Action::Add, "add"),
    Hint::new(Action::Choose, "open"),
    Hint::new(Action::Parent, "back"),
    Hint::new(Action::Search, "search"),
    Hint::new(Action::AddNext, "add next"),
    Hint::new(Action::Mark, "mark"),
];

const LIBRARY_MENU_HINTS: &[Hint] = &[
    Hint::new(Action::Add, "add"),
    Hint::new(Action::Search, "search"),
    Hint::new(Action::Files, "files"),
    Hint::new(Action::AddNext, "add next"),
    Hint::new(Action::Mark, "mark"),
];

#[derive(Default)]
struct Message {
    lines: Vec<String>,
    style: Style,
}

impl Message {
    /// A message in one row, which is cut off if it is too long.
    fn one_line(line: String, style: Style) -> Self {
        Self { lines: vec![line], style }
    }

    fn wrapped(line: &str, style: Style, width: usize) -> Self {
        Self { lines: text::wrap(line, width), style }
    }
}

/// Draws the footer, and takes its rows off the bottom of `area`.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, area: &mut Rect, is_roomy: bool) {
    let last = take_bottom(area, 1);
    match &model.prompt {
        Some(prompt) => prompt_row(canvas, prompt, last),
        None => status_row(canvas, model, last),
    }
    player_row(canvas, model, take_bottom(area, 1));

    let message = most_urgent_message(model, usize::from(area.width));
    if message.is_some() || is_roomy {
        let Message { lines, style } = message.unwrap_or_default();
        let mut rows = take_bottom(area, lines.len().clamp(1, ROWS_MAX) as u16);
        for line in &lines {
            canvas.line(&mut rows, line, style);
        }
    }

    for upload in model.uploads.iter().take(ROWS_MAX).rev() {
        upload_row(canvas, upload, take_bottom(area, 1));
    }
}

/// In order of urgency: a failed edit, a pending edit, any other toast, and the listener's state.
fn most_urgent_message(model: &Model, width: usize) -> Option<Message> {
    let theme = model.theme;
    let pending = pending_message(model);
    let Some(toast) = model.toasts.current(model.snapshot.raw_ns) else {
        return pending.or_else(|| listener_message(model, width));
    };

    let line = &toast.text;
    match toast.tone {
        Tone::Refused => Some(Message::wrapped(&format!("✗ {line}"), theme.bad, width)),
        Tone::Unknown => Some(Message::wrapped(&format!("? {line}"), theme.warning, width)),
        _ if pending.is_some() => pending,
        Tone::Done => Some(Message::one_line(format!("✓ {line}"), theme.good)),
        Tone::News => Some(Message::one_line(format!("• {line}"), theme.accent)),
    }
}

/// Describes the oldest edit that is not settled, and counts the others.
fn pending_message(model: &Model) -> Option<Message> {
    let edits = model.edits.unsettled().map(|command| model.describe(command));
    let mut unsettled = edits.chain(model.changes.pending.iter().map(Change::describe));
    let oldest = unsettled.next()?;

    let more = match unsettled.count() {
        0 => String::new(),
        more => format!(", and {more} more"),
    };
    let state = match &model.changes.preparing {
        Some(preparation) => format!("preparing, {}%", preparation.percent),
        None => "pending".to_owned(),
    };
    Some(Message::one_line(format!("◌ {state}: {oldest}{more}"), model.theme.warning))
}

/// A problem with the output or the cluster, or else a reminder that another speaker plays the
/// room.
fn listener_message(model: &Model, width: usize) -> Option<Message> {
    let unheard = model.unheard.as_ref().map(ToString::to_string);
    let trouble = model.snapshot.status.trouble.clone().or(unheard);
    if let Some(trouble) = trouble.or_else(|| followed::in_words(model.snapshot.followed)) {
        let line = format!("! {}", text::clean(&trouble));
        return Some(Message::wrapped(&line, model.theme.bad, width));
    }

    let location = model.speakers.elsewhere.clone()?;
    let hint = model.keymap.hint(Action::Speakers, "chooses the speaker");
    let line = format!("♪ {}", joined([location].into_iter().chain(hint)));
    Some(Message::wrapped(&line, model.theme.accent, width))
}

fn prompt_row(canvas: &mut Canvas, prompt: &Prompt, mut row: Rect) {
    canvas.left(&mut row, if prompt.is_search { "/" } else { ":" }, canvas.theme.accent.bold());

    let value = prompt.input.value();
    let cursor_byte =
        value.char_indices().nth(prompt.input.cursor()).map_or(value.len(), |(at, _)| at);
    let (before, after) = value.split_at(cursor_byte);

    // If the text before the cursor is too long, only its end is shown.
    let starts = before.char_indices().rev().map(|(start, _)| start);
    let start = starts.take_while(|start| columns(&before[*start..]) < row.width).last();
    canvas.left(&mut row, &before[start.unwrap_or(cursor_byte)..], Style::new());

    canvas.cursor = if row.is_empty() { None } else { Some(Position::new(row.x, row.y)) };
    canvas.text(row, after, Style::new());
}

/// Draws the sync state and the volume, and as many key hints as fit beside them.
fn status_row(canvas: &mut Canvas, model: &Model, mut row: Rect) {
    let volume = if model.volume.is_muted {
        "muted".to_owned()
    } else {
        format!("vol {}%", model.volume.percent)
    };
    let no_clock = if model.is_offline { "offline" } else { "no clock yet" };
    let sync = model.sync().in_words().unwrap_or_else(|| no_clock.to_owned());
    canvas.right(&mut row, &format!(" {}", joined([sync, volume])), canvas.theme.muted);

    for Hint { action, label } in hints(model) {
        let Some(key) = model.keymap.keys(action).next() else { continue };
        if columns(key) + columns(label) + HINT_GAP > row.width {
            continue;
        }

        let key_area = canvas.left(&mut row, key, canvas.theme.accent);
        let label_area = canvas.left(&mut row, &format!(" {label}"), canvas.theme.muted);
        canvas.target(key_area.union(label_area), Target::Button(action));
        take_left(&mut row, HINT_GAP);
    }
}

/// The hints for the current state, with the most important one first.
fn hints(model: &Model) -> Vec<Hint> {
    let mut hints = vec![Hint::new(Action::Help, "keys")];
    if model.can_undo() {
        hints.push(Hint::new(Action::Undo, "undo"));
    }

    let of_view = view_hints(model).iter().map(|hint| match hint.action {
        Action::Control(Control::Vote) if model.order.window.is_some() && model.has_voted() => {
            Hint::new(Action::WithdrawVote, "withdraw vote")
        }
        Action::Choose if model.view == View::Library && model.plays_lists() => {
            Hint::new(Action::Choose, "play")
        }
        _ => *hint,
    });
    let toggle_label = if model.is_playing() { "pause" } else { "play" };
    let toggle = Hint::new(Action::Control(Control::Toggle), toggle_label);

    // In a view with a list, the list's keys matter more than pausing.
    if matches!(model.view, View::Now | View::Health) {
        hints.push(toggle);
        hints.extend(of_view);
    } else {
        hints.extend(of_view);
        hints.push(toggle);
    }
    hints
}

fn view_hints(model: &Model) -> &'static [Hint] {
    let is_on_playlist_entry =
        || model.library.picker().selected().is_some_and(|row| row.entry().is_some());
    match model.view {
        View::Now | View::Health => NOW_HINTS,
        View::Queue => QUEUE_HINTS,
        View::People => PEOPLE_HINTS,
        View::Library if model.library.shows_files => FILES_HINTS,
        View::Library if is_on_playlist_entry() => PLAYLIST_HINTS,
        View::Library if model.library.path().is_some() => SHELF_HINTS,
        View::Library => LIBRARY_MENU_HINTS,
    }
}

/// Draws the play mark, the current song, and its progress.
fn player_row(canvas: &mut Canvas, model: &Model, mut row: Rect) {
    let mark = if model.is_playing() { "▶ " } else { "⏸ " };
    let mark_area = canvas.left(&mut row, mark, canvas.theme.accent);
    canvas.target(mark_area, Target::Button(Action::Control(Control::Toggle)));

    let playing = model.playing();
    let position = playing.queue.position;
    let entry = match playing.sound {
        Sound::Nothing => return canvas.text(row, "nothing", canvas.theme.muted),
        Sound::Entry(entry) => entry,
        Sound::Live(live) => {
            let caption = Caption::of_live(live, &model.live_details);
            canvas.right(&mut row, " live", canvas.theme.accent);
            return canvas.text(row, &caption.song, Style::new().bold());
        }
    };

    let elapsed = text::clock(position);
    let length = text::clock(entry.length());
    let shuffle = if model.is_shuffled() { " ⇄shuffle" } else { "" };
    let repeat = match model.room().map(|room| room.repeat()) {
        Some(Repeat::All) => " ↻all",
        Some(Repeat::One) => " ↻one",
        _ => "",
    };
    let width = row.width;
    canvas.right(&mut row, &format!(" {elapsed} / {length}{shuffle}{repeat}"), Style::new());

    if width + mark_area.width >= WITH_BAR {
        let mut bar = take_right(&mut row, width / 3);
        take_left(&mut bar, 1);
        let drawn = progress(position, entry.length(), usize::from(bar.width));
        let (played, rest) = drawn.split_at(drawn.find('─').unwrap_or(drawn.len()));
        canvas.target(bar, Target::Timeline);
        canvas.left(&mut bar, played, canvas.theme.accent);
        canvas.left(&mut bar, rest, canvas.theme.muted);
    }
    canvas.text(row, &text::entry_song(&entry), Style::new().bold());
}

/// Draws the progress of an upload or a download.
fn upload_row(canvas: &mut Canvas, upload: &Upload, mut row: Rect) {
    let Upload { name, sent_bytes, bytes } = upload;
    let is_download = name.starts_with('↓');
    let state = if sent_bytes >= bytes {
        let finishing = if is_download { " validating" } else { " the nodes store it" };
        finishing.to_owned()
    } else if is_download && *sent_bytes == 0 {
        " waiting".to_owned()
    } else {
        format!(" {}% of {}", 100 * sent_bytes / bytes, text::bytes(*bytes))
    };
    canvas.right(&mut row, &state, canvas.theme.warning);

    let mark = if is_download { "" } else { "↑ " };
    canvas.text(row, &format!("{mark}{name}"), canvas.theme.warning);
}
