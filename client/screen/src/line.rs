//! The live block: the current song and its progress, the next songs, the listeners, and the sync
//! accuracy.
//!
//! The block adapts to the terminal's width. In a narrow terminal, the least important parts are
//! dropped first: the accuracy of other listeners' clocks, then their names, then the progress bar.
//! In a wide one, the bar grows, and more songs and people are named.

use jam_audio::{PlayerState, PlayerStatus};
use jam_listener::listener::follow::Followed;
use jam_listener::net::news::Unheard;
use jam_listener::print::live::{LiveDetails, LiveStatus, what_follows};
use jam_listener::print::playing::{Caption, mark};
use jam_listener::print::speakers::one_each;
use jam_listener::print::text;
use jam_proto::event::Entry;
use jam_proto::live::Live;
use jam_proto::playing::{Playing, Sound};
use jam_proto::quality::Quality;
use jam_proto::room::{Room, Sounding};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1 as wire;
use unicode_width::UnicodeWidthStr;

use crate::order::{OrderWindow, origin};
use crate::sync::Sync;
use crate::{followed, keys};

/// The minimum width of the progress bar.
const BAR_MIN: usize = 10;
/// The minimum width of a terminal that shows a progress bar.
const WIDTH_WITH_BAR: usize = 60;
/// A song's name is never cut to less than this width.
const SONG_MIN: usize = 12;
/// The three spaces around a song's name: one after the play mark, and two before the times.
const SONG_PADDING: usize = 3;
/// The play mark, [`SONG_PADDING`], and two spaces between the times and the reason for silence.
const SILENT_LINE_PADDING: usize = 1 + SONG_PADDING + 2;
/// How many of the next songs are named.
const NEXT_MAX: usize = 4;
/// How many people are named. The others are only counted.
const NAMES_MAX: usize = 12;
/// How many people are named in a narrow terminal.
const NAMES_FEW: usize = 3;

/// The state that the block shows.
pub(crate) struct LineView<'a> {
    pub room: Option<&'a Room>,
    pub order: Option<&'a OrderWindow>,
    /// Shared time, if it is known.
    pub now: Option<SharedTime>,
    /// The node that sends the room's events.
    pub followed: Option<Followed>,
    /// Why no leader's clock is reachable, if that is the case.
    pub unheard: Option<&'a Unheard>,
    pub sync: Sync<'a>,
    /// Whether the details of `sync` are shown.
    pub in_detail: bool,
    /// Whether the keys are explained.
    pub with_keys: bool,
    pub status: &'a PlayerStatus,
    /// Whether the audio that is due next is on this machine.
    pub song_here: bool,
    pub live: &'a LiveDetails,
    pub here: &'a [wire::Listener],
    /// How many more people listen.
    pub unlisted: usize,
    pub volume: u8,
    pub muted: bool,
}

impl LineView<'_> {
    /// The block's lines, none wider than `width`.
    pub fn lines(&self, width: usize) -> Vec<String> {
        // The last column stays free: some terminals wrap when it is written.
        let width = width.saturating_sub(1);
        let mut lines = match (self.room, self.now) {
            (None, _) => vec!["joining: waiting for the room".to_owned()],
            (Some(_), None) => vec!["waiting for the leader's clock".to_owned()],
            (Some(room), Some(now)) => self.playing(room, now, width),
        };
        lines.push(self.status_line(width));

        let wrap = |line: String| text::wrap(&line, width);
        if let Some(why) = self.unheard {
            lines.extend(wrap(format!("! {}", text::clean(&why.to_string()))));
        }
        if self.in_detail {
            lines.extend(self.sync.in_detail().into_iter().flat_map(wrap));
        }
        if self.with_keys {
            lines.extend(keys::HELP.into_iter().map(str::to_owned).flat_map(wrap));
        }
        if let Some(trouble) = &self.status.trouble {
            lines.extend(wrap(format!("! {}", text::clean(trouble))));
        }

        lines.into_iter().map(|line| text::fit(&line, width)).collect()
    }

    /// What the room is playing, and what follows it.
    fn playing(&self, room: &Room, now: SharedTime, width: usize) -> Vec<String> {
        let playing = Playing::at(room, now);
        match playing.sound {
            Sound::Nothing | Sound::Entry(_) => {
                let mut lines = self.current_song(room, playing.queue, width);
                lines.push(next_songs(self.order, room, now, width));
                lines
            }
            Sound::Live(live) => {
                let mut lines = self.live_sound(room, live, playing.is_playing);
                lines.push(format!("  {}", what_follows(room, now)));
                lines
            }
        }
    }

    /// The live sound, and why it is silent.
    fn live_sound(&self, room: &Room, live: &Live, is_playing: bool) -> Vec<String> {
        let song = Caption::of_live(live, self.live).song;
        let status = LiveStatus::of(room, live, self.live);
        let silence = status.silence_here(self.status.state == PlayerState::Playing);

        let mut lines = vec![format!("{} {song}  {}", mark(is_playing), status.origin)];
        lines.extend(silence.map(|why| format!("  {why}")));
        lines
    }

    /// The current song and its progress, and the reason if it is silent.
    fn current_song(&self, room: &Room, sounding: Sounding, width: usize) -> Vec<String> {
        let why_silent = self.why_silent(room, &sounding);
        let Some(entry) = sounding.entry else {
            return text::wrap(&format!("⏸ {}", why_silent.unwrap_or_default()), width);
        };

        let mark = mark(sounding.playing);
        let elapsed = text::clock(sounding.position);
        let length = text::clock(entry.length());
        let times = format!("{elapsed} / {length}");
        let full_name = with_origin(self.order, room, &entry);

        match why_silent {
            Some(why) if width >= SONG_MIN + times.width() + why.width() + SILENT_LINE_PADDING => {
                vec![song_line(mark, &entry, &full_name, &format!("{times}  {why}"), width)]
            }
            Some(why) => {
                vec![song_line(mark, &entry, &full_name, &times, width), format!("  {why}")]
            }
            None if width < WIDTH_WITH_BAR => {
                vec![song_line(mark, &entry, &full_name, &times, width)]
            }
            None => {
                // A space separates each time from the bar.
                let times_width = elapsed.width() + length.width() + 2;
                let song = song_line(mark, &entry, &full_name, "", width - times_width - BAR_MIN);
                let bar_width = width - times_width - song.width();
                let bar = progress(sounding.position, entry.length(), bar_width);
                vec![format!("{song}{elapsed} {bar} {length}")]
            }
        }
    }

    fn why_silent(&self, room: &Room, sounding: &Sounding) -> Option<String> {
        if self.status.state == PlayerState::Starved && !self.song_here {
            return Some("the song is still downloading".to_owned());
        }

        let first_page = self.order.map(|order| &order.head);
        let has_song = sounding.entry.is_some();
        text::ran_out(first_page, sounding.playing)
            .or_else(|| text::silence(sounding.playing, has_song, room.stopped()))
    }

    /// The room's name, its listeners, and this listener's state.
    fn status_line(&self, width: usize) -> String {
        // The indices in `parts` of those that can be shortened.
        const NAME: usize = 0;
        const PEOPLE: usize = 1;
        const SYNC: usize = 3;
        const QUALITY: usize = 4;
        const VOLUME: usize = 5;
        const KEYS: usize = 6;
        const SHORTENING_ORDER: [usize; 11] =
            [PEOPLE, KEYS, PEOPLE, PEOPLE, NAME, QUALITY, VOLUME, PEOPLE, SYNC, VOLUME, KEYS];

        let name = self.room.map(|room| text::clean(room.name())).unwrap_or_default();
        let sync = self.sync.in_words().map(|full| {
            let without_bound = full.split(" ±").next().unwrap_or_default().to_owned();
            vec![full, without_bound]
        });
        let quality = self.status.quality.filter(|quality| *quality != Quality::Original);
        let volume = if self.muted {
            vec!["muted".to_owned()]
        } else {
            vec![format!("volume {}%", self.volume), format!("{}%", self.volume), String::new()]
        };

        let parts = [
            Part(vec![name.clone(), text::fit(&name, SONG_MIN)]),
            Part(people(&one_each(self.here), self.unlisted)),
            Part(followed::in_words(self.followed).into_iter().collect()),
            Part(sync.unwrap_or_default()),
            Part(
                quality.map(|quality| vec![quality.to_string(), String::new()]).unwrap_or_default(),
            ),
            Part(volume),
            Part(vec!["? for keys".to_owned(), "?".to_owned(), String::new()]),
        ];
        format!("  {}", shortened(parts, &SHORTENING_ORDER, width.saturating_sub(2)))
    }
}

/// A part of a line, with its forms from the longest to the shortest.
struct Part(Vec<String>);

impl Part {
    fn text(&self) -> &str {
        self.0.first().map_or("", String::as_str)
    }
}

/// Joins the parts into one line. While that is too wide, the next part in `order` is replaced by
/// its shorter form.
fn shortened<const N: usize>(mut parts: [Part; N], order: &[usize], width: usize) -> String {
    let joined = |parts: &[Part; N]| {
        let texts = parts.iter().map(Part::text).filter(|text| !text.is_empty());
        texts.collect::<Vec<_>>().join(" · ")
    };

    for index in order {
        if joined(&parts).width() <= width {
            break;
        }
        let Part(forms) = &mut parts[*index];
        if forms.len() > 1 {
            forms.remove(0);
        }
    }
    joined(&parts)
}

/// The forms of the list of listeners, from the longest: names with sync accuracy, names, a few
/// names, a count, and nothing.
fn people(here: &[wire::Listener], unlisted: usize) -> Vec<String> {
    if here.is_empty() {
        return Vec::new();
    }

    let named = |most: usize, name: &dyn Fn(&wire::Listener) -> String| {
        let names: Vec<String> = here.iter().take(most).map(name).collect();
        let more = match here.len().saturating_sub(most) + unlisted {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!("here: {}{more}", names.join(", "))
    };
    let name = |listener: &wire::Listener| text::clean(&listener.user);
    let with_accuracy = |listener: &wire::Listener| {
        format!("{} {}", name(listener), text::error(listener.offset_error_ns))
    };

    vec![
        named(NAMES_MAX, &with_accuracy),
        named(NAMES_MAX, &name),
        named(NAMES_FEW, &name),
        format!("{} here", here.len() + unlisted),
        String::new(),
    ]
}

/// Such as `Slow Tide (from Blue Hour)`.
fn with_origin(order: Option<&OrderWindow>, room: &Room, entry: &Entry) -> String {
    let origin = origin(order, room, entry).map(|origin| format!(" ({origin})"));
    text::entry_song(entry) + &origin.unwrap_or_default()
}

/// The play mark, a song, and the text `right`. It uses `full_name` if that fits, and otherwise the
/// plain name, cut to fit.
fn song_line(mark: &str, entry: &Entry, full_name: &str, right: &str, width: usize) -> String {
    let song_width =
        width.saturating_sub(mark.width() + right.width() + SONG_PADDING).max(SONG_MIN);
    let song = if full_name.width() <= song_width {
        full_name.to_owned()
    } else {
        text::fit(&text::entry_song(entry), song_width)
    };
    format!("{mark} {song}  {right}")
}

/// As many of the next songs as fit into one line.
fn next_songs(order: Option<&OrderWindow>, room: &Room, now: SharedTime, width: usize) -> String {
    let following = room.next_after(now, NEXT_MAX);
    let Some((_, first)) = following.first() else {
        if order.is_some_and(|order| order.head.requests_closed) {
            return "  next: nothing; requests are closed".to_owned();
        }
        return "  next: nothing yet; `jam add` puts songs into the queue".to_owned();
    };

    let line_with = |count: usize| {
        let songs = following.iter().take(count).map(|(_, entry)| with_origin(order, room, entry));
        format!("  next: {}", songs.collect::<Vec<_>>().join(" · "))
    };
    let fitting = (1..=following.len()).rev().map(line_with).find(|line| line.width() <= width);
    fitting.unwrap_or_else(|| format!("  next: {}", text::entry_song(first)))
}

/// A progress bar such as `━━━━╸───`, which is `width` columns wide and advances by half columns.
pub(crate) fn progress(position: Flicks, length: Flicks, width: usize) -> String {
    let share = if length.0 > 0 { position.0 as f64 / length.0 as f64 } else { 0.0 };
    let halves = (share.clamp(0.0, 1.0) * 2.0 * width as f64) as usize;
    let full = halves / 2;
    let half = halves % 2;
    format!("{}{}{}", "━".repeat(full), "╸".repeat(half), "─".repeat(width - full - half))
}

#[cfg(test)]
mod tests;
