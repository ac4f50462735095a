//! Gives an entry the gain of its album, from [`FeatureLevel::MASTERED`] on.
//!
//! Listeners level an album by themselves, from the own gains of the entries that are queued so far
//! (see [`crate::room`]). So the album's gain takes the place of the song's own in each of its
//! entries, and every released listener arrives at it.

use std::sync::Arc;

use super::{Core, Times};
use crate::event::{EventKind, Song};
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::loudness::Gain;

impl Core {
    pub(super) fn keeps_album_gains(&self) -> bool {
        self.level >= FeatureLevel::MASTERED
    }

    /// The song at its album's gain, or as near as it may be played.
    pub(super) fn with_album_gain(&self, song: Arc<Song>, gain: Gain) -> Arc<Song> {
        let loudness = self.track(&song.track).and_then(|track| track.loudness.as_ref());
        let own_gain = Some(gain.limited_for(loudness));
        if own_gain == song.own_gain {
            return song;
        }
        // The entry no longer shares its song with the track, so it weighs its tags.
        Arc::new(Song { own_gain, titled: true, ..Song::clone(&song) })
    }

    /// The gain that a song has from its album, if that is not its track's.
    pub(super) fn album_gain_in(&self, song: &Song) -> Option<Gain> {
        let of_track = self.songs.get(&song.track)?.own_gain;
        song.own_gain.filter(|gain| self.keeps_album_gains() && Some(*gain) != of_track)
    }

    /// A louder song that is queued behind the rest of its playing album, by autoplay for example,
    /// would lower that rest. If the album's gain is safe for any song, the new one takes it
    /// instead.
    pub(super) fn join_playing_album(&self, code: &RoomCode, kind: &mut EventKind, times: Times) {
        let EventKind::Enqueued { entry, before } = kind else { return };
        let Some(own) = entry.own_gain.filter(|_| self.keeps_album_gains()) else { return };
        let room = &self.rooms[code];
        let joined = room.gain_of_playing_run(&entry.song, *before, times.effective_in(room));
        if let Some(gain) = joined.filter(|gain| own < *gain && *gain <= Gain::ESTIMATE_MAX) {
            entry.song = self.with_album_gain(entry.song.clone(), gain);
            entry.gain = entry.own_gain.unwrap_or_default();
        }
    }
}
