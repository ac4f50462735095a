//! Saved albums, album ratings and follows, and where they must be.
//!
//! The test knows albums and artists only by name, and there are several fair ways to count songs
//! that have several files. So it demands a name only where the count is clear, and otherwise
//! accepts any name that one of the songs has had.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::Row;

use super::discs::{Audio, Recording, Tags};
use super::evidence::Evidence;
use super::fault::{Fault, Rule};
use super::node::Node;
use super::world::Files;

const STARS: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum GroupMarkKind {
    SavedAlbum,
    AlbumRating,
    Follow,
}

/// An artist, or an album with its artist.
type Name = String;

#[derive(Clone)]
pub struct GroupMark {
    pub kind: GroupMarkKind,
    /// Each mark has a user of its own, so no row needs to be matched to its mark.
    user: String,
    /// The name that it last showed.
    pub name: Name,
    pub is_available: bool,
    /// The songs that the library listed under the mark when it was made.
    made_on: BTreeSet<Audio>,
    /// The recordings that the library has listed under the mark at any time.
    pub songs: BTreeSet<Recording>,
}

impl GroupMarkKind {
    pub fn name_in(self, tags: &Tags) -> Name {
        match self {
            Self::Follow => tags.artist.clone(),
            _ => format!("{} by {}", tags.album, tags.album_artist),
        }
    }

    fn name_of_group(self, group: &Row) -> Name {
        match self {
            Self::Follow => group.title.clone(),
            _ => format!("{} by {}", group.title, group.artist),
        }
    }

    fn songs_in(self, group: &str, songs: &[Row]) -> BTreeSet<Audio> {
        songs.iter().filter(|song| self.id_in(song) == group).filter_map(Audio::of).collect()
    }

    fn id_in(self, song: &Row) -> &str {
        match self {
            Self::Follow => song.artists.first().map_or("", |artist| &artist.id),
            _ => &song.album_id,
        }
    }
}

impl GroupMark {
    /// Marks the album or the artist of `song`. `songs` are the rows of the library.
    pub async fn make(
        node: &Node,
        kind: GroupMarkKind,
        user: String,
        song: &Row,
        songs: &[Row],
    ) -> Result<Self, Fault> {
        let id = kind.id_in(song);
        match kind {
            GroupMarkKind::AlbumRating => node.rate(&user, id, STARS).await?,
            _ => node.like(&user, id).await?,
        }

        let name = match kind {
            GroupMarkKind::Follow => song.artist.clone(),
            _ => format!("{} by {}", song.album, song.album_artist),
        };
        let made_on = kind.songs_in(id, songs);
        let songs = made_on.iter().map(|audio| audio.recording).collect();
        Ok(Self { kind, user, name, is_available: true, made_on, songs })
    }

    /// `songs` are the rows of the library.
    pub async fn check(
        &mut self,
        node: &Node,
        songs: &[Row],
        evidence: &Evidence,
    ) -> Result<(), Fault> {
        let row = self.row(node).await?;
        let shown = self.kind.name_of_group(&row);
        let listed = self.kind.songs_in(&row.id, songs);
        let listed = BTreeSet::from_iter(listed.iter().map(|audio| audio.recording));
        let about = format!("the {:?} of {}", self.kind, self.name);

        self.is_available = row.state != "missing";
        if self.is_available && shown != self.name {
            let mut tags = self.songs.iter().flat_map(|song| evidence.tags_of(*song));
            let is_related = tags.any(|tags| self.kind.name_in(tags) == shown);
            Rule::MarkKeepsItsRecording.demand(is_related, || format!("{about} shows {shown}"))?;
        }

        if let Some(expected) = self.expected_name(evidence) {
            let has_songs = !self.songs.is_disjoint(&listed);
            let what = || format!("{about} should be on {expected}, but shows {shown} {listed:?}");
            Rule::GroupMarkFollowsItsSongs.demand(shown == expected && has_songs, what)?;
        }

        if self.is_available {
            self.name = shown;
        }
        self.songs.extend(listed);
        Ok(())
    }

    /// The name of all files of the mark's recordings, if they have the same.
    pub fn only_name(&self, files: &Files) -> Option<Name> {
        let own = files.values().filter(|file| self.songs.contains(&file.audio.recording));
        let mut names = BTreeSet::from_iter(own.map(|file| self.kind.name_in(&file.tags)));
        names.pop_first().filter(|_| names.is_empty())
    }

    pub fn has_hidden_songs(&self, evidence: &Evidence) -> bool {
        self.songs.iter().any(|recording| evidence.hidden.contains(recording))
    }

    async fn row(&self, node: &Node) -> Result<Row, Fault> {
        let mut rows = match self.kind {
            GroupMarkKind::SavedAlbum => node.likes(&self.user, "album").await?,
            GroupMarkKind::Follow => node.likes(&self.user, "artist").await?,
            GroupMarkKind::AlbumRating => {
                let rated = node.ratings(&self.user).await?.into_iter();
                rated.filter(|it| it.rating == STARS).filter_map(|it| it.row).collect()
            }
        };
        let what = || format!("the {:?} of {} has {} rows", self.kind, self.name, rows.len());
        Rule::MarkStays.demand(rows.len() == 1, what)?;
        Ok(rows.remove(0))
    }

    /// `None` if the test can't be sure.
    fn expected_name(&self, evidence: &Evidence) -> Option<Name> {
        let is_recognizable = |audio: &Audio| has_recognizable_file(*audio, evidence);
        let is_unclear = self.has_hidden_songs(evidence) || evidence.has_offline_source;
        if is_unclear || !self.made_on.iter().any(is_recognizable) {
            return None;
        }
        self.only_name(&evidence.files).or_else(|| self.name_of_most(evidence))
    }

    /// The name of more than half of the present songs, if those are in one folder. Each song must
    /// have had one file, and the group no other songs.
    fn name_of_most(&self, evidence: &Evidence) -> Option<Name> {
        let is_plain = |song: &Recording| {
            self.made_on.iter().any(|audio| audio.recording == *song)
                && !evidence.has_had_several_files(*song)
                && !evidence.was_transcoded(*song)
        };
        if !self.songs.iter().all(is_plain) {
            return None;
        }

        let mut counts = BTreeMap::<_, usize>::new();
        for (at, file) in evidence.files.iter().filter(|(_, it)| self.made_on.contains(&it.audio)) {
            *counts.entry((self.kind.name_in(&file.tags), &at.folder)).or_default() += 1;
        }
        let all: usize = counts.values().sum();
        counts.into_iter().find(|(_, count)| 2 * count > all).map(|((name, _), _)| name)
    }
}

/// Whether a song's only file is present, or any file of a song whose names have never changed.
fn has_recognizable_file(song: Audio, evidence: &Evidence) -> bool {
    let tags = BTreeSet::from_iter(evidence.tags_of(song.recording));
    let has_kept_names = tags.len() == 1 && tags.iter().all(|tags| tags.has_real_names());
    let has_one_file = !evidence.has_had_several_files(song.recording);

    let mut present = evidence.files.values().map(|file| file.audio);
    present.any(|audio| {
        (has_one_file && audio == song) || (has_kept_names && audio.recording == song.recording)
    })
}
