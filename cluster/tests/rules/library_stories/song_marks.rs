//! Ann's playlist entries, likes, ratings and plays, and what must hold for them.

use std::collections::BTreeSet;

use jam_proto::wire::v1::{PlaylistEntry, Row};

use super::discs::{Audio, Recording};
use super::evidence::Evidence;
use super::fault::{Fault, Rule};
use super::folders::Folders;
use super::node::{ANN, Node, can_play, describe};
use super::world::World;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum SongMarkKind {
    Entry,
    Like,
    Rating,
    Play,
}

#[derive(Clone, Default)]
pub struct SongMarks {
    /// What each entry of the playlist was made on.
    pub entries: Vec<Audio>,
    plays: Vec<Recording>,
    likes: Marked,
    ratings: Marked,
    /// The library of her other player, in which each song is loved and rated.
    exported: BTreeSet<Recording>,
    /// Those of them that an import has certainly found.
    imported: BTreeSet<Recording>,
}

/// Likes or ratings. Several files of a recording may have one each.
#[derive(Clone, Default)]
struct Marked {
    certain: BTreeSet<Recording>,
    /// An import may have found these, or not.
    possible: BTreeSet<Recording>,
    removed: BTreeSet<Recording>,
}

/// What the rows are compared with.
pub struct Truth<'a> {
    pub world: &'a World,
    pub evidence: &'a Evidence,
    pub folders: &'a Folders,
}

fn stars(recording: Recording) -> u32 {
    1 + recording.serial() % 5
}

fn recording_of(row: &Row) -> Option<Recording> {
    Audio::of(row).map(|audio| audio.recording)
}

/// As a [`Location`](super::world::Location) is written.
pub fn path_of(entry: &PlaylistEntry) -> String {
    format!("{}/{}", entry.song.as_ref().map_or("", |song| &song.source), entry.path)
}

impl SongMarks {
    pub async fn mark(&mut self, node: &Node, kind: SongMarkKind, row: &Row) -> Result<(), Fault> {
        let audio = Audio::of(row).expect("a listed song has a genre");
        let recording = audio.recording;
        match kind {
            SongMarkKind::Entry => {
                self.entries.push(audio);
                node.add_entry(&row.id).await?;
            }
            SongMarkKind::Like => {
                self.likes.certain.insert(recording);
                node.like(ANN, &row.id).await?;
            }
            SongMarkKind::Rating => {
                self.ratings.certain.insert(recording);
                node.rate(ANN, &row.id, stars(recording)).await?;
            }
            SongMarkKind::Play => {
                self.plays.push(recording);
                node.record_play(&row.id, self.plays.len() as u64).await?;
            }
        }
        Ok(())
    }

    pub fn has_mark(&self, recording: Recording) -> bool {
        self.entries.iter().any(|audio| audio.recording == recording)
            || self.plays.contains(&recording)
            || self.likes.certain.contains(&recording)
            || self.ratings.certain.contains(&recording)
    }

    /// Removes marks by the ids that their lists show. Returns whether there were any.
    pub async fn unmark(
        &mut self,
        node: &Node,
        kind: SongMarkKind,
        recording: Recording,
    ) -> Result<bool, Fault> {
        let is_own = |row: &&Row| recording_of(row) == Some(recording);
        match kind {
            SongMarkKind::Entry => {
                let index = self.entries.iter().position(|audio| audio.recording == recording);
                let Some(index) = index else { return Ok(false) };
                self.entries.remove(index);
                node.remove_entry(node.entries().await?[index].entry).await?;
            }
            SongMarkKind::Like if self.likes.remove(recording) => {
                for row in node.likes(ANN, "song").await?.iter().filter(is_own) {
                    node.unlike(&row.id).await?;
                }
            }
            SongMarkKind::Rating if self.ratings.remove(recording) => {
                for row in rated_rows(node).await?.iter().filter(is_own) {
                    node.rate(ANN, &row.id, 0).await?;
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// `songs` are the rows of the library. An import must find those that have their true names.
    pub async fn import(
        &mut self,
        node: &Node,
        added: Recording,
        songs: &[Row],
    ) -> Result<(), Fault> {
        self.exported.insert(added);
        for &recording in &self.exported {
            let tags = recording.true_tags();
            let is_found = songs.iter().any(|row| {
                let has_names = [&row.title, &row.artist, &row.album]
                    == [&tags.title, &tags.artist, &tags.album];
                has_names && can_play(row)
            });

            for marked in [&mut self.likes, &mut self.ratings] {
                if !marked.removed.contains(&recording) && is_found {
                    marked.certain.insert(recording);
                } else if !self.imported.contains(&recording) {
                    marked.possible.insert(recording);
                }
            }
            if is_found {
                self.imported.insert(recording);
            }
        }
        node.import(&itunes_library(&self.exported)).await
    }

    /// Returns the entries of the playlist.
    pub async fn check(
        &mut self,
        node: &Node,
        truth: &Truth<'_>,
    ) -> Result<Vec<PlaylistEntry>, Fault> {
        if self.likes.is_used() {
            self.likes.check("like", &node.likes(ANN, "song").await?, truth)?;
        }
        if self.ratings.is_used() {
            self.ratings.check("rating", &rated_rows(node).await?, truth)?;
        }
        if !self.plays.is_empty() {
            check_in_order("play", &self.plays, &node.plays().await?, truth)?;
        }
        if self.entries.is_empty() {
            return Ok(Vec::new());
        }

        let entries = node.entries().await?;
        let rows = Vec::from_iter(entries.iter().filter_map(|entry| entry.song.clone()));
        let recordings = Vec::from_iter(self.entries.iter().map(|audio| audio.recording));
        check_in_order("entry", &recordings, &rows, truth)?;
        for (entry, row) in entries.iter().zip(&rows).filter(|(_, row)| row.state == "indexed") {
            truth.check_file(&path_of(entry), row)?;
        }
        Ok(entries)
    }
}

async fn rated_rows(node: &Node) -> Result<Vec<Row>, Fault> {
    let mut rows = Vec::new();
    for rated in node.ratings(ANN).await? {
        let row = rated.row.unwrap_or_default();
        let is_right = recording_of(&row).is_none_or(|it| stars(it) == rated.rating);
        let what = || format!("{} has the {} stars of another song", describe(&row), rated.rating);
        Rule::MarkKeepsItsRecording.demand(is_right, what)?;
        rows.push(row);
    }
    Ok(rows)
}

fn check_in_order(
    mark: &str,
    recordings: &[Recording],
    rows: &[Row],
    truth: &Truth<'_>,
) -> Result<(), Fault> {
    let what = || format!("{} rows show {} marks of the kind {mark}", rows.len(), recordings.len());
    Rule::MarkStays.demand(rows.len() == recordings.len(), what)?;

    for (recording, row) in recordings.iter().zip(rows) {
        let shown = identify(mark, row)?.recording;
        let what = || format!("the {mark} of {recording} shows {shown}: {}", describe(row));
        Rule::MarkKeepsItsRecording.demand(shown == *recording, what)?;
        truth.check_state(mark, row)?;
    }
    Ok(())
}

fn identify(mark: &str, row: &Row) -> Result<Audio, Fault> {
    Audio::of(row).ok_or_else(|| Rule::MarkStays.broken(format!("a {mark} is {}", describe(row))))
}

impl Marked {
    fn is_used(&self) -> bool {
        [&self.certain, &self.possible, &self.removed].iter().any(|set| !set.is_empty())
    }

    fn remove(&mut self, recording: Recording) -> bool {
        let was_marked = self.certain.remove(&recording);
        if was_marked {
            self.removed.insert(recording);
        }
        was_marked
    }

    /// Possible marks that are shown become certain.
    fn check(&mut self, mark: &str, rows: &[Row], truth: &Truth<'_>) -> Result<(), Fault> {
        let possible = std::mem::take(&mut self.possible);
        for row in rows {
            let shown = identify(mark, row)?.recording;
            if possible.contains(&shown) {
                self.certain.insert(shown);
            }

            let was_removed = self.removed.contains(&shown);
            let rule = if was_removed { Rule::RemovalLasts } else { Rule::MarkKeepsItsRecording };
            let what = || format!("{shown} has a {mark}: {}", describe(row));
            rule.demand(self.certain.contains(&shown), what)?;
            truth.check_state(mark, row)?;
        }

        for recording in &self.certain {
            let is_shown = rows.iter().any(|row| recording_of(row) == Some(*recording));
            Rule::MarkStays.demand(is_shown, || format!("the {mark} of {recording} is gone"))?;
        }
        Ok(())
    }
}

impl Truth<'_> {
    /// A row can play if, and only if, there is something to play.
    fn check_state(&self, mark: &str, row: &Row) -> Result<(), Fault> {
        let audio = identify(mark, row)?;
        if !can_play(row) {
            let files = self.evidence.stand_ins(self.world, audio);
            let what = || format!("the {mark} {} does not play {}", describe(row), files[0]);
            return Rule::MarkPlays.demand(files.is_empty(), what);
        }

        let has_audio = if row.state == "copied" {
            self.folders.recording_of_copy(&row.track) == Some(audio.recording)
        } else {
            self.world.present().any(|(_, file)| file.audio == audio)
        };
        let what = || format!("the {mark} {} has no audio of {}", describe(row), audio.recording);
        Rule::SongHasItsAudio.demand(has_audio, what)
    }

    fn check_file(&self, path: &str, row: &Row) -> Result<(), Fault> {
        let mut files = self.world.present().filter(|(at, _)| at.to_string() == path);
        let is_right = files.any(|(_, file)| Some(file.audio) == Audio::of(row));
        Rule::SongHasItsAudio.demand(is_right, || format!("{path} is not {}", describe(row)))
    }
}

fn itunes_library(recordings: &BTreeSet<Recording>) -> String {
    let track = |recording: &Recording| {
        let id = recording.serial();
        let tags = recording.true_tags();
        format!(
            "<key>{id}</key><dict><key>Track ID</key><integer>{id}</integer>\
             <key>Name</key><string>{}</string><key>Artist</key><string>{}</string>\
             <key>Album</key><string>{}</string><key>Loved</key><true/>\
             <key>Rating</key><integer>{}</integer></dict>",
            tags.title,
            tags.artist,
            tags.album,
            20 * stars(*recording)
        )
    };
    let tracks = String::from_iter(recordings.iter().map(track));
    format!("<plist><dict><key>Tracks</key><dict>{tracks}</dict></dict></plist>")
}
