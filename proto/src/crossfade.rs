//! How the leader plans a room's next fade.
//!
//! The plan is committed as an event, and the room checks that it fits. No rule of `apply` reads
//! this module, so a change here needs no feature level.

mod album_order;
mod starts;
#[cfg(test)]
mod tests;

use self::album_order::AlbumSong;
pub use self::album_order::Metadata;
pub use self::starts::{Outline, Starts, starts_in};
use crate::event::Entry;
pub use crate::fade::{Fade, SECS_MAX};
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::library::Library;
use crate::playing::Kind;
use crate::room::Room;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;
use crate::wire::v1::Listener;

/// A fade takes at most one part in this many of either song, so that the two fades of a song
/// never meet.
const SONG_PARTS: i64 = 3;
/// A fade begins at least this long after it is planned, so that the plan takes effect in time.
/// A bridge with a longer buffer than this joins such a fade after its start.
const NOTICE: Flicks = Flicks::from_secs(2);
/// The length of a fade that is planned when the sound of its outgoing song is almost over.
const LENGTH_MIN: Flicks = Flicks::from_millis(100);

/// What the leader has to do for a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Nothing.
    Keep,
    /// Commit that there is no plan.
    Withdraw,
    /// Plan the change between these songs.
    Plan(Neighbours),
}

/// The current song and the next one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Neighbours {
    /// The current song.
    pub outgoing: Entry,
    /// The next song.
    pub incoming: Entry,
    /// Whether they follow each other on an album. Such songs stay gapless, and need not be
    /// measured.
    pub continues_album: bool,
    /// The position in the current song.
    position: Flicks,
    /// The room's setting.
    length_max: Flicks,
}

/// What the leader has measured of a song.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Audible {
    /// The position of the first audible frame.
    pub from: Flicks,
    /// The position after the last audible frame. In a silent song it is not after `from`.
    pub until: Flicks,
}

/// Whether this listener plays the room and cannot fade.
pub fn must_upgrade(listener: &Listener) -> bool {
    listener.level < FeatureLevel::CROSSFADE.0 && listener.state != "remote"
}

/// Decides what a room needs at `now`. `is_held` says that it must not fade now, as while a
/// listener [`must_upgrade`].
pub fn next_step(room: &Room, metadata: &impl Metadata, now: SharedTime, is_held: bool) -> Step {
    let library = metadata.library();
    let time = now.max(room.last_effective());
    let planned = room.planned_fade();
    // A plan that was carried out is withdrawn too. The event brings watchers that know no fades
    // a snapshot in which the next song has started.
    let without_plan = if planned.is_some() { Step::Withdraw } else { Step::Keep };

    let Some(songs) = Neighbours::at(room, metadata, now) else { return without_plan };
    if is_held || is_exempt(&songs.outgoing, library) || is_exempt(&songs.incoming, library) {
        return without_plan;
    }
    if planned.is_some_and(|fade| room.fits(fade, time)) { Step::Keep } else { Step::Plan(songs) }
}

/// The operation that commits a plan, or withdraws it.
pub fn operation(room: &RoomCode, fade: Option<Fade>) -> log::log_entry::Op {
    let plan = log::PlanFade { room: room.as_str().to_owned(), fade: fade.map(Fade::to_wire) };
    let kind = Some(log::library_change::Kind::PlanFade(plan));
    log::log_entry::Op::Library(Box::new(log::LibraryChange { caller: None, kind }))
}

/// Whether an entry is an announcement or an episode.
pub fn is_exempt(entry: &Entry, library: &Library) -> bool {
    Kind::of(entry) != Kind::Song
        || library.items_of(entry.track).any(|item| library.is_spoken(item.id))
}

/// Whether `incoming` follows `outgoing` on an album.
fn continues_album(outgoing: &Entry, incoming: &Entry, metadata: &impl Metadata) -> bool {
    let incoming = AlbumSong::of_entry(incoming, metadata);
    AlbumSong::of_entry(outgoing, metadata).is_followed_by(&incoming, metadata.library())
}

/// The length of the fade between songs that are audible for so long.
fn fade_length(length_max: Flicks, outgoing: Flicks, incoming: Flicks) -> Flicks {
    length_max.min(Flicks(outgoing.min(incoming).0 / SONG_PARTS))
}

impl Neighbours {
    /// A room's current and next song at `now`, if its settings let them fade.
    pub fn at(room: &Room, metadata: &impl Metadata, now: SharedTime) -> Option<Self> {
        let time = now.max(room.last_effective());
        let [outgoing, incoming] = room.neighbours_at(time)?;
        let length_max = Flicks::from_secs(room.settings().crossfade()?.into());
        let position = room.at(time).position;
        let continues_album = continues_album(&outgoing, &incoming, metadata);
        Some(Self { outgoing, incoming, continues_album, position, length_max })
    }

    /// The plan for a gapless change. `peak_of` gives a song's true peak in hundredths of a dBTP.
    pub fn gapless(&self, peak_of: impl Fn(&Entry) -> i32) -> Fade {
        Fade {
            outgoing: self.outgoing.id,
            incoming: self.incoming.id,
            handover: self.outgoing.length(),
            start: Flicks::ZERO,
            length: Flicks::ZERO,
            outgoing_peak: peak_of(&self.outgoing),
            incoming_peak: peak_of(&self.incoming),
        }
    }

    /// Turns the [gapless](Self::gapless) plan into a fade between the audible ends. A fade that
    /// would begin too soon is shortened. The plan stays gapless within an album, if a song is
    /// silent, and if the outgoing song is about to end.
    pub fn overlap(&self, gapless: Fade, outgoing: Audible, incoming: Audible) -> Fade {
        let audible = |song: Audible| song.until - song.from;
        let full_length = fade_length(self.length_max, audible(outgoing), audible(incoming));
        let handover = (outgoing.until - full_length).max(self.position + NOTICE);
        let length = (outgoing.until - handover).max(LENGTH_MIN).min(full_length);

        let is_too_late = handover + length > self.outgoing.length();
        if self.continues_album || length <= Flicks::ZERO || is_too_late {
            return gapless;
        }
        Fade { handover, start: incoming.from, length, ..gapless }
    }
}
