//! What happened in a room: the only thing that changes it.

use std::ops::Deref;
use std::sync::Arc;

use crate::author::Author;
use crate::ids::{EntryId, Revision, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::live_sound::{Change, Live};
use crate::loudness::Gain;
use crate::rules::{MemberChange, Setting};
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::Track;

/// What a queue knows of a song. It comes from the song's track, and all entries of one track share
/// it.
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
    /// Exact length: frames decoded and trimmed.
    pub frames: u64,
    /// Frames per second, never 0.
    pub sample_rate: u32,
    /// What brings the song to an even loudness, by itself or as part of the album that it was
    /// queued with; `None`: nobody knows.
    pub own_gain: Option<Gain>,
    /// Its tags or its gain were given with an entry, and are not those of the track: only that
    /// entry has this song.
    pub titled: bool,
}

/// A song without its texts: a round number above what it takes in memory.
const SONG_BYTES: u64 = 256;

/// What tells one album from another.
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

    /// What an entry with a title of its own holds, in bytes; 0 if it shares the song with its
    /// track.
    pub(crate) fn own_bytes(&self) -> u64 {
        let texts = [&self.title, &self.artist, &self.album, &self.album_artist];
        let bytes = || SONG_BYTES + texts.iter().map(|text| text.len() as u64).sum::<u64>();
        if self.titled { bytes() } else { 0 }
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

/// A song in a queue. It reads as its song, and a copy of it costs next to nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its id in the room.
    pub id: EntryId,
    /// What is played.
    pub song: Arc<Song>,
    /// Who queued it.
    pub added_by: Author,
    /// What it is played at: neighbours of one album share one ([`crate::room`]).
    pub gain: Gain,
}

impl Deref for Entry {
    type Target = Song;

    fn deref(&self) -> &Song {
        &self.song
    }
}

/// What a room plays again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Repeat {
    /// Nothing.
    #[default]
    Off,
    /// Every song: once it was played or skipped it is queued again, at the end.
    All,
    /// The current song: when it ends, it begins anew.
    One,
}

/// One committed change of one room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The room's revision once it is folded: exactly one above the one before.
    pub revision: Revision,
    /// When the leader took the command, made strictly monotonic.
    pub stamp: SharedTime,
    /// From when on it can be heard. Never falls.
    pub effective_at: SharedTime,
    /// Who did it; empty: the cluster itself.
    pub by: Author,
    /// What happened.
    pub kind: EventKind,
}

/// What happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The room began.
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
        /// Just before this one; `None`: at the end.
        before: Option<EntryId>,
    },
    /// An entry left the queue without (or while) being played.
    Removed {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// An entry changed its place.
    Moved {
        /// The entry of the queue.
        entry: EntryId,
        /// Just before this one; `None`: to the end.
        before: Option<EntryId>,
    },
    /// All upcoming entries left.
    Cleared,
    /// The clock runs.
    Played,
    /// The clock stands.
    Paused {
        /// By the cluster, since nobody had listened for a minute.
        nobody_listening: bool,
    },
    /// Another position in the current song.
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
    /// Shared time could not be continued: what played at `floor` goes on from there at
    /// `effective_at`.
    EpochBumped {
        /// The new epoch.
        epoch: u64,
        /// Where the old one's time ends.
        floor: SharedTime,
    },
    /// The room is called something else.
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
    /// The upcoming entries got another order.
    Shuffled {
        /// The order follows from this and from their ids.
        seed: u64,
    },
    /// The room plays something else again.
    RepeatChanged {
        /// What it plays again from now on.
        repeat: Repeat,
    },
    /// A person was renamed or forgotten.
    AuthorChanged {
        /// Wherever the room names this one,
        was: Author,
        /// it names this one from now on.
        now: Author,
    },
    /// Somebody voted to skip the current song. With enough votes it is skipped.
    Voted {
        /// The current entry.
        entry: EntryId,
        /// How many people have voted, this one included.
        votes: u32,
        /// How many are enough.
        needed: u32,
    },
    /// An entry has another note.
    Noted {
        /// The entry of the queue.
        entry: EntryId,
        /// Empty: it has none.
        text: String,
    },
    /// A setting has another value.
    Configured(Setting),
    /// A person's place in the room changed. By the person themselves: they came by an invite, or
    /// left.
    MemberChanged {
        /// Whose.
        person: Author,
        /// How.
        change: MemberChange,
    },
    /// The room ended, and falls silent. By the cluster: it expired. No event follows.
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
        /// As it is afterwards, or as it was at its end.
        live: Arc<Live>,
        /// Why it failed. Empty for any other change.
        problem: String,
    },
}

impl EventKind {
    /// The feature level that a watcher has to state to be sent this. Watchers state none below
    /// [`FeatureLevel::LISTS`].
    pub fn watcher_level(&self) -> FeatureLevel {
        match self {
            Self::OrderChanged | Self::VoteWithdrawn { .. } => FeatureLevel::LISTS,
            Self::Retagged { .. } => FeatureLevel::CONTROLS,
            Self::LiveChanged { .. } => FeatureLevel::LIVE,
            _ => FeatureLevel::FIRST,
        }
    }
}
