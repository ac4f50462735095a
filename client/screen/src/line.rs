//! The live block: what sounds, how far it is, what comes next, who is here, and how well it is in
//! time.
//!
//! It fits its terminal. Where the width is short, what matters least gives way first: the
//! precision of others' clocks, then their names, then the progress bar. Where there is more, the
//! bar grows, and more songs and people are named.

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

/// The least columns of the progress bar.
const BAR_MIN: usize = 10;
/// The least columns of a terminal that has one.
const WIDTH_WITH_BAR: usize = 60;
/// The least columns that a song's name has, if it is as long.
const SONG_MIN: usize = 12;
/// Songs that are named as next ones.
const NEXT_MAX: usize = 4;
/// People who are named; more are counted.
const NAMES_MAX: usize = 12;
/// The same where the width is short.
const NAMES_FEW: usize = 3;

/// All that the block shows.
pub(crate) struct LineView<'a> {
    pub room: Option<&'a Room>,
    pub order: Option<&'a OrderWindow>,
    /// Shared time, if it is known.
    pub now: Option<SharedTime>,
    /// Who sends the room's events.
    pub followed: Option<Followed>,
    /// Why no leader's clock is heard, if it is known.
    pub unheard: Option<&'a Unheard>,
    pub sync: Sync<'a>,
    /// Whether that is shown in full.
    pub in_detail: bool,
    /// Whether the keys are explained.
    pub with_keys: bool,
    pub status: &'a PlayerStatus,
    /// All of the current song is on this machine.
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
        lines.push(self.state(width));
        let long = |line: String| text::wrap(&line, width);
        if let Some(why) = self.unheard {
            lines.extend(long(format!("! {}", text::clean(&why.to_string()))));
        }
        if self.in_detail {
            lines.extend(self.sync.in_detail().into_iter().flat_map(long));
        }
        if self.with_keys {
            lines.extend(keys::HELP.into_iter().map(str::to_owned).flat_map(long));
        }
        if let Some(trouble) = &self.status.trouble {
            lines.extend(long(format!("! {}", text::clean(trouble))));
        }
        lines.into_iter().map(|line| text::fit(&line, width)).collect()
    }

    /// What the room is playing, and what follows it.
    fn playing(&self, room: &Room, now: SharedTime, width: usize) -> Vec<String> {
        let playing = Playing::at(room, now);
        match playing.sound {
            Sound::Nothing | Sound::Entry(_) => {
                let mut lines = self.sounding(room, playing.queue, width);
                lines.push(next(self.order, room, now, width));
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

    /// The current song and how far it is, or why nothing sounds.
    fn sounding(&self, room: &Room, sounding: Sounding, width: usize) -> Vec<String> {
        let why = match self.status.state {
            PlayerState::Starved if !self.song_here => {
                Some("the song is still downloading".to_owned())
            }
            _ => text::ran_out(self.order.map(|it| &it.head), sounding.playing).or_else(|| {
                text::silence(sounding.playing, sounding.entry.is_some(), room.stopped())
            }),
        };
        let Some(entry) = sounding.entry else {
            return text::wrap(&format!("⏸ {}", why.unwrap_or_default()), width);
        };
        let mark = mark(sounding.playing);
        let (at, length) = (text::clock(sounding.position), text::clock(entry.length()));
        let whole = with_origin(self.order, room, &entry);
        let at_of = format!("{at} / {length}");
        match why {
            Some(why) if width >= SONG_MIN + at_of.width() + why.width() + 6 => {
                vec![beside(mark, &entry, &whole, &format!("{at_of}  {why}"), width)]
            }
            Some(why) => vec![beside(mark, &entry, &whole, &at_of, width), format!("  {why}")],
            None if width < WIDTH_WITH_BAR => vec![beside(mark, &entry, &whole, &at_of, width)],
            None => {
                let times = at.width() + length.width() + 2;
                let song = beside(mark, &entry, &whole, "", width - times - BAR_MIN);
                let bar = width - times - song.width();
                vec![format!(
                    "{song}{at} {} {length}",
                    progress(sounding.position, entry.length(), bar)
                )]
            }
        }
    }

    /// The room, who is here, and how this listener does.
    fn state(&self, width: usize) -> String {
        let name = self.room.map(|room| text::clean(room.name())).unwrap_or_default();
        let sync = self.sync.in_words().map(|words| {
            // Without how exactly that is known.
            let short = words.split(" ±").next().unwrap_or_default().to_owned();
            vec![words, short]
        });
        let quality = self.status.quality.filter(|quality| *quality != Quality::Original);
        let volume = match self.muted {
            true => vec!["muted".to_owned()],
            false => {
                vec![format!("volume {}%", self.volume), format!("{}%", self.volume), String::new()]
            }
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
        // The places of the parts above, in the order in which they become shorter.
        let [name, people, sync, quality, volume, keys] = [0, 1, 3, 4, 5, 6];
        let yielding =
            [people, keys, people, people, name, quality, volume, people, sync, volume, keys];
        format!("  {}", shortened(parts, &yielding, width.saturating_sub(2)))
    }
}

/// A part of a line, from its longest form to its shortest.
struct Part(Vec<String>);

impl Part {
    fn text(&self) -> &str {
        self.0.first().map_or("", String::as_str)
    }
}

/// The parts in one line. As long as that is too long, they take a shorter form in this order.
fn shortened<const N: usize>(mut parts: [Part; N], yielding: &[usize], width: usize) -> String {
    let joined = |parts: &[Part; N]| {
        let texts = parts.iter().map(Part::text).filter(|text| !text.is_empty());
        texts.collect::<Vec<_>>().join(" · ")
    };
    for place in yielding {
        if joined(&parts).width() <= width {
            break;
        }
        let Part(forms) = &mut parts[*place];
        if forms.len() > 1 {
            forms.remove(0);
        }
    }
    joined(&parts)
}

/// Who is here: with how well each is in time, by name, some by name, counted, or not at all.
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
    let in_time = |listener: &wire::Listener| {
        format!("{} {}", name(listener), text::error(listener.offset_error_ns))
    };
    vec![
        named(NAMES_MAX, &in_time),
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

/// A song, `whole` if that fits, in front of what stands at the right: the song is cut where it has
/// to be.
fn beside(mark: &str, entry: &Entry, whole: &str, right: &str, width: usize) -> String {
    let song = text::entry_song(entry);
    let left = width.saturating_sub(mark.width() + right.width() + 3).max(SONG_MIN);
    let song = if whole.width() <= left { whole.to_owned() } else { text::fit(&song, left) };
    format!("{mark} {song}  {right}")
}

/// The next songs, as many as have their place.
fn next(order: Option<&OrderWindow>, room: &Room, now: SharedTime, width: usize) -> String {
    let following = room.next_after(now, NEXT_MAX);
    let songs = |count: usize| {
        let songs = following.iter().take(count).map(|(_, entry)| with_origin(order, room, entry));
        format!("  next: {}", songs.collect::<Vec<_>>().join(" · "))
    };
    let Some((_, first)) = following.first() else {
        return match order.is_some_and(|it| it.head.requests_closed) {
            true => "  next: nothing; requests are closed".to_owned(),
            false => "  next: nothing yet; `jam add` puts songs into the queue".to_owned(),
        };
    };
    let fitting = (1..=following.len()).rev().map(songs).find(|line| line.width() <= width);
    fitting.unwrap_or_else(|| format!("  next: {}", text::entry_song(first)))
}

/// `━━━━╸───`, `width` columns.
pub(crate) fn progress(position: Flicks, length: Flicks, width: usize) -> String {
    let share = if length.0 > 0 { position.0 as f64 / length.0 as f64 } else { 0.0 };
    let halves = (share.clamp(0.0, 1.0) * 2.0 * width as f64) as usize;
    let (full, half) = (halves / 2, halves % 2);
    format!("{}{}{}", "━".repeat(full), "╸".repeat(half), "─".repeat(width - full - half))
}

#[cfg(test)]
mod tests;
