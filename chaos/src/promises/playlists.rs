//! Checks that each acknowledged edit of a playlist is applied exactly once, despite concurrent
//! editors and failing nodes.
//!
//! The checker replays the acknowledged edits on a plain vector, in the order of their revisions.
//! Every read must show that vector.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::verdict::{Findings, Verdict};
use crate::history::History;

pub(crate) const TOPIC: &str = "playlists";

/// What an editor records. Each has one edit under way at a time, and repeats it until it is
/// answered.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Asked {
        editor: String,
    },
    Done {
        editor: String,
        edit: Edit,
        first_entry: u32,
        revision: u64,
    },
    Refused {
        editor: String,
        why: String,
    },
    /// A read of the playlist. Each entry is a pair of its id and the user who added it.
    Read {
        revision: u64,
        entries: Vec<(u32, String)>,
    },
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Edit {
    Add { before: u32 },
    Remove { entry: u32 },
    Move { entry: u32, before: u32 },
}

/// An edit that has not been answered yet.
struct PendingEdit {
    record: usize,
    /// The highest revision that had been acknowledged when the edit was sent.
    floor: u64,
}

/// An acknowledged edit or a read, to be replayed on the model.
struct Observed {
    revision: u64,
    record: usize,
    step: Step,
}

/// The expected playlist.
#[derive(Default)]
struct Model {
    /// Pairs of an entry's id and the user who added it.
    entries: Vec<(u32, String)>,
    /// For each removed entry, the entry that followed it, or 0 if it was the last.
    successors: BTreeMap<u32, u32>,
}

/// Whether the editors ran.
pub(crate) fn is_recorded(history: &History) -> bool {
    history.notes::<Step>(TOPIC).next().is_some()
}

/// Checks that no edit is refused, that each gets a revision above all that were acknowledged
/// before it was sent, and that the reads agree with the edits.
pub(crate) fn check(history: &History) -> Verdict {
    let mut findings = Findings::default();
    let mut under_way = BTreeMap::new();
    let mut acknowledged = 0;
    let mut timeline = Vec::new();

    for (index, step) in history.notes::<Step>(TOPIC) {
        match &step {
            Step::Asked { editor } => {
                under_way
                    .insert(editor.clone(), PendingEdit { record: index, floor: acknowledged });
            }
            Step::Refused { editor, why } => {
                findings.violated(format!("an edit by {editor} was refused: {why}"), [index])
            }
            Step::Read { revision, .. } => {
                timeline.push(Observed { revision: *revision, record: index, step });
            }
            Step::Done { editor, revision, .. } => {
                if let Some(PendingEdit { record, floor }) = under_way.remove(editor)
                    && *revision <= floor
                {
                    findings.violated(
                        format!("an edit got revision {revision} after {floor} was acknowledged"),
                        [record, index],
                    );
                }

                acknowledged = acknowledged.max(*revision);
                timeline.push(Observed { revision: *revision, record: index, step });
            }
        }
    }

    // An edit that was never answered may be in any later read.
    let settled_until = under_way.values().map(|edit| edit.record).min().unwrap_or(usize::MAX);
    check_reads(timeline, settled_until, &mut findings);
    findings.verdict("nobody read the playlist")
}

/// Replays the edits in the order of their revisions, and compares each read before the record
/// `settled_until` with the result. Stops at the first difference.
fn check_reads(mut timeline: Vec<Observed>, settled_until: usize, findings: &mut Findings) {
    // The reads of a revision follow the edit that created it.
    timeline.sort_by_key(|observed| {
        let is_read = matches!(observed.step, Step::Read { .. });
        (observed.revision, is_read, observed.record)
    });

    let mut model = Model::default();
    for Observed { revision, record, step } in timeline {
        match step {
            Step::Done { editor, edit, first_entry, .. } => model.apply(edit, first_entry, editor),
            Step::Read { entries, .. } if record < settled_until => {
                findings.count_check();
                if entries != model.entries {
                    let expected = &model.entries;
                    let message = format!(
                        "revision {revision} has {entries:?}, but the acknowledged edits give {expected:?}"
                    );
                    findings.violated(message, [record]);
                    break;
                }
            }
            _ => {}
        }
    }
}

impl Model {
    /// Applies an edit. Only an `Add` uses `new_entry` and `editor`.
    fn apply(&mut self, edit: Edit, new_entry: u32, editor: String) {
        match edit {
            Edit::Add { before } => self.entries.insert(self.position(before), (new_entry, editor)),
            Edit::Remove { entry } => {
                let Some(at) = self.index_of(entry) else { return };
                self.entries.remove(at);
                let successor = self.entries.get(at).map_or(0, |(id, _)| *id);
                self.successors.insert(entry, successor);
            }
            Edit::Move { entry, before } => {
                let Some(from) = self.index_of(entry) else { return };
                let to = self.position(before);

                let moved = self.entries.remove(from);
                // The removal has shifted all later entries down by one.
                let to = if from < to { to - 1 } else { to };
                self.entries.insert(to, moved);
            }
        }
    }

    fn index_of(&self, entry: u32) -> Option<usize> {
        self.entries.iter().position(|(id, _)| *id == entry)
    }

    /// The index at which to insert ahead of the entry `before`. If that entry was removed, its
    /// successor stands in for it. Without one, the index is the end.
    fn position(&self, before: u32) -> usize {
        let chain =
            std::iter::successors(Some(before), |entry| self.successors.get(entry).copied());
        chain
            .take(self.successors.len() + 1)
            .find_map(|entry| self.index_of(entry))
            .unwrap_or(self.entries.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Record, What};

    /// Checks two adds, of which the second is inserted ahead of the first, and then a read.
    fn checked(revisions: [u64; 2], read: &[u32]) -> Verdict {
        let editor = || "ann".to_owned();
        let add = |(before, revision)| {
            let done = Step::Done {
                editor: editor(),
                edit: Edit::Add { before },
                first_entry: before + 1,
                revision,
            };
            [Step::Asked { editor: editor() }, done]
        };
        let read = Step::Read {
            revision: 2,
            entries: read.iter().map(|entry| (*entry, editor())).collect(),
        };
        let steps = (0..).zip(revisions).flat_map(add).chain([read]);
        check(&History {
            records: steps
                .map(|step| Record { at_ns: 0, what: What::note(TOPIC, &step) })
                .collect(),
        })
    }

    #[test]
    fn lost_doubled_and_misplaced_entries_are_found() {
        checked([1, 2], &[2, 1]).assert_held();
        for wrong in [&[1][..], &[2, 3, 1], &[1, 2]] {
            checked([1, 2], wrong).assert_broken("the acknowledged edits give");
        }
        checked([2, 2], &[2, 1]).assert_broken("after 2 was acknowledged");
    }
}
