//! The rows below every view: uploads, one message, the current song, and how well it is in step.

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

/// Rows for a message that says what went wrong, and for uploads.
const ROWS_MAX: usize = 3;
/// The least width of a row that has a bar.
const WITH_BAR: u16 = 58;

/// Takes its rows off the bottom.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, area: &mut Rect, is_roomy: bool) {
    let last = take_bottom(area, 1);
    match &model.prompt {
        Some(prompt) => typed(canvas, prompt, last),
        None => status(canvas, model, last),
    }
    player(canvas, model, take_bottom(area, 1));
    let message = message(model, usize::from(area.width));
    if message.is_some() || is_roomy {
        let (lines, style) = message.unwrap_or_default();
        let mut rows = take_bottom(area, lines.len().clamp(1, ROWS_MAX) as u16);
        lines.iter().for_each(|line| canvas.line(&mut rows, line, style));
    }
    for one in model.uploads.iter().take(ROWS_MAX).rev() {
        upload(canvas, one, take_bottom(area, 1));
    }
}

/// The most urgent thing that there is to tell, in lines.
fn message(model: &Model, width: usize) -> Option<(Vec<String>, Style)> {
    let (theme, toast) = (model.theme, model.toasts.current(model.look.raw_ns));
    let whole = |mark: &str, words: &str, style| {
        Some((text::wrap(&format!("{mark} {words}"), width), style))
    };
    let edits = model.edits.unsettled().map(|command| model.doing(command));
    let mut unsettled = edits.chain(model.changes.pending.iter().map(Change::doing));
    match (toast.map(|toast| (toast.tone, &toast.text)), unsettled.next()) {
        (Some((Tone::Refused, words)), _) => whole("✗", words, theme.bad),
        (Some((Tone::Unknown, words)), _) => whole("?", words, theme.warning),
        (_, Some(doing)) => {
            let more = match unsettled.count() {
                0 => String::new(),
                more => format!(", and {more} more"),
            };
            let state = match &model.changes.preparing {
                Some(preparation) => format!("preparing, {}%", preparation.percent),
                None => "pending".to_owned(),
            };
            Some((vec![format!("◌ {state}: {doing}{more}")], theme.warning))
        }
        (Some((Tone::Done, words)), None) => Some((vec![format!("✓ {words}")], theme.good)),
        (Some((Tone::News, words)), None) => Some((vec![format!("• {words}")], theme.accent)),
        (None, None) => {
            let unheard = model.unheard.as_ref().map(ToString::to_string);
            let trouble = model.look.status.trouble.clone().or(unheard);
            let Some(trouble) = trouble.or_else(|| followed::in_words(model.look.followed)) else {
                let hint = model.keymap.hint(Action::Speakers, "chooses the speaker");
                let words = [model.speakers.elsewhere.clone()?].into_iter().chain(hint);
                return whole("♪", &joined(words), theme.accent);
            };
            whole("!", &text::clean(&trouble), theme.bad)
        }
    }
}

fn typed(canvas: &mut Canvas, prompt: &Prompt, mut row: Rect) {
    canvas.left(&mut row, if prompt.is_search { "/" } else { ":" }, canvas.theme.accent.bold());
    let value = prompt.input.value();
    let place = value.char_indices().nth(prompt.input.cursor()).map_or(value.len(), |(at, _)| at);
    // The end of what stands before the cursor, as far as it fits.
    let starts = value[..place].char_indices().rev().map(|(start, _)| start);
    let start = starts.take_while(|start| columns(&value[*start..place]) < row.width).last();
    canvas.left(&mut row, &value[start.unwrap_or(place)..place], Style::new());
    canvas.cursor = Some(Position::new(row.x, row.y)).filter(|_| !row.is_empty());
    canvas.text(row, &value[place..], Style::new());
}

/// The keys that matter in this view, as many as fit beside the state of this listener.
fn status(canvas: &mut Canvas, model: &Model, mut row: Rect) {
    let volume = match model.volume {
        volume if volume.is_muted => "muted".to_owned(),
        volume => format!("vol {}%", volume.percent),
    };
    let no_clock = if model.is_offline { "offline" } else { "no clock yet" };
    let sync = model.sync().in_words().unwrap_or_else(|| no_clock.to_owned());
    canvas.right(&mut row, &format!(" {}", joined([sync, volume])), canvas.theme.muted);
    let undo = model.can_undo().then_some((Action::Undo, "undo"));
    let toggle = if model.is_playing() { "pause" } else { "play" };
    let mut hints = hints(model).to_vec();
    for hint in &mut hints {
        match hint.0 {
            Action::Control(Control::Vote) if model.order.window.is_some() && model.has_voted() => {
                *hint = (Action::WithdrawVote, "withdraw vote")
            }
            Action::Choose if model.view == View::Library && model.plays_lists() => hint.1 = "play",
            _ => {}
        }
    }
    // In a list, its own keys matter more.
    let rank = if matches!(model.view, View::Now | View::Health) { 0 } else { hints.len() };
    hints.insert(rank, (Action::Control(Control::Toggle), toggle));
    for (action, what) in [(Action::Help, "keys")].iter().chain(&undo).chain(&hints) {
        let Some(key) = model.keymap.keys(*action).next() else { continue };
        if columns(key) + columns(what) + 2 > row.width {
            continue;
        }
        let key = canvas.left(&mut row, key, canvas.theme.accent);
        let what = canvas.left(&mut row, &format!(" {what}"), canvas.theme.muted);
        canvas.target(key.union(what), Target::Button(*action));
        take_left(&mut row, 2);
    }
}

fn hints(model: &Model) -> &'static [(Action, &'static str)] {
    match model.view {
        View::Now | View::Health => &[
            (Action::Control(Control::Skip), "next"),
            (Action::Control(Control::Vote), "vote"),
            (Action::Add, "add"),
            (Action::Command, "command"),
            (Action::Quit, "quit"),
        ],
        View::Queue => &[
            (Action::Remove, "remove"),
            (Action::Shift(Shift::Down), "down"),
            (Action::Shift(Shift::Up), "up"),
            (Action::Mark, "mark"),
            (Action::Choose, "play now"),
            (Action::Search, "search"),
        ],
        View::People => &[
            (Action::Invite, "invite"),
            (Action::Control(Control::Vote), "vote"),
            (Action::Choose, "give a role"),
        ],
        View::Library if model.library.shows_files => &[
            (Action::Add, "add"),
            (Action::Choose, "open"),
            (Action::Parent, "up"),
            (Action::Mark, "mark"),
            (Action::Files, "cluster"),
            (Action::Search, "search"),
        ],
        View::Library
            if model.library.picker().selected().is_some_and(|it| it.entry().is_some()) =>
        {
            &[
                (Action::Add, "add"),
                (Action::Remove, "remove"),
                (Action::Shift(Shift::Down), "down"),
                (Action::Shift(Shift::Up), "up"),
                (Action::Like, "like"),
                (Action::Parent, "back"),
            ]
        }
        View::Library if model.library.path().is_some() => &[
            (Action::Add, "add"),
            (Action::Choose, "open"),
            (Action::Parent, "back"),
            (Action::Search, "search"),
            (Action::AddNext, "add next"),
            (Action::Mark, "mark"),
        ],
        View::Library => &[
            (Action::Add, "add"),
            (Action::Search, "search"),
            (Action::Files, "files"),
            (Action::AddNext, "add next"),
            (Action::Mark, "mark"),
        ],
    }
}

fn player(canvas: &mut Canvas, model: &Model, mut row: Rect) {
    let playing = model.playing();
    let position = playing.queue.position;
    let mark =
        canvas.left(&mut row, if model.is_playing() { "▶ " } else { "⏸ " }, canvas.theme.accent);
    canvas.target(mark, Target::Button(Action::Control(Control::Toggle)));
    let entry = match playing.sound {
        Sound::Nothing => return canvas.text(row, "nothing", canvas.theme.muted),
        Sound::Entry(entry) => entry,
        Sound::Live(live) => {
            let caption = Caption::of_live(live, &model.live_details);
            canvas.right(&mut row, " live", canvas.theme.accent);
            return canvas.text(row, &caption.song, Style::new().bold());
        }
    };
    let repeat = match model.room().map(|room| room.repeat()) {
        Some(Repeat::All) => " ↻all",
        Some(Repeat::One) => " ↻one",
        _ => "",
    };
    let (at, length) = (text::clock(position), text::clock(entry.length()));
    let shuffle = if model.is_shuffled() { " ⇄shuffle" } else { "" };
    let width = row.width;
    canvas.right(&mut row, &format!(" {at} / {length}{shuffle}{repeat}"), Style::new());
    if width + mark.width >= WITH_BAR {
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

fn upload(canvas: &mut Canvas, upload: &Upload, mut row: Rect) {
    let Upload { name, sent_bytes, bytes } = upload;
    let is_download = name.starts_with('↓');
    let state = match sent_bytes < bytes {
        true if is_download && *sent_bytes == 0 => " waiting".to_owned(),
        true => format!(" {}% of {}", 100 * sent_bytes / bytes, text::bytes(*bytes)),
        false if is_download => " validating".to_owned(),
        false => " the nodes store it".to_owned(),
    };
    canvas.right(&mut row, &state, canvas.theme.warning);
    let mark = if is_download { "" } else { "↑ " };
    canvas.text(row, &format!("{mark}{name}"), canvas.theme.warning);
}
