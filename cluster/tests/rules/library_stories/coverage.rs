//! The rare situations that the default seeds must reach.
//!
//! A step that does not apply does nothing, and a check that is unsure demands nothing. So a change
//! in how stories are drawn could turn a rule off unnoticed.

use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Situation {
    /// The only file of a private song is in the open source.
    PrivateSongMoved,
    /// The same, and another node reads that source.
    PrivateSongMovedToOtherNode,
    /// The number and the bounds of a marked track were corrected in its cue sheet.
    MarkedTrackCorrected,
    /// A marked file with few tags was edited and moved at once.
    MarkedFileEditedAndMoved,
    /// A backup that holds songs is in a music folder, under the name of a song.
    BackupNamedLikeSong,
}

pub type Reached = BTreeSet<Situation>;

impl Situation {
    pub const ALL: [Self; 5] = [
        Self::PrivateSongMoved,
        Self::PrivateSongMovedToOtherNode,
        Self::MarkedTrackCorrected,
        Self::MarkedFileEditedAndMoved,
        Self::BackupNamedLikeSong,
    ];
}
