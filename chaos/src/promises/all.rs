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
pub struct Judged {
    /// The verdict of each checker.
    pub promises: Vec<Judgement>,
    /// How often the run reached each situation of interest.
    pub counters: Counters,
}

/// The verdict on one promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Judgement {
    /// The name of the promise, which is also the name of its checker's file.
    pub promise: &'static str,
    /// Whether the promise held.
    pub verdict: Verdict,
}

/// How many records are shown before and after each record that a finding names.
const CONTEXT_RECORDS: usize = 4;

/// Runs every checker that applies to the history.
pub fn judge(history: &History, bounds: &Bounds) -> Judged {
    let replay = Replay::of(history);
    let mut promises = vec![
        Judgement { promise: "agreement", verdict: agreement::judge(history, &replay) },
        Judgement { promise: "acknowledged", verdict: acknowledged::judge(history, &replay) },
        Judgement { promise: "order", verdict: order::judge(history, &replay) },
        Judgement { promise: "linearizable", verdict: linearizable::judge(history, &replay) },
        Judgement { promise: "standing", verdict: standing::judge(history) },
        Judgement { promise: "streams", verdict: streams::judge(history, &replay) },
        Judgement {
            promise: "shared_time",
            verdict: shared_time::judge(history, &replay, &bounds.shared_time),
        },
        Judgement {
            promise: "hearing",
            verdict: hearing::judge(history, &replay, &bounds.hearing),
        },
        Judgement {
            promise: "progress",
            verdict: progress::judge(history, &replay, &bounds.progress),
        },
        Judgement {
            promise: "voting",
            verdict: voting::judge(history, bounds.progress.together_ns),
        },
    ];

    // The other checkers run only if the history has records for them.
    if freshness::is_told(history) {
        let verdict = freshness::judge(history, &replay, &bounds.freshness);
        promises.push(Judgement { promise: "freshness", verdict });
    }
    if songs::is_told(history) {
        promises.push(Judgement { promise: "songs", verdict: songs::judge(history) });
    }
    if let Some(verdict) = copies::judge(history) {
        promises.push(Judgement { promise: "copies", verdict });
    }
    if backups::is_told(history) {
        promises.push(Judgement { promise: "backups", verdict: backups::judge(history, &replay) });
    }
    if logins::is_told(history) {
        promises.push(Judgement { promise: "logins", verdict: logins::judge(history) });
    }

    if library::is_told(history) {
        promises.push(Judgement { promise: "library", verdict: library::judge(history, &replay) });
    }
    if play_order::is_told(history) {
        let verdict = play_order::judge(history, &replay);
        promises.push(Judgement { promise: "play_order", verdict });
    }
    if playlists::is_told(history) {
        promises.push(Judgement { promise: "playlists", verdict: playlists::judge(history) });
    }

    let listening = [
        ("speakers", super::listening::speakers(history)),
        ("plays", super::listening::plays(history)),
    ];
    for (promise, verdict) in listening {
        if let Some(verdict) = verdict {
            promises.push(Judgement { promise, verdict });
        }
    }

    if rules::is_told(history) {
        promises.push(Judgement { promise: "rules", verdict: rules::judge(history, &replay) });
    }
    if impostors::is_told(history) {
        promises.push(Judgement { promise: "impostors", verdict: impostors::judge(history) });
    }

    Judged { promises, counters: Counters::of(history, &replay) }
}

impl Judged {
    /// Whether any promise was violated.
    pub fn broken(&self) -> bool {
        self.promises.iter().any(|judgement| matches!(judgement.verdict, Verdict::Violated(_)))
    }

    /// Whether the promise with this name was violated.
    pub fn violates(&self, promise: &str) -> bool {
        let judgement = self.promises.iter().find(|judgement| judgement.promise == promise);
        judgement.is_some_and(|judgement| matches!(judgement.verdict, Verdict::Violated(_)))
    }

    /// Whether all promises held.
    pub fn held(&self) -> bool {
        self.promises.iter().all(|judgement| judgement.verdict.is_held())
    }

    /// Describes each verdict, with the records around the first finding of each violated promise.
    pub fn explain(&self, history: &History) -> String {
        let mut text = String::new();
        for Judgement { promise, verdict } in &self.promises {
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
        let judged = judge(&story.history, &Bounds::default());
        assert!(judged.held(), "{}", judged.explain(&story.history));

        // The verdicts are the same after the history is written and read back.
        let mut text = Vec::new();
        story.history.write(&mut text).expect("into memory");
        let read = History::read(text.as_slice()).expect("the same");
        assert_eq!(read, story.history);
        assert_eq!(judge(&read, &Bounds::default()).promises, judged.promises);
    }

    #[test]
    fn a_bad_run_is_explained() {
        let mut story = story();
        let op = story.ask("cat", Request::Upload { track: crate::history::Hex(vec![7; 32]) });
        story.answer(op, Answer::Stored);
        let judged = judge(&story.history, &Bounds::default());
        assert!(judged.broken() && !judged.held());
        let text = judged.explain(&story.history);
        let at = text.find("acknowledged: BROKEN").expect("it is named");
        let shown = &text[at..];
        assert!(
            shown.contains("cat asked to keep song 07070707…, was told that it is done"),
            "{text}"
        );
        assert!(shown.contains("cat asks to keep song 07070707… (op "), "{text}");
    }
}
