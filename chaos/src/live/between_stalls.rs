//! Measurements of a run without the instants at which the machine stalled.

use jam_ear::report::{Listener, Report, report};
use jam_ear::skew::{common_span, skew_where};
use jam_ear::trace::{Agreement, TraceError, agreement};
use serde::Deserialize;

use crate::harness::stall_detector::Stalls;
use crate::history::{History, What};

/// Drops the records after the end of the run, and appends the stalls. All arguments are in
/// CLOCK_MONOTONIC.
pub(super) fn finish_history(history: &mut History, stalls: &Stalls, begun_ns: i64, ended_ns: i64) {
    let end_ns = ended_ns - begun_ns;
    history.records.retain(|record| record.at_ns <= end_ns);

    for (from_mono_ns, until_mono_ns) in stalls.spans() {
        let from_ns = from_mono_ns - begun_ns;
        let until_ns = until_mono_ns - begun_ns;
        history.push(history.end_ns(), What::Stalled { from_ns, until_ns });
    }
}

/// The stalls that a history records, in nanoseconds since the start of the run.
pub(super) fn stalls_of(history: &History) -> Stalls {
    let spans = history.records.iter().filter_map(|record| match record.what {
        What::Stalled { from_ns, until_ns } => Some((from_ns, until_ns)),
        _ => None,
    });
    Stalls::new(spans.collect(), history.end_ns())
}

/// Compares a listener's trace with its sound again, leaving out the lines in stalls.
pub(super) fn compare_trace(
    listener: &mut Listener,
    trace: &str,
    stalls: &Stalls,
) -> Result<(), TraceError> {
    #[derive(Deserialize)]
    struct Line {
        mono_ns: i64,
    }

    let is_stalled = |line: &str| {
        serde_json::from_str(line).is_ok_and(|Line { mono_ns }| stalls.overlap(mono_ns, mono_ns))
    };
    let lines: String = trace.split_inclusive('\n').filter(|line| !is_stalled(line)).collect();

    // The silences and underruns remain those of the whole trace.
    let between_stalls = agreement(&listener.heard, &lines)?;
    if let Some(Agreement { unreported_ns, underruns, .. }) = listener.trace {
        listener.trace = Some(Agreement { unreported_ns, underruns, ..between_stalls });
    }
    Ok(())
}

/// The report on these listeners, with the skew of each pair measured between stalls.
pub(super) fn compare_listeners(listeners: &[Listener], stalls: &Stalls) -> Report {
    let leader_lost_ns = None;
    let mut report = report(listeners, leader_lost_ns);
    let named = |name: &str| listeners.iter().find(|listener| listener.name == name);

    for pair in &mut report.skews {
        let (first_name, second_name) = &pair.names;
        pair.all = named(first_name).zip(named(second_name)).and_then(|(first, second)| {
            let (from_ns, to_ns) = common_span(&[&first.heard, &second.heard])?;
            let is_measured =
                |at_ns| first.knows.same(&second.knows, at_ns) && !stalls.overlap(at_ns, at_ns);
            skew_where(&first.heard, &second.heard, from_ns, to_ns, is_measured)
        });
    }
    report
}

#[cfg(test)]
mod tests {
    use jam_ear::{Recording, Reference, Song, listen};
    use serde_json::json;

    use super::*;
    use crate::history::Phase;
    use crate::history::seed::Stream;
    use crate::live::figures::figures;
    use crate::live::scenario::Budget;

    const RATE: usize = 48_000;
    const TENTH_NS: i64 = 100_000_000;

    /// A listener that hears eight seconds, the fifth of them early by some frames. Its trace does
    /// not show that.
    fn listener(name: &str, early_frames: usize, stalls: &Stalls) -> Listener {
        let mut draws = Stream::new(1, "noise");
        let noise: Vec<_> = (0..9 * RATE).map(|_| draws.within(-2000..=2000) as f32).collect();
        let samples: Vec<f32> = noise.windows(8).map(|window| window.iter().sum()).collect();

        let played =
            (0..8 * RATE).map(|at| samples[at + if at / RATE == 4 { early_frames } else { 0 }]);
        let index = vec![(0, 0), (8 * RATE as u64, 80 * TENTH_NS as u64)];
        let sample_rate = RATE as u32;
        let recording = Recording::from_parts(sample_rate, played.collect(), index);
        let song = Song { name: "noise".into(), track: "ab".into(), sample_rate, samples };
        let heard = listen(&Reference::new(vec![song], sample_rate), recording);

        let line = |tenth: i64| {
            let line = json!({
                "mono_ns": tenth * TENTH_NS, "frame": tenth * RATE as i64 / 10,
                "track": "ab", "sample_rate": RATE, "state": "playing",
            });
            line.to_string() + "\n"
        };
        let trace: String = (1..80).map(line).collect();

        let mut listener = Listener::new(name.into(), heard, Some(&trace)).expect("a trace");
        compare_trace(&mut listener, &trace, stalls).expect("a trace");
        listener
    }

    #[test]
    fn a_stall_excuses_skew_and_traces_only_at_its_own_instant() {
        for (tenth, held) in [(39, true), (60, false)] {
            let stalls =
                Stalls::new(vec![(tenth * TENTH_NS, (tenth + 8) * TENTH_NS)], 80 * TENTH_NS);
            let listeners = [listener("ann", 0, &stalls), listener("bob", 480, &stalls)];
            let report = compare_listeners(&listeners, &stalls);
            let figures = figures(&History::default(), Some(&report), 1, &Budget::default());
            let verdicts: Vec<_> = figures.iter().filter_map(|figure| figure.held).collect();
            assert_eq!(verdicts, [true, held, held], "{figures:#?}");
        }
    }

    #[test]
    fn stalls_are_kept_when_something_was_recorded_after_the_end() {
        let mut history = History::default();
        history.push(800, What::Phase(Phase::Liveness));
        history.push(901, What::Phase(Phase::Healed));
        finish_history(&mut history, &Stalls::new(vec![(200, 300), (950, 1010)], 910), 100, 1000);
        assert_eq!(Vec::from_iter(stalls_of(&history).spans()), [(100, 200), (850, 910)]);
        assert_eq!((history.phase(Phase::Healed), history.end_ns()), (None, 800));
    }
}
