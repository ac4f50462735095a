//! The measurements of a run, which its report shows beside the checkers' verdicts.

use super::scenario::Budget;
use crate::history::{Answer, History, What};
use crate::promises::report::Report;
use crate::promises::trace::OFF_MAX_NS;
use crate::report::Figure;

/// The name of the first figure.
pub(super) const ACKNOWLEDGED: &str = "requests acknowledged";
/// How many lines of a trace may name another song than the one that was heard.
const WRONG_SONG_LINES_MAX: usize = 1;

/// The figures that every run has. The budgets apply however many `stalls` there were, because a
/// run leaves the stalled instants out of `heard`.
pub fn figures(
    history: &History,
    heard: Option<&Report>,
    stalls: usize,
    budget: &Budget,
) -> Vec<Figure> {
    let acknowledged_ns = acknowledgement_times_ns(history);
    let gaps_ns = acknowledged_ns.windows(2).map(|pair| pair[1] - pair[0]);
    let longest_gap_ns = gaps_ns.max().unwrap_or(0);
    let mut figures = vec![
        without_budget(ACKNOWLEDGED, acknowledged_ns.len() as f64, ""),
        without_budget(
            "longest time without an acknowledgement",
            longest_gap_ns as f64 / 1e6,
            "ms",
        ),
        without_budget("times that the machine stalled", stalls as f64, ""),
    ];
    let Some(report) = heard else { return figures };

    for listener in &report.listeners {
        if let Some(trace) = listener.trace
            && trace.compared > 0
        {
            figures.push(Figure {
                name: format!("trace of {} against its sound, furthest", listener.name),
                value: trace.max_ns as f64 / 1e3,
                unit: "µs".to_owned(),
                budget: Some(format!("{} µs", OFF_MAX_NS / 1000)),
                held: Some(trace.max_ns <= OFF_MAX_NS && trace.other_song <= WRONG_SONG_LINES_MAX),
            });
        }
    }

    for pair in &report.skews {
        if let Some(skew) = &pair.all {
            let (first, second) = &pair.names;
            figures.push(Figure {
                name: format!("skew of {first} and {second} at p99"),
                value: skew.p99_ns as f64 / 1e3,
                unit: "µs".to_owned(),
                budget: Some(format!("{} µs", budget.skew_p99_us)),
                held: Some(skew.p99_ns <= budget.skew_p99_us * 1000),
            });
        }
    }
    figures
}

fn without_budget(name: &str, value: f64, unit: &str) -> Figure {
    Figure { name: name.to_owned(), value, unit: unit.to_owned(), budget: None, held: None }
}

/// The instants at which requests were acknowledged, in order.
fn acknowledgement_times_ns(history: &History) -> Vec<i64> {
    let times_ns = history.records.iter().filter_map(|record| match &record.what {
        What::Answered { answer: Answer::Reply(_) | Answer::Stored | Answer::Opened, .. } => {
            Some(record.at_ns)
        }
        _ => None,
    });
    times_ns.collect()
}
