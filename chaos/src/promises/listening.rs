//! Through all hand-offs some speaker sounds, and in the end exactly those that the cluster lists.
//! No acknowledged second of a play is lost, and none counts twice.

use std::collections::BTreeMap;

use super::verdict::{Findings, Verdict};
use crate::history::History;
use crate::history::listening::{PLAYS, PlaysNote, SPEAKERS, SpeakersNote};

/// `None`: no speaker ran.
pub(super) fn speakers(history: &History) -> Option<Verdict> {
    let (mut found, mut last) = (Findings::default(), None);
    for (index, note) in history.notes(SPEAKERS) {
        found.judged();
        match note {
            SpeakersNote::Sounding(now) => {
                if last.insert(now).is_empty() {
                    found.broken("a hand-off left no speaker sounding".into(), [index]);
                }
            }
            SpeakersNote::Listed { has_dead: true, .. } => {
                found.broken("a dead speaker is still listed".into(), [index]);
            }
            SpeakersNote::Listed { sounding, .. } if last.as_ref() != Some(&sounding) => {
                found.broken(format!("{sounding:?} should sound, but {last:?} do"), [index]);
            }
            SpeakersNote::Listed { .. } => {}
        }
    }
    last.map(|_| found.verdict("no speaker ran"))
}

/// `None`: no plays were reported and read back.
pub(super) fn plays(history: &History) -> Option<Verdict> {
    let (mut bounds, mut end) = (BTreeMap::<u64, (u64, u64)>::new(), None);
    for (index, note) in history.notes(PLAYS) {
        match note {
            PlaysNote::Acknowledged(entry) => bounds.entry(entry).or_default().0 += 1,
            PlaysNote::Sent(entry) => bounds.entry(entry).or_default().1 += 1,
            PlaysNote::Stored(stored) => end = Some((index, stored)),
        }
    }
    let (mut found, (index, stored)) = (Findings::default(), end.filter(|_| !bounds.is_empty())?);
    for (entry, (acknowledged, sent)) in bounds {
        found.judged();
        let own = stored.iter().filter(|line| line.0 == entry);
        let (seconds, plays) = own.fold((0, 0), |sum, line| (sum.0 + line.1, sum.1 + line.2));
        if !(acknowledged..=sent).contains(&seconds) || plays != u32::from(seconds >= 30) {
            let what = format!(
                "entry {entry} has {seconds} s and {plays} plays; {sent} s were sent, and {acknowledged} s acknowledged"
            );
            found.broken(what, [index]);
        }
    }
    Some(found.verdict("nothing was reported"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Record, What};

    fn noted(topic: &str, notes: &[impl serde::Serialize]) -> History {
        let records = notes.iter().map(|note| Record { at_ns: 0, what: What::note(topic, note) });
        History { records: records.collect() }
    }

    #[test]
    fn silence_a_stray_speaker_and_a_dead_one_are_found() {
        let judged = |heard: &str, has_dead| {
            let heard = SpeakersNote::Sounding(heard.chars().map(String::from).collect());
            let listed = SpeakersNote::Listed { sounding: vec!["a".into()], has_dead };
            speakers(&noted(SPEAKERS, &[heard, listed])).expect("a verdict")
        };
        judged("a", false).assert_held();
        judged("", false).assert_broken("no speaker");
        judged("ab", false).assert_broken("should sound");
        judged("a", true).assert_broken("dead");
    }

    #[test]
    fn a_lost_second_a_doubled_one_and_an_early_play_are_found() {
        let judged = |stored| {
            let notes = [PlaysNote::Sent(7), PlaysNote::Acknowledged(7), PlaysNote::Stored(stored)];
            plays(&noted(PLAYS, &notes)).expect("a verdict")
        };
        judged(vec![(7, 1, 0)]).assert_held();
        judged(vec![]).assert_broken("has 0 s");
        judged(vec![(7, 2, 0)]).assert_broken("has 2 s");
        judged(vec![(7, 1, 1)]).assert_broken("1 plays");
    }
}
