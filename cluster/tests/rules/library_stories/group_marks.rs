//! Saved albums, album ratings and follows, and where they must be.
//!
//! A mark goes where most of its present songs go. The test knows albums and artists only by name,
//! and there are several fair ways to count songs. So it demands a name only if all of them agree,
//! and otherwise accepts any name that one of the songs has had.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::Row;

use super::discs::{Audio, Recording, Tags};
use super::evidence::Evidence;
use super::fault::{Fault, Rule};
use super::node::Node;
use super::world::{File, FileId, Files, Folder};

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
    /// The files that had this name at the last check. Albums of one name may be separate, so
    /// these may be too many.
    members: Files,
    /// All files that have been members.
    former_members: BTreeMap<FileId, Recording>,
    /// The recordings that the library has listed under the mark.
    songs: BTreeSet<Recording>,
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

    fn id_in(self, song: &Row) -> &str {
        match self {
            Self::Follow => song.artists.first().map_or("", |artist| &artist.id),
            _ => &song.album_id,
        }
    }
}

impl GroupMark {
    /// Marks the album or the artist of `song`.
    pub async fn make(
        node: &Node,
        kind: GroupMarkKind,
        user: String,
        song: &Row,
        evidence: &Evidence,
    ) -> Result<Self, Fault> {
        match kind {
            GroupMarkKind::AlbumRating => node.rate(&user, kind.id_in(song), STARS).await?,
            _ => node.like(&user, kind.id_in(song)).await?,
        }

        let name = match kind {
            GroupMarkKind::Follow => song.artist.clone(),
            _ => format!("{} by {}", song.album, song.album_artist),
        };
        let mut mark = Self {
            kind,
            user,
            name,
            is_available: true,
            members: Files::new(),
            former_members: BTreeMap::new(),
            songs: Audio::of(song).map(|audio| audio.recording).into_iter().collect(),
        };
        mark.note_members(&evidence.files);
        Ok(mark)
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
        let listed = songs.iter().filter(|song| self.kind.id_in(song) == row.id);
        let listed = BTreeSet::from_iter(listed.filter_map(Audio::of).map(|it| it.recording));
        let about = format!("the {:?} of {}", self.kind, self.name);

        self.is_available = row.state != "missing";
        if self.is_available && shown != self.name {
            let tags = self.former_members.values().flat_map(|it| evidence.tags_of(*it));
            let is_related = tags.into_iter().any(|tags| self.kind.name_in(tags) == shown);
            Rule::MarkKeepsItsRecording.demand(is_related, || format!("{about} shows {shown}"))?;
        }

        if let Some(expected) = self.expected_name(evidence) {
            let has_songs = self.former_members.values().any(|it| listed.contains(it));
            let what = || format!("{about} should be on {expected}, but shows {shown} {listed:?}");
            Rule::GroupMarkFollowsItsSongs.demand(shown == expected && has_songs, what)?;
        }

        if self.is_available {
            self.name = shown;
        }
        self.songs.extend(listed);
        self.note_members(&evidence.files);
        Ok(())
    }

    /// Whether all files that have ever belonged to the mark are gone, or have its name.
    pub fn is_undivided(&self, files: &Files) -> bool {
        let mut former = files.values().filter(|file| self.former_members.contains_key(&file.id));
        !self.members.is_empty() && former.all(|file| self.kind.name_in(&file.tags) == self.name)
    }

    pub fn has_hidden_songs(&self, evidence: &Evidence) -> bool {
        self.former_members.values().any(|recording| evidence.hidden.contains(recording))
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

    fn note_members(&mut self, files: &Files) {
        self.members = files.clone();
        self.members.retain(|_, file| self.kind.name_in(&file.tags) == self.name);
        self.former_members.extend(self.members.values().map(|it| (it.id, it.audio.recording)));
    }

    /// `None` if the test can't be sure.
    fn expected_name(&self, evidence: &Evidence) -> Option<Name> {
        if self.has_hidden_songs(evidence) {
            return None;
        }

        let now = BTreeMap::from_iter(evidence.files.values().map(|file| (file.id, file)));
        let former = self.former_members.keys().filter_map(|id| now.get(id).copied());
        let former = Vec::from_iter(former);
        let remaining = self.members.values().filter_map(|file| now.get(&file.id).copied());
        let remaining = Vec::from_iter(remaining);
        if remaining.is_empty() {
            return self.name_if_songs_are_back(&former, &evidence.files);
        }

        // Each folder may be an edition of its own, and the mark may be on any of them.
        let mut folders = BTreeMap::<&Folder, Vec<&File>>::new();
        if self.kind != GroupMarkKind::Follow {
            for (at, file) in &self.members {
                folders.entry(&at.folder).or_default().extend(now.get(&file.id).copied());
            }
        }

        let name = self.majority(&remaining)?;
        let mut counts = folders.values().filter(|files| !files.is_empty()).chain([&former]);
        let all_agree = counts.all(|files| self.majority(files).as_ref() == Some(&name));
        let has_own_song = remaining.iter().any(|it| self.songs.contains(&it.audio.recording));
        (all_agree && has_own_song).then_some(name)
    }

    /// All members are gone. The mark stays if files of its songs have its name, and no former
    /// member has another.
    fn name_if_songs_are_back(&self, former: &[&File], files: &Files) -> Option<Name> {
        let has_name = |file: &File| self.kind.name_in(&file.tags) == self.name;
        let is_back = |file: &File| {
            has_name(file)
                && file.tags.has_real_names()
                && self.songs.contains(&file.audio.recording)
        };
        let stays = files.values().any(is_back) && former.iter().all(|file| has_name(file));
        stays.then(|| self.name.clone())
    }

    /// The name of more than half of the files, of the songs and of the recordings.
    fn majority(&self, files: &[&File]) -> Option<Name> {
        let name = self.majority_by(files, |file| file.id)?;
        let others = [
            self.majority_by(files, |file| file.tags.clone())?,
            self.majority_by(files, |file| file.audio.recording)?,
        ];
        others.iter().all(|other| *other == name).then_some(name)
    }

    fn majority_by<K: Ord>(&self, files: &[&File], key: impl Fn(&File) -> K) -> Option<Name> {
        let votes =
            BTreeSet::from_iter(files.iter().map(|it| (self.kind.name_in(&it.tags), key(it))));
        let count = |name: &Name| votes.iter().filter(|(vote, _)| vote == name).count();
        votes.iter().map(|(name, _)| name).find(|name| 2 * count(name) > votes.len()).cloned()
    }
}
