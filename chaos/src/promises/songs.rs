//! Checks that at the end of a run, every song whose upload was acknowledged can be fetched intact
//! from every node.

use std::collections::BTreeMap;

use super::operations::operations;
use super::verdict::{Findings, Verdict};
use crate::history::{Answer, History, Request, What};

/// Checks a history in which songs were fetched at the end.
pub fn check(history: &History) -> Verdict {
    let mut findings = Findings::default();

    // By song: the record that acknowledges its upload.
    let mut stored = BTreeMap::new();
    for operation in operations(history) {
        if let (Request::Upload { track }, Some((record, Answer::Stored))) =
            (operation.request, operation.answered)
        {
            stored.entry(track.0.clone()).or_insert(record);
        }
    }

    let mut fetched: BTreeMap<u64, BTreeMap<&[u8], usize>> = BTreeMap::new();
    for (record, recorded) in history.records.iter().enumerate() {
        let What::Fetched { node, track, wrong } = &recorded.what else { continue };
        findings.count_check();
        fetched.entry(*node).or_default().insert(&track.0, record);
        if let Some(wrong) = wrong {
            findings.violated(
                format!("song {} can't be fetched from node {node}: {wrong}", track.short()),
                stored.get(&track.0).copied().into_iter().chain([record]),
            );
        }
    }

    for (track, record) in &stored {
        for (node, songs) in &fetched {
            if !songs.contains_key(track.as_slice()) {
                findings.inconclusive(format!(
                    "nobody tried to fetch a song that is kept (record {record}) from node {node}"
                ));
            }
        }
    }

    findings.verdict("no song was fetched in the end")
}

/// Whether the history contains a fetch to check. A simulation fetches nothing at the end.
pub fn is_recorded(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Fetched { .. }))
}

#[cfg(test)]
mod tests {
    use super::super::story::{Story, TRACK};
    use super::*;
    use crate::history::Hex;

    fn story(wrong: Option<&str>) -> Story {
        let mut story = Story::begin();
        for byte in [7, 8] {
            let op = story.ask("ann", Request::Upload { track: Hex(vec![byte; 32]) });
            story.answer(op, if byte == 7 { Answer::Stored } else { Answer::Unknown });
        }
        for node in 1..=3 {
            let wrong = if node == 2 { wrong.map(str::to_owned) } else { None };
            story.note(What::Fetched { node, track: Hex(vec![7; 32]), wrong });
            // Every story begins by uploading this song.
            let track = Hex(TRACK.to_wire());
            story.note(What::Fetched { node, track, wrong: None });
        }
        story
    }

    #[test]
    fn stored_songs_must_be_fetchable_from_every_node() {
        assert!(is_recorded(&story(None).history) && !is_recorded(&Story::begin().history));
        check(&story(None).history).assert_held();
        check(&story(Some("its bytes are others")).history)
            .assert_broken("song 07070707… can't be fetched from node 2: its bytes are others");

        let mut story = story(None);
        let op = story.ask("ann", Request::Upload { track: Hex(vec![9; 32]) });
        story.answer(op, Answer::Stored);
        check(&story.history).assert_open("nobody tried to fetch");
    }
}
