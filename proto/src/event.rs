//! The events of a room. Nothing else changes a room.

use std::ops::Deref;
use std::sync::Arc;

use crate::author::Author;
use crate::fade::Fade;
use crate::ids::{EntryId, Revision, RoomCode, TrackId};
use crate::live_sound::{Change, Live};
use crate::loudness::Gain;
use crate::rules::{MemberChange, Setting};
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::{CopyFailure, Track};

/// The data that a queue stores about a song. It comes from the song's track, and all entries of
/// one track share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Song {
    /// The song's bytes.
    pub track: TrackId,
    /// From its tags, or its file name.
    pub title: String,
    /// From its tags; may be empty.
    pub artist: String,
    /// From its tags; may be empty.
    pub album: String,
    /// Who made the album, from its tags; may be empty.
    pub album_artist: String,
    /// The exact length in frames, after decoding and trimming.
    pub frames: u64,
    /// Frames per second, never 0.
    pub sample_rate: u32,
    /// The gain that normalizes the song's loudness, by itself or as part of the album that it was
    /// queued with. `None` if it is unknown.
    pub own_gain: Option<Gain>,
    /// Whether its tags or its gain were given with an entry, and override those of the track. Such
    /// a song belongs to that entry alone.
    pub titled: bool,
}

/// The size of a song without its texts: a round number above what it takes in memory.
const SONG_BYTES: u64 = 256;

/// The tags that identify an album.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Album<'a> {
    title: &'a str,
    artist: &'a str,
}

impl Song {
    /// The song of a committed track.
    pub fn of(id: TrackId, track: &Track) -> Self {
        Self {
            track: id,
            title: track.title.clone(),
            artist: track.artist.clone(),
            album: track.album.clone(),
            album_artist: track.album_artist.clone(),
            frames: track.frames,
            sample_rate: track.sample_rate,
            own_gain: track.loudness.as_ref().map(Gain::of),
            titled: false,
        }
    }

    /// The same song under a title of its own.
    pub fn with_title(&self, title: &str) -> Self {
        Self { title: title.to_owned(), titled: true, ..self.clone() }
    }

    /// The bytes that this song adds to the size of its entry, or 0 if the entry shares the song
    /// with its track.
    pub(crate) fn own_bytes(&self) -> u64 {
        if !self.titled {
            return 0;
        }

        let texts = [&self.title, &self.artist, &self.album, &self.album_artist];
        SONG_BYTES + texts.iter().map(|text| text.len() as u64).sum::<u64>()
    }

    /// The album that it is from, if it is from one.
    pub fn from_album(&self) -> Option<Album<'_>> {
        let album = Album { title: &self.album, artist: &self.album_artist };
        (!album.title.is_empty()).then_some(album)
    }

    /// Its exact length, rounded once (and only at odd rates) to a flick.
    pub fn length(&self) -> Flicks {
        Flicks::from_frames(self.frames, self.sample_rate)
    }
}

/// A song in a queue. It dereferences to its song, and is cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its id in the room.
    pub id: EntryId,
    /// The song.
    pub song: Arc<Song>,
    /// Who queued it.
    pub added_by: Author,
    /// The playback gain. Neighbouring entries from one album share it ([`crate::room`]).
    pub gain: Gain,
}

impl Deref for Entry {
    type Target = Song;

    fn deref(&self) -> &Song {
        &self.song
    }
}

/// The repeat mode of a room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Repeat {
    /// Nothing is repeated.
    #[default]
    Off,
    /// Every song is queued again at the end, once it was played or skipped.
    All,
    /// The current song starts again when it ends.
    One,
}

/// One committed change of one room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The room's revision after this event, which is exactly one above the previous revision.
    pub revision: Revision,
    /// When the leader accepted the command. Stamps are made strictly monotonic.
    pub stamp: SharedTime,
    /// The instant from which it can be heard. It never decreases from one event to the next.
    pub effective_at: SharedTime,
    /// Who did it. The default author stands for the cluster itself.
    pub by: Author,
    /// What happened.
    pub kind: EventKind,
}

/// What happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The room was created.
    Created {
        /// Its code.
        code: RoomCode,
        /// The name of the room.
        name: String,
    },
    /// An entry joined the queue.
    Enqueued {
        /// The entry.
        entry: Entry,
        /// The entry that it precedes, or `None` if it is at the end.
        before: Option<EntryId>,
    },
    /// An entry left the queue without (or while) being played.
    Removed {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// An entry was moved within the queue.
    Moved {
        /// The entry of the queue.
        entry: EntryId,
        /// The entry that it now precedes, or `None` if it is at the end.
        before: Option<EntryId>,
    },
    /// All upcoming entries were removed.
    Cleared,
    /// The clock was started.
    Played,
    /// The clock was stopped.
    Paused {
        /// Whether the cluster paused the room because nobody had listened for a minute.
        nobody_listening: bool,
    },
    /// The position in the current song was changed.
    Sought {
        /// The current song.
        entry: EntryId,
        /// The position at `effective_at`.
        position: Flicks,
    },
    /// The current song went to the history before its end.
    Skipped {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// The last played song is current again, from its start.
    WentBack {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// Shared time could not be continued, so a new clock epoch began. Playback resumes at
    /// `effective_at` from the position that it had at `floor`.
    EpochBumped {
        /// The new epoch.
        epoch: u64,
        /// The instant at which the old epoch ends.
        floor: SharedTime,
    },
    /// The room was renamed.
    Renamed {
        /// Its new name.
        name: String,
    },
    /// An upcoming entry was played out of turn. The current one went to the history, and the clock
    /// runs.
    Jumped {
        /// The entry that is current afterwards.
        entry: EntryId,
    },
    /// The upcoming entries were shuffled.
    Shuffled {
        /// This seed and the entries' ids determine the order.
        seed: u64,
    },
    /// The repeat mode was changed.
    RepeatChanged {
        /// The new mode.
        repeat: Repeat,
    },
    /// A person was renamed or forgotten.
    AuthorChanged {
        /// The author that is replaced, wherever the room names it.
        was: Author,
        /// The author that replaces it.
        now: Author,
    },
    /// Somebody voted to skip the current song. With enough votes it is skipped.
    Voted {
        /// The current entry.
        entry: EntryId,
        /// How many people have voted, this one included.
        votes: u32,
        /// How many votes skip the song.
        needed: u32,
    },
    /// The note of an entry was changed.
    Noted {
        /// The entry of the queue.
        entry: EntryId,
        /// The new note. It is empty if the note was removed.
        text: String,
    },
    /// A setting was changed.
    Configured(Setting),
    /// A person's membership changed. If that person is also the event's author, they joined by an
    /// invite or left.
    MemberChanged {
        /// The person.
        person: Author,
        /// The change.
        change: MemberChange,
    },
    /// The room was closed, and falls silent. If the cluster is the author, the room has expired.
    /// No event follows.
    Closed,
    /// The room's [order](crate::order) changed, and its queue did not.
    OrderChanged,
    /// Somebody took back their vote to skip.
    VoteWithdrawn {
        /// The current entry.
        entry: EntryId,
    },
    /// The song of an entry has other tags. It sounds as before.
    Retagged {
        /// The entry with its new tags.
        entry: Entry,
    },
    /// Live sound started, ended, was held or resumed. The timeline pauses and resumes with it.
    LiveChanged {
        /// What happened to it.
        change: Change,
        /// Its state after the change, or its last state if it has ended.
        live: Arc<Live>,
        /// Why it failed. Empty for any other change.
        problem: String,
    },
    /// The leader planned how the current song changes to the next one.
    FadePlanned {
        /// The plan, or `None` if it is withdrawn.
        fade: Option<Fade>,
    },
    /// A song that began before it was copied has its copy now. Its entries sound on as they did.
    TrackReplaced(Replacement),
    /// A song that began before it was copied could not be copied. Another event ends it.
    CutShort {
        /// The current entry.
        entry: EntryId,
        /// What went wrong.
        failure: CopyFailure,
    },
}

/// The copy that takes the place of a provisional track.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replacement {
    /// The track that the entries had.
    pub provisional: TrackId,
    /// The track that they get.
    pub track: TrackId,
    /// Its exact length in frames.
    pub frames: u64,
    /// Its sample rate.
    pub sample_rate: u32,
}
