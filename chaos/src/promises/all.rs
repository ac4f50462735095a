//! Runs all history checkers on one history.

use std::fmt::Write;

use serde::Serialize;

use super::replay::Replay;
use super::sometimes::Counters;
use super::verdict::Verdict;
use super::{
    acknowledged, agreement, backups, copies, freshness, hearing, impostors, library, linearizable,
    logins, order, play_order, playlists, progress, rules, shared_time, songs, standing, streams,
    voting,
};
use crate::history::History;

/// The limits that the checkers enforce.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bounds {
    /// The limits on shared time.
    pub shared_time: shared_time::Bounds,
    /// The limits on what listeners play.
    pub hearing: hearing::Bounds,
    /// The limits on how long progress may take.
    pub progress: progress::Bounds,
    /// The limits on how far a listener may lag.
    pub freshness: freshness::Bounds,
}

/// The results of all checkers for one run.
#[derive(Clone, Debug, Serialize)]
pub struct Checked {
    /// The verdict of each checker.
    pub promises: Vec<Assessment>,
    /// How often the run reached each situation of interest.
    pub counters: Counters,
}

/// The verdict on one promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Assessment {
    /// The name of the promise, which is also the name of its checker's file.
    pub promise: &'static str,
    /// Whether the promise held.
    pub verdict: Verdict,
}

/// How many records are shown before and after each record that a finding names.
const CONTEXT_RECORDS: usize = 4;

/// Runs every checker that applies to the history.
pub fn check(history: &History, bounds: &Bounds) -> Checked {
    let replay = Replay::of(history);
    let mut promises = vec![
        Assessment { promise: "agreement", verdict: agreement::check(history, &replay) },
        Assessment { promise: "acknowledged", verdict: acknowledged::check(history, &replay) },
        Assessment { promise: "order", verdict: order::check(history, &replay) },
        Assessment { promise: "linearizable", verdict: linearizable::check(history, &replay) },
        Assessment { promise: "standing", verdict: standing::check(history) },
        Assessment { promise: "streams", verdict: streams::check(history, &replay) },
        Assessment {
            promise: "shared_time",
            verdict: shared_time::check(history, &replay, &bounds.shared_time),
        },
        Assessment {
            promise: "hearing",
            verdict: hearing::check(history, &replay, &bounds.hearing),
        },
        Assessment {
            promise: "progress",
            verdict: progress::check(history, &replay, &bounds.progress),
        },
        Assessment {
            promise: "voting",
            verdict: voting::check(history, bounds.progress.together_ns),
        },
    ];

    // The other checkers run only if the history has records for them.
    if freshness::is_recorded(history) {
        let verdict = freshness::check(history, &replay, &bounds.freshness);
        promises.push(Assessment { promise: "freshness", verdict });
    }
    if songs::is_recorded(history) {
        promises.push(Assessment { promise: "songs", verdict: songs::check(history) });
    }
    if let Some(verdict) = copies::check(history) {
        promises.push(Assessment { promise: "copies", verdict });
    }
    if backups::is_recorded(history) {
        promises.push(Assessment { promise: "backups", verdict: backups::check(history, &replay) });
    }
    if logins::is_recorded(history) {
        promises.push(Assessment { promise: "logins", verdict: logins::check(history) });
    }

    if library::is_recorded(history) {
        promises.push(Assessment { promise: "library", verdict: library::check(history, &replay) });
    }
    if play_order::is_recorded(history) {
        let verdict = play_order::check(history, &replay);
        promises.push(Assessment { promise: "play_order", verdict });
    }
    if playlists::is_recorded(history) {
        promises.push(Assessment { promise: "playlists", verdict: playlists::check(history) });
    }

    let listening = [
        ("speakers", super::listening::speakers(history)),
        ("plays", super::listening::plays(history)),
    ];
    for (promise, verdict) in listening {
        if let Some(verdict) = verdict {
            promises.push(Assessment { promise, verdict });
        }
    }

    if rules::is_recorded(history) {
        promises.push(Assessment { promise: "rules", verdict: rules::check(history, &replay) });
    }
    if impostors::is_recorded(history) {
        promises.push(Assessment { promise: "impostors", verdict: impostors::check(history) });
    }

    Checked { promises, counters: Counters::of(history, &replay) }
}

impl Checked {
    /// Whether any promise was violated.
    pub fn broken(&self) -> bool {
        self.promises.iter().any(|assessment| matches!(assessment.verdict, Verdict::Violated(_)))
    }

    /// Whether the promise with this name was violated.
    pub fn violates(&self, promise: &str) -> bool {
        let assessment = self.promises.iter().find(|assessment| assessment.promise == promise);
        assessment.is_some_and(|assessment| matches!(assessment.verdict, Verdict::Violated(_)))
    }

    /// Whether all promises held.
    pub fn held(&self) -> bool {
        self.promises.iter().all(|assessment| assessment.verdict.is_held())
    }

    /// Describes each verdict, with the records around the first finding of each violated promise.
    pub fn explain(&self, history: &History) -> String {
        let mut text = String::new();
        for Assessment { promise, verdict } in &self.promises {
            // Writing into a string never fails.
            let _ = writeln!(text, "{promise}: {verdict}");
            if let Verdict::Violated(findings) = verdict
                && let Some(first) = findings.first()
            {
                text.push_str("  around the first one:\n");
                text.push_str(&history.excerpt(&first.shown_by, CONTEXT_RECORDS));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::super::story::Story;
    use super::*;
    use crate::history::{Answer, Phase, Request, What};

    fn story() -> Story {
        let mut story = Story::begin();
        story.watch(1, 2, 0);
        story.tell_time(5);
        story.note(What::Phase(Phase::Liveness));
        story.enqueue("ann");
        story.play("bob");
        story.read("cat");
        story.note(What::Phase(Phase::Healed));
        story.elect(3);
        story.tell_time(5);
        story.listen(25_000);
        story.enqueue("bob");
        story
    }

    #[test]
    fn a_good_run_holds_all_promises() {
        let story = story();
        let checked = check(&story.history, &Bounds::default());
        assert!(checked.held(), "{}", checked.explain(&story.history));

        // The verdicts are the same after the history is written and read back.
        let mut text = Vec::new();
        story.history.write(&mut text).expect("into memory");
        let read = History::read(text.as_slice()).expect("the same");
        assert_eq!(read, story.history);
        assert_eq!(check(&read, &Bounds::default()).promises, checked.promises);
    }

    #[test]
    fn a_bad_run_is_explained() {
        let mut story = story();
        let op = story.ask("cat", Request::Upload { track: crate::history::Hex(vec![7; 32]) });
        story.answer(op, Answer::Stored);
        let checked = check(&story.history, &Bounds::default());
        assert!(checked.broken() && !checked.held());
        let text = checked.explain(&story.history);
        let at = text.find("acknowledged: BROKEN").expect("it is named");
        let shown = &text[at..];
        assert!(
            shown.contains("cat asked to keep song 07070707…, was told that it is done"),
            "{text}"
        );
        assert!(shown.contains("cat asks to keep song 07070707… (op "), "{text}");
    }
}
