//! What the library has seen, and so what it can be expected to recognize.
//!
//! Jam does not compare sound. Two encodings of a recording are *linked* once it has seen both with
//! the same real names, or at the same path apart from the extension. Links form chains. They count
//! while the two files still have the same title, or the same artist and number.

use std::collections::BTreeSet;

use jam_proto::wire::v1::Row;

use super::discs::{Audio, ENCODINGS, Recording, Tags, UNKNOWN_ARTIST};
use super::world::{Disk, File, Files, Location, World};

#[derive(Clone, Default)]
pub struct Evidence {
    /// The files of the last scan, including those of an offline source.
    pub files: Files,
    sightings: BTreeSet<Sighting>,
    /// The audio that has been in several files at once. Nobody can say which of them is which.
    duplicated: BTreeSet<Audio>,
    /// Once for each song that is hidden.
    pub hidden: Vec<Recording>,
    pub keeps_copies: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Sighting {
    audio: Audio,
    at: Location,
    tags: Tags,
}

impl Evidence {
    pub fn note_scan(&mut self, world: &World) {
        self.files.retain(|at, _| at.folder.disk == Disk::Attic && world.is_attic_offline());
        self.files.extend(world.present().map(|(at, file)| (at.clone(), file.clone())));

        let mut seen = BTreeSet::new();
        for (at, File { audio, tags, .. }) in &self.files {
            self.sightings.insert(Sighting { audio: *audio, at: at.clone(), tags: tags.clone() });
            if !seen.insert(*audio) {
                self.duplicated.insert(*audio);
            }
        }
    }

    pub fn was_duplicated(&self, audio: Audio) -> bool {
        self.duplicated.contains(&audio)
    }

    /// All tags that files of a recording have had.
    pub fn tags_of(&self, recording: Recording) -> impl Iterator<Item = &Tags> {
        let own = self.sightings.iter().filter(move |seen| seen.audio.recording == recording);
        own.map(|seen| &seen.tags)
    }

    /// The files that could play for a row. Empty if all of them may be hidden.
    pub fn stand_ins<'a>(&self, world: &'a World, row: &Row, audio: Audio) -> Vec<&'a Location> {
        let linked = self.linked_with(audio);
        let is_recognizable = |file: &File| {
            let has_same_position =
                file.tags.artist == row.artist && file.tags.number == row.number;
            let is_alike = file.tags.title == row.title || has_same_position;
            file.audio == audio || linked.contains(&file.audio) && is_alike
        };
        let files = world.present().filter(|(_, file)| is_recognizable(file));
        let files = Vec::from_iter(files.map(|(at, _)| at));

        let hidden = self.hidden.iter().filter(|hidden| **hidden == audio.recording).count();
        if files.len() > hidden { files } else { Vec::new() }
    }

    fn linked_with(&self, audio: Audio) -> BTreeSet<Audio> {
        let all = ENCODINGS.map(|encoding| Audio { encoding, ..audio });
        let mut linked = BTreeSet::from([audio]);
        // Each round makes the chains one link longer.
        for _ in 1..all.len() {
            for other in all {
                if linked.iter().any(|known| self.has_link(*known, other)) {
                    linked.insert(other);
                }
            }
        }
        linked
    }

    fn has_link(&self, one: Audio, other: Audio) -> bool {
        let of = |audio| self.sightings.iter().filter(move |seen| seen.audio == audio);
        of(one).any(|one| of(other).any(|other| one.has_names_of(other) || one.has_path_of(other)))
    }
}

impl Sighting {
    fn has_names_of(&self, other: &Self) -> bool {
        self.tags.has_real_names() && self.tags == other.tags
    }

    /// Other audio by another artist is another song, wherever it is.
    fn has_path_of(&self, other: &Self) -> bool {
        let artists = [&self.tags.artist, &other.tags.artist];
        let may_be_one_artist =
            artists[0] == artists[1] || artists.iter().any(|artist| *artist == UNKNOWN_ARTIST);
        self.at.folder == other.at.folder && self.at.stem == other.at.stem && may_be_one_artist
    }
}
