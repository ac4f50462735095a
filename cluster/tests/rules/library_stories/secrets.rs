//! Which songs outsiders may find while the source `Attic` is restricted.
//!
//! A recording is *private* if it first appeared there. A copy in the open source is public while
//! the original exists. The test can't tell the two apart, so it judges only a recording's last
//! file: that is either the original, or has the restriction because the original is missing.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::Row;

use super::discs::{Audio, Form, Recording};
use super::evidence::Evidence;
use super::fault::{Fault, Rule};
use super::node::describe;
use super::world::{Disk, Files, only_file};

#[derive(Clone, Default)]
pub struct Secrets {
    /// The first audio of each private recording, by itself and by the audio that has replaced it.
    private: BTreeMap<Audio, Audio>,
    /// The recordings of the first scan that have never been in the attic. Later ones may get the
    /// restriction of their subfolder.
    public: BTreeSet<Recording>,
}

impl Secrets {
    pub fn note_scan(&mut self, before: &Evidence, now: &Evidence) {
        if before.is_empty() {
            self.public.extend(now.files.values().map(|file| file.audio.recording));
        }

        for (at, file) in &now.files {
            let audio = file.audio;
            if at.folder.disk == Disk::Attic {
                self.public.remove(&audio.recording);
            }
            if before.has_seen(audio) || only_file(&now.files, audio.recording).is_none() {
                continue;
            }

            let is_new = before.tags_of(audio.recording).next().is_none();
            if is_new && at.folder.disk == Disk::Attic {
                self.private.insert(audio, audio);
            } else if let Some((_, replaced)) = only_file(&before.files, audio.recording)
                && let Some(&first) = self.private.get(&replaced.audio)
                && keeps_restriction(now, first, audio)
            {
                self.private.insert(audio, first);
            }
        }
    }

    /// The files that outsiders must not find, although they are in the open source.
    pub fn moved_files(&self, evidence: &Evidence) -> Files {
        let mut files = evidence.files.clone();
        files.retain(|at, file| {
            let recording = file.audio.recording;
            let first = self.private.get(&file.audio);
            at.folder.disk != Disk::Attic
                && first.is_some_and(|first| keeps_restriction(evidence, *first, file.audio))
                && only_file(&evidence.files, recording).is_some()
        });
        files
    }

    /// `songs` are the rows of the library, and `found` those that an outsider gets.
    pub fn check(&self, songs: &[Row], found: &[Row], evidence: &Evidence) -> Result<(), Fault> {
        let moved = self.moved_files(evidence);
        for row in found {
            let Some(audio) = Audio::of(row) else { continue };
            // A public copy whose file is gone stays listed while the nodes have its audio.
            let may_be_copy =
                row.state != "indexed" && evidence.has_had_several_files(audio.recording);
            let is_moved = !may_be_copy && moved.values().any(|file| file.audio == audio);
            let is_private = is_moved || row.source == Disk::Attic.source();
            let what = || format!("an outsider finds {}", describe(row));
            Rule::PrivateSongStaysPrivate.demand(!is_private, what)?;
        }

        for row in songs {
            let Some(Audio { recording, .. }) = Audio::of(row) else { continue };
            let is_public = self.public.contains(&recording)
                && !evidence.has_had_several_files(recording)
                && !evidence.was_transcoded(recording);
            let is_found = found.iter().any(|other| other.id == row.id);
            let what = || format!("an outsider does not find {}", describe(row));
            Rule::PublicSongStaysPublic.demand(is_found || !is_public, what)?;
        }
        Ok(())
    }
}

/// An image stays restricted however its cue sheet cuts it, even if its tracks count as new songs.
fn keeps_restriction(evidence: &Evidence, first: Audio, now: Audio) -> bool {
    first.recording.form() == Form::Image || evidence.are_linked(first, now)
}
