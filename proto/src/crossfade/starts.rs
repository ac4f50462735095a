//! Estimates when waiting songs start, in a room that may fade.
//!
//! Only the next fade is planned. Each later one counts with the length that the setting and the
//! two songs allow, but the silence that it will leave out is not known yet.

use super::album_order::{AlbumSong, Metadata};
use super::{Audible, Step, fade_length, is_exempt, must_upgrade, next_step};
use crate::event::Entry;
use crate::library::{Item, Library};
use crate::room::Room;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::Listener;

/// For so long after a room's last event, a missing plan counts as one that is still being made.
/// After that, the songs probably do not fade, for a reason that only the leader knows.
const PLANNING_MAX: Flicks = Flicks::from_secs(5);

/// The playing time from `now` until a row starts. Every display of a waiting time uses this.
///
/// `after` counts from the start of the next song, as [`Starts::add`] and an order's rows do.
pub fn starts_in(room: &Room, listeners: &[Listener], now: SharedTime, after: Flicks) -> Flicks {
    let sounding = room.at(now.max(room.last_effective()));
    let Some(current) = &sounding.entry else { return after };
    let left = expected_end(room, listeners, current, now) - sounding.position;
    left.max(Flicks::ZERO) + after
}

/// The position at which `current` will stop being current. Unlike [`Room::end_of`], it counts a
/// fade that the leader is about to plan.
fn expected_end(room: &Room, listeners: &[Listener], current: &Entry, now: SharedTime) -> Flicks {
    let whole = |song: &Entry| Audible { from: Flicks::ZERO, until: song.length() };
    let is_recent = now < room.last_effective() + PLANNING_MAX;
    let is_held = listeners.iter().any(must_upgrade);

    // A client has no library, so an episode counts as a song.
    match next_step(room, &Library::default(), now, is_held) {
        Step::Plan(songs) if is_recent && songs.outgoing.id == current.id => {
            let gapless = songs.gapless(|_| 0);
            songs.overlap(gapless, whole(&songs.outgoing), whole(&songs.incoming)).handover
        }
        _ => room.end_of(current),
    }
}

/// What decides how long the fades of a waiting song are. It need not have an entry yet.
#[derive(Clone, Debug)]
pub struct Outline {
    /// The song's length.
    pub length: Flicks,
    /// Whether it is an announcement or an episode.
    is_exempt: bool,
    on_album: AlbumSong,
}

/// Adds up the waiting songs of a room. Times count from when the first one starts, which is at
/// [`Room::end_of`] the current song.
#[derive(Clone, Debug)]
pub struct Starts<'a> {
    library: &'a Library,
    /// It is zero if the room does not fade.
    fade_max: Flicks,
    /// The position at which the next song to be added starts.
    position: Flicks,
    last: Option<Outline>,
    end: Flicks,
}

impl Outline {
    /// The outline of a queue entry.
    pub fn of(entry: &Entry, metadata: &impl Metadata) -> Self {
        Self {
            length: entry.length(),
            is_exempt: is_exempt(entry, metadata.library()),
            on_album: AlbumSong::of_entry(entry, metadata),
        }
    }

    /// The outline of a song of the library that has no entry yet.
    pub fn of_item(item: &Item, library: &Library) -> Self {
        let details = item.details();
        Self {
            length: Flicks::from_millis(details.length_ms.into()),
            is_exempt: library.is_spoken(item.id),
            on_album: AlbumSong::of_item(item, &details, library),
        }
    }

    fn fades_into(&self, next: &Self, library: &Library) -> bool {
        !(self.is_exempt || next.is_exempt || self.on_album.is_followed_by(&next.on_album, library))
    }
}

impl<'a> Starts<'a> {
    /// Begins after the song that is current at `time`.
    pub fn new(room: &Room, library: &'a Library, time: SharedTime) -> Self {
        // Songs that could fade and have no plan show that the leader plans none, as while an old
        // player listens.
        let has_exempt = |songs: [Entry; 2]| songs.iter().any(|song| is_exempt(song, library));
        let fades =
            room.planned_fade().is_some() || room.neighbours_at(time).is_some_and(has_exempt);
        let secs = if fades { room.settings().crossfade().unwrap_or(0) } else { 0 };

        let position = room.at(time).entry.map_or(Flicks::ZERO, |entry| room.start_after(&entry));
        let fade_max = Flicks::from_secs(secs.into());
        Self { library, fade_max, position, last: None, end: Flicks::ZERO }
    }

    /// Adds the next song, and returns when it starts.
    pub fn add(&mut self, song: Outline) -> Flicks {
        let overlap = match &self.last {
            Some(last) if self.fade_max > Flicks::ZERO && last.fades_into(&song, self.library) => {
                fade_length(self.fade_max, last.length, song.length)
            }
            _ => Flicks::ZERO,
        };
        let start = (self.end - overlap).max(Flicks::ZERO);

        let played = song.length - std::mem::take(&mut self.position);
        self.end = Flicks(start.0.saturating_add(played.0.max(0)));
        self.last = Some(song);
        start
    }

    /// When the song that was added last ends, if none follows.
    pub fn end(&self) -> Flicks {
        self.end
    }
}
