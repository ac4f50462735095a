//! Records that only one workload and its checker need to understand.
//!
//! [`What`] is public and can't grow, so a note is a [`What::Sometimes`] whose name is
//! `@TOPIC JSON`. Notes are not counted.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::recorder::HistoryRecorder;
use super::{History, What};

impl What {
    pub(crate) fn note(topic: &str, note: &impl Serialize) -> Self {
        let json = serde_json::to_string(note).expect("a note is plain data");
        Self::Sometimes { name: format!("@{topic} {json}") }
    }

    pub(crate) fn is_note(&self) -> bool {
        matches!(self, Self::Sometimes { name } if name.starts_with('@'))
    }
}

impl HistoryRecorder {
    pub(crate) fn note_as(&self, topic: &str, note: &impl Serialize) {
        self.note(What::note(topic, note));
    }
}

impl History {
    /// The notes of a topic, each with the index of its record. Notes that do not parse as `T` are
    /// skipped.
    pub(crate) fn notes<T: DeserializeOwned>(
        &self,
        topic: &str,
    ) -> impl Iterator<Item = (usize, T)> {
        let prefix = format!("@{topic} ");
        self.records.iter().enumerate().filter_map(move |(index, record)| {
            let What::Sometimes { name } = &record.what else { return None };
            let json = name.strip_prefix(&prefix)?;
            let note = serde_json::from_str(json).ok()?;
            Some((index, note))
        })
    }
}
