//! Checks that a trace reports every gap: where the recording is silent while the room plays,
//! `silent_ns` must grow by the gap's length.

use serde::Deserialize;

use crate::Heard;

/// Shorter gaps are part of a fade.
const GAP_NS: i64 = 20_000_000;
/// Allows for a device period and a fade on both sides of a gap.
const SLACK_NS: i64 = 40_000_000;
/// A trace reports a gap when the sound is back, and writes a line at least this often.
const REPORTED_WITHIN_NS: i64 = 500_000_000;

#[derive(Deserialize)]
struct TraceLine {
    mono_ns: i64,
    state: String,
    #[serde(default)]
    silent_ns: Option<i64>,
}

/// The longest part of one gap that a trace does not report, or 0.
pub fn unreported_ns(heard: &Heard, trace: &str) -> i64 {
    let gaps = heard.gaps.iter().map(|gap| (gap.at_ns, gap.length_ns));
    longest_unreported(gaps, trace)
}

/// Each gap is its start and its length.
fn longest_unreported(gaps: impl Iterator<Item = (i64, i64)>, trace: &str) -> i64 {
    // `trace::agreement` reports invalid lines.
    let lines: Vec<TraceLine> =
        trace.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let silent_ns_at = |at_ns: i64| {
        let after = lines.partition_point(|line| line.mono_ns <= at_ns);
        lines[..after].last().and_then(|line| line.silent_ns)
    };
    let was_stopped = |from_ns: i64, until_ns: i64| {
        let within = lines.iter().filter(|line| (from_ns..until_ns).contains(&line.mono_ns));
        let mut states = within.map(|line| line.state.as_str());
        states.any(|state| matches!(state, "paused" | "ended"))
    };

    let mut longest_ns = 0;
    for (at_ns, length_ns) in gaps {
        let end_ns = at_ns + length_ns;
        if length_ns < GAP_NS || was_stopped(at_ns - SLACK_NS, end_ns + SLACK_NS) {
            continue;
        }
        if let Some(after_ns) = silent_ns_at(end_ns + REPORTED_WITHIN_NS)
            && let Some(before_ns) = silent_ns_at(at_ns)
        {
            let reported_ns = after_ns - before_ns;
            longest_ns = i64::max(longest_ns, length_ns - reported_ns - SLACK_NS);
        }
    }
    longest_ns
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    fn line(mono_ns: i64, state: &str, silent_ns: i64) -> String {
        format!(r#"{{"mono_ns":{mono_ns},"state":"{state}","silent_ns":{silent_ns}}}"#)
    }

    #[test]
    fn an_unreported_gap_is_found() {
        let gap = [(10 * SECOND, 3 * SECOND / 10)];
        let before = line(9 * SECOND, "playing", 0);
        let trace = |lines: &[String]| lines.join("\n");
        let late = [before.clone(), line(10 * SECOND + 700_000_000, "playing", 290_000_000)];
        assert_eq!(longest_unreported(gap.into_iter(), &trace(&late)), 0);
        let hidden = [before.clone(), line(10 * SECOND + 700_000_000, "joining", 0)];
        assert_eq!(longest_unreported(gap.into_iter(), &trace(&hidden)), 260_000_000);

        // A partial report is not enough, and a pause is not a gap.
        let half = [before.clone(), line(10 * SECOND + 700_000_000, "playing", 100_000_000)];
        assert_eq!(longest_unreported(gap.into_iter(), &trace(&half)), 160_000_000);
        let paused = [before.clone(), line(10 * SECOND + 100_000_000, "paused", 0)];
        assert_eq!(longest_unreported(gap.into_iter(), &trace(&paused)), 0);
    }
}
