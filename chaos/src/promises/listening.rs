//! Checks that some speaker is playing throughout all hand-offs, and that in the end exactly the
//! speakers that the cluster lists are playing. It also checks that no acknowledged second of a
//! play is lost or counted twice.

use std::collections::BTreeMap;

use super::verdict::{Findings, Verdict};
use crate::history::History;
use crate::history::listening::{PLAYS, PlaysNote, SPEAKERS, SpeakersNote};

/// An entry counts as one play once it has been heard for this long.
const PLAY_SECS_MIN: u64 = 30;

/// How many seconds of one entry were reported.
#[derive(Default)]
struct Reported {
    acknowledged: u64,
    sent: u64,
}

/// Checks the hand-offs. Returns `None` if no speaker ran.
pub(super) fn speakers(history: &History) -> Option<Verdict> {
    let mut findings = Findings::default();
    let mut last = None;

    for (index, note) in history.notes(SPEAKERS) {
        findings.count_check();
        match note {
            SpeakersNote::Sounding(now) => {
                if last.insert(now).is_empty() {
                    findings.violated("a hand-off left no speaker sounding".into(), [index]);
                }
            }
            SpeakersNote::Listed { has_dead: true, .. } => {
                findings.violated("a dead speaker is still listed".into(), [index]);
            }
            SpeakersNote::Listed { sounding, .. } if last.as_ref() != Some(&sounding) => {
                findings.violated(format!("{sounding:?} should sound, but {last:?} do"), [index]);
            }
            SpeakersNote::Listed { .. } => {}
        }
    }

    last.is_some().then(|| findings.verdict("no speaker ran"))
}

/// Checks the stored plays. Returns `None` if no plays were reported and read back.
pub(super) fn plays(history: &History) -> Option<Verdict> {
    let mut reported = BTreeMap::<u64, Reported>::new();
    let mut end = None;
    for (index, note) in history.notes(PLAYS) {
        match note {
            PlaysNote::Acknowledged(entry) => reported.entry(entry).or_default().acknowledged += 1,
            PlaysNote::Sent(entry) => reported.entry(entry).or_default().sent += 1,
            PlaysNote::Stored(stored) => end = Some((index, stored)),
        }
    }

    let (index, stored) = end?;
    if reported.is_empty() {
        return None;
    }

    let mut findings = Findings::default();
    for (entry, Reported { acknowledged, sent }) in reported {
        findings.count_check();
        let mut seconds = 0;
        let mut plays = 0;
        for &(stored_entry, stored_seconds, stored_plays) in &stored {
            if stored_entry == entry {
                seconds += stored_seconds;
                plays += stored_plays;
            }
        }

        let expected_plays = if seconds >= PLAY_SECS_MIN { 1 } else { 0 };
        if !(acknowledged..=sent).contains(&seconds) || plays != expected_plays {
            let what = format!(
                "entry {entry} has {seconds} s and {plays} plays; {sent} s were sent, and {acknowledged} s acknowledged"
            );
            findings.violated(what, [index]);
        }
    }
    Some(findings.verdict("nothing was reported"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Record, What};

    fn history_of_notes(topic: &str, notes: &[impl serde::Serialize]) -> History {
        let records = notes.iter().map(|note| Record { at_ns: 0, what: What::note(topic, note) });
        History { records: records.collect() }
    }

    #[test]
    fn silence_a_stray_speaker_and_a_dead_one_are_found() {
        let checked = |heard: &str, has_dead| {
            let heard = SpeakersNote::Sounding(heard.chars().map(String::from).collect());
            let listed = SpeakersNote::Listed { sounding: vec!["a".into()], has_dead };
            speakers(&history_of_notes(SPEAKERS, &[heard, listed])).expect("a verdict")
        };
        checked("a", false).assert_held();
        checked("", false).assert_broken("no speaker");
        checked("ab", false).assert_broken("should sound");
        checked("a", true).assert_broken("dead");
    }

    #[test]
    fn a_lost_second_a_doubled_one_and_an_early_play_are_found() {
        let checked = |stored| {
            let notes = [PlaysNote::Sent(7), PlaysNote::Acknowledged(7), PlaysNote::Stored(stored)];
            plays(&history_of_notes(PLAYS, &notes)).expect("a verdict")
        };
        checked(vec![(7, 1, 0)]).assert_held();
        checked(vec![]).assert_broken("has 0 s");
        checked(vec![(7, 2, 0)]).assert_broken("has 2 s");
        checked(vec![(7, 1, 1)]).assert_broken("1 plays");
    }
}
