//! Gives an entry the gain of its album.
//!
//! Listeners level an album by themselves, from the own gains of the entries that are queued so far
//! (see [`crate::room`]). So the album's gain replaces the song's own gain in each of its entries,
//! and every listener computes that same gain.

use std::sync::Arc;

use super::{Core, Times};
use crate::event::{EventKind, Song};
use crate::ids::RoomCode;
use crate::loudness::Gain;

impl Core {
    /// Returns the song with its album's gain, limited to the most that is safe for this song.
    pub(super) fn with_album_gain(&self, song: Arc<Song>, gain: Gain) -> Arc<Song> {
        let loudness = self.track(&song.track).and_then(|track| track.loudness.as_ref());
        let own_gain = Some(gain.limited_for(loudness));
        if own_gain == song.own_gain {
            return song;
        }

        // The entry no longer shares its song with the track, so its tags count towards its weight.
        Arc::new(Song { own_gain, titled: true, ..Song::clone(&song) })
    }

    /// The gain that a song has from its album, if that is not its track's.
    pub(super) fn album_gain_in(&self, song: &Song) -> Option<Gain> {
        let track_gain = self.songs.get(&song.track)?.own_gain;
        if song.own_gain == track_gain { None } else { song.own_gain }
    }

    /// Gives a song that is being queued the gain of the album that is playing, if the song
    /// continues that album.
    ///
    /// A louder song that is queued behind the rest of its playing album, by autoplay for example,
    /// would lower the gain of that rest. If the album's gain is safe for any song, the new song
    /// takes it instead.
    pub(super) fn join_playing_album(&self, code: &RoomCode, kind: &mut EventKind, times: Times) {
        let EventKind::Enqueued { entry, before } = kind else { return };
        let Some(own_gain) = entry.own_gain else { return };

        let room = &self.rooms[code];
        let run_gain = room.gain_of_playing_run(&entry.song, *before, times.effective_in(room));
        if let Some(gain) = run_gain
            && own_gain < gain
            && gain <= Gain::ESTIMATE_MAX
        {
            entry.song = self.with_album_gain(entry.song.clone(), gain);
            entry.gain = entry.own_gain.unwrap_or_default();
        }
    }
}
