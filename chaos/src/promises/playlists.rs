//! Each acknowledged edit of a playlist is applied exactly once, whoever else edits it and
//! whichever node fails.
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
    /// Each entry with who added it.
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

#[derive(Default)]
struct Model {
    entries: Vec<(u32, String)>,
    /// What followed each removed entry.
    successors: BTreeMap<u32, u32>,
}

pub(crate) fn is_told(history: &History) -> bool {
    history.notes::<Step>(TOPIC).next().is_some()
}

pub(crate) fn judge(history: &History) -> Verdict {
    let mut found = Findings::default();
    let (mut under_way, mut acknowledged, mut timeline) = (BTreeMap::new(), 0, Vec::new());
    for (index, step) in history.notes::<Step>(TOPIC) {
        match &step {
            Step::Asked { editor } => drop(under_way.insert(editor.clone(), (index, acknowledged))),
            Step::Refused { editor, why } => {
                found.broken(format!("an edit by {editor} was refused: {why}"), [index])
            }
            Step::Read { revision, .. } => timeline.push(((*revision, true, index), step)),
            Step::Done { editor, revision, .. } => {
                if let Some((asked, floor)) =
                    under_way.remove(editor).filter(|(_, floor)| revision <= floor)
                {
                    found.broken(
                        format!("an edit got revision {revision} after {floor} was acknowledged"),
                        [asked, index],
                    );
                }
                acknowledged = acknowledged.max(*revision);
                timeline.push(((*revision, false, index), step));
            }
        }
    }
    // An edit that was never answered may be in any later read.
    let settled_until = under_way.values().map(|(asked, _)| *asked).min().unwrap_or(usize::MAX);
    timeline.sort_by_key(|(order, _)| *order);
    let mut model = Model::default();
    for ((revision, _, index), step) in timeline {
        match step {
            Step::Done { editor, edit, first_entry, .. } => {
                model.apply(edit, (first_entry, editor))
            }
            Step::Read { entries, .. } if index < settled_until => {
                found.judged();
                if entries != model.entries {
                    let expected = &model.entries;
                    found.broken(format!("revision {revision} has {entries:?}, but the acknowledged edits give {expected:?}"), [index]);
                    break;
                }
            }
            _ => {}
        }
    }
    found.verdict("nobody read the playlist")
}

impl Model {
    fn apply(&mut self, edit: Edit, added: (u32, String)) {
        match edit {
            Edit::Add { before } => self.entries.insert(self.position(before), added),
            Edit::Remove { entry } => {
                let Some(at) = self.index_of(entry) else { return };
                self.entries.remove(at);
                self.successors.insert(entry, self.entries.get(at).map_or(0, |next| next.0));
            }
            Edit::Move { entry, before } => {
                let (Some(from), to) = (self.index_of(entry), self.position(before)) else {
                    return;
                };
                let moved = self.entries.remove(from);
                self.entries.insert(to - usize::from(from < to), moved);
            }
        }
    }

    fn index_of(&self, entry: u32) -> Option<usize> {
        self.entries.iter().position(|it| it.0 == entry)
    }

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

    /// Two adds, the second one ahead of the first, and then a read.
    fn judged(revisions: [u64; 2], read: &[u32]) -> Verdict {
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
        judge(&History {
            records: steps
                .map(|step| Record { at_ns: 0, what: What::note(TOPIC, &step) })
                .collect(),
        })
    }

    #[test]
    fn lost_doubled_and_misplaced_entries_are_found() {
        judged([1, 2], &[2, 1]).assert_held();
        for wrong in [&[1][..], &[2, 3, 1], &[1, 2]] {
            judged([1, 2], wrong).assert_broken("the acknowledged edits give");
        }
        judged([2, 2], &[2, 1]).assert_broken("after 2 was acknowledged");
    }
}
