//! What the library has seen, and so what it can be expected to recognize.
//!
//! Jam does not compare sound. Two encodings of a recording are *linked* once it has known both at
//! the same time with the same real names, or at the same path apart from the extension. Links form
//! chains. They count while the recording's files keep their title, or their artist and number.
//!
//! A cue track, or a file with few tags, is also linked with the audio that directly replaces it.

use std::collections::{BTreeMap, BTreeSet};

use super::discs::{Audio, ENCODINGS, Recording, Tags, UNKNOWN_ARTIST};
use super::world::{Disk, File, Files, Location, Setup, World, only_file};

#[derive(Clone, Default)]
pub struct Evidence {
    pub setup: Setup,
    /// The files of the last scan, including those of an offline source.
    pub files: Files,
    /// The songs of its files may have followed copies, which look like moves.
    pub has_offline_source: bool,
    sightings: BTreeSet<Sighting>,
    /// For each audio, its files at the last scan that had any. Overwritten ones are left out.
    latest: BTreeMap<Audio, Vec<Sighting>>,
    /// In both orders.
    links: BTreeSet<[Audio; 2]>,
    /// The audio that has been in several files at once. Nobody can say which of them is which.
    duplicated: BTreeSet<Audio>,
    /// The recordings that have been in several files at once, of any encodings.
    multiplied: BTreeSet<Recording>,
    /// The recordings that the last scan had to recognize as replacements, and by nothing else.
    pub replaced: Vec<Recording>,
    /// Once for each song that may be hidden. A transcode that replaces one is hidden too.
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
        let before = self.files.clone();
        self.has_offline_source = world.is_attic_offline();
        self.files.retain(|at, _| at.folder.disk == Disk::Attic && world.is_attic_offline());
        self.files.extend(world.present().map(|(at, file)| (at.clone(), file.clone())));

        let mut seen = BTreeMap::<Audio, Vec<Sighting>>::new();
        let mut recordings = BTreeSet::new();
        for (at, File { audio, tags, .. }) in &self.files {
            let sighting = Sighting { audio: *audio, at: at.clone(), tags: tags.clone() };
            self.sightings.insert(sighting.clone());
            if seen.contains_key(audio) {
                self.duplicated.insert(*audio);
            }
            if !recordings.insert(audio.recording) {
                self.multiplied.insert(audio.recording);
            }
            seen.entry(*audio).or_default().push(sighting);
        }

        if self.setup.has_own_node {
            self.note_moves_between_nodes();
        }
        self.note_replacements(&before);
        self.latest.extend(seen);
        self.note_links();
        self.note_hidden(&before);
        for files in self.latest.values_mut() {
            files.retain(|old| self.files.get(&old.at).is_none_or(|new| new.audio == old.audio));
        }
    }

    /// No node can see that another one's file is gone, so such a move may count as a copy.
    fn note_moves_between_nodes(&mut self) {
        let (attic, others): (Vec<_>, Vec<_>) =
            self.sightings.iter().partition(|seen| seen.at.folder.disk == Disk::Attic);
        for Sighting { audio, .. } in attic {
            if others.iter().any(|other| other.audio == *audio) {
                self.duplicated.insert(*audio);
            }
            if others.iter().any(|other| other.audio.recording == audio.recording) {
                self.multiplied.insert(audio.recording);
            }
        }
    }

    fn note_replacements(&mut self, before: &Files) {
        self.replaced.clear();
        for (at, file) in &self.files {
            let recording = file.audio.recording;
            let Some((old_at, old)) = only_file(before, recording) else { continue };
            if self.has_seen(file.audio) || self.has_had_several_files(recording) {
                continue;
            }

            let has_few_tags = |tags: &Tags| tags.album.is_empty() && tags.number == 0;
            let is_corrected_track = at.track.is_some() && at == old_at;
            let is_edited_and_moved = has_few_tags(&file.tags)
                && has_few_tags(&old.tags)
                && (&at.stem, at.extension) == (&old_at.stem, old_at.extension)
                && at.folder != old_at.folder
                && at.folder.disk.source() == old_at.folder.disk.source();
            let has_names =
                file.tags.artist == old.tags.artist && file.tags.title == old.tags.title;
            if has_names && (is_corrected_track || is_edited_and_moved) {
                self.links.extend([[old.audio, file.audio], [file.audio, old.audio]]);
                self.replaced.push(recording);
            }
        }
    }

    fn note_links(&mut self) {
        let known = Vec::from_iter(self.latest.values().flatten());
        for one in &known {
            let linked = known.iter().filter(|other| one.is_linked_with(other));
            self.links.extend(linked.map(|other| [one.audio, other.audio]));
        }
    }

    fn note_hidden(&mut self, before: &Files) {
        let is_new = |at, file: &File| before.get(at).is_none_or(|old| old.audio != file.audio);
        let new = self.files.iter().filter(|(at, file)| is_new(*at, file));
        let mut new = Vec::from_iter(new.map(|(_, file)| file.audio.recording));
        new.retain(|song| self.hidden.contains(song) && self.was_transcoded(*song));
        self.hidden.extend(new);
    }

    pub fn is_empty(&self) -> bool {
        self.latest.is_empty()
    }

    pub fn has_seen(&self, audio: Audio) -> bool {
        self.latest.contains_key(&audio)
    }

    pub fn are_linked(&self, one: Audio, other: Audio) -> bool {
        self.linked_with(one).contains(&other)
    }

    pub fn was_duplicated(&self, audio: Audio) -> bool {
        self.duplicated.contains(&audio)
    }

    pub fn has_had_several_files(&self, recording: Recording) -> bool {
        self.multiplied.contains(&recording)
    }

    pub fn was_transcoded(&self, recording: Recording) -> bool {
        self.latest.keys().filter(|audio| audio.recording == recording).count() > 1
    }

    /// All tags that files of a recording have had.
    pub fn tags_of(&self, recording: Recording) -> impl Iterator<Item = &Tags> {
        let own = self.sightings.iter().filter(move |seen| seen.audio.recording == recording);
        own.map(|seen| &seen.tags)
    }

    /// The files that could play for a song of this audio. Empty if all of them may be hidden.
    pub fn stand_ins<'a>(&self, world: &'a World, audio: Audio) -> Vec<&'a Location> {
        let linked = self.linked_with(audio);
        let files = world.present().filter(|(_, file)| linked.contains(&file.audio));
        let files = Vec::from_iter(files.map(|(at, _)| at));

        let hidden = self.hidden.iter().filter(|hidden| **hidden == audio.recording).count();
        if files.len() > hidden { files } else { Vec::new() }
    }

    /// It includes `audio` itself.
    fn linked_with(&self, audio: Audio) -> BTreeSet<Audio> {
        let mut linked = BTreeSet::from([audio]);
        if !self.has_stayed_alike(audio.recording) {
            return linked;
        }

        // Each round makes the chains one link longer.
        let all = ENCODINGS.map(|encoding| Audio { encoding, ..audio });
        for _ in 1..all.len() {
            for other in all {
                if linked.iter().any(|known| self.links.contains(&[*known, other])) {
                    linked.insert(other);
                }
            }
        }
        linked
    }

    fn has_stayed_alike(&self, recording: Recording) -> bool {
        let named = || self.tags_of(recording).filter(|tags| !tags.has_placeholder_names());
        let titles = BTreeSet::from_iter(named().map(|tags| &tags.title));
        let positions = BTreeSet::from_iter(named().map(|tags| (&tags.artist, tags.number)));
        titles.len() <= 1 || positions.len() == 1
    }
}

impl Sighting {
    fn is_linked_with(&self, other: &Self) -> bool {
        let has_names = self.tags.has_real_names() && self.tags == other.tags;
        self.audio.recording == other.audio.recording && (has_names || self.has_path_of(other))
    }

    /// Other audio with another artist or title is another song, wherever it is. A rip without
    /// names that overwrites another one may be of the next CD.
    fn has_path_of(&self, other: &Self) -> bool {
        if self.at.track.is_some() {
            return false;
        }

        let has_stem = self.at.folder == other.at.folder && self.at.stem == other.at.stem;
        if self.tags.has_placeholder_names() || other.tags.has_placeholder_names() {
            return has_stem && self.at != other.at;
        }

        let artists = [&self.tags.artist, &other.tags.artist];
        let may_be_one_artist =
            artists[0] == artists[1] || artists.iter().any(|artist| *artist == UNKNOWN_ARTIST);
        has_stem && may_be_one_artist && self.tags.title == other.tags.title
    }
}
