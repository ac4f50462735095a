//! A long run as a table and pictures.

use std::path::Path;

use super::super::plot::{Plot, Series};
use super::super::spread::table;
use super::Results;
use super::watch::Sample;

/// The promise: no pause is longer, whatever happens to snapshots.
const PAUSE_MS_MAX: f64 = 250.0;

/// The run as Markdown.
pub fn table_of(results: &Results) -> String {
    let longest = results.samples.iter().max_by(|a, b| a.pause_ms.total_cmp(&b.pause_ms));
    let longest = longest.map_or_else(String::new, |sample| {
        format!(
            "{:.0} (at {:.0} s; the loader itself: {:.0})",
            sample.pause_ms, sample.secs, sample.stall_ms
        )
    });
    let over = results.samples.iter().filter(|sample| sample.pause_ms > PAUSE_MS_MAX).count();

    let at = |secs: Option<f64>| secs.map_or("never".to_owned(), |secs| format!("{secs:.0}"));
    let absence = format!(
        "{}, {}, {}",
        at(results.killed_secs),
        at(results.returned_secs),
        at(results.level_secs)
    );

    let start_middle_end = |figures: fn(&Sample) -> Vec<Option<f64>>| {
        let last = results.samples.len().saturating_sub(1);
        let shown = [0, last / 2, last].map(|at| nodes(&figures(&results.samples[at])));
        shown.join("; ")
    };

    let row = |what: &str, figure: String| [what.to_owned(), figure];
    table(
        ["what", "figure"],
        [
            row("acknowledged commands", results.commands.to_string()),
            row("a second", format!("{:.0}", results.commands as f64 / results.secs)),
            row(
                "p50, p99, highest, ms",
                format!("{:.1}, {:.1}, {:.0}", results.p50_ms, results.p99_ms, results.max_ms),
            ),
            row("longest time without an acknowledgement, ms", longest),
            row("seconds with one above 250 ms", over.to_string()),
            row(
                "snapshots built, sent, installed",
                format!("{}, {}, {}", results.built, results.sent, results.installed),
            ),
            row("follower killed, started again, level, s", absence),
            row(
                "memory of each node at the start; middle; end, MiB",
                start_middle_end(|sample| sample.rss_mib.clone()),
            ),
            row(
                "disk of each node at the start; middle; end, MiB",
                start_middle_end(|sample| sample.disk_mib.iter().copied().map(Some).collect()),
            ),
            row(
                "most memory of each node, MiB",
                nodes(&results.memory.iter().map(|node| Some(node.peak_mib)).collect::<Vec<_>>()),
            ),
            row(
                "CPU of the two nodes that stayed, µs/command",
                format!("{:.0}", results.cpu_us_per_command),
            ),
            row("leader changes", results.leader_changes.to_string()),
        ],
    )
}

/// One figure per node, separated by spaces.
fn nodes(figures: &[Option<f64>]) -> String {
    let shown =
        figures.iter().map(|figure| figure.map_or("down".to_owned(), |mib| format!("{mib:.0}")));
    shown.collect::<Vec<_>>().join(" ")
}

/// Draws the run into `folder`.
pub fn draw(results: &Results, folder: &Path) -> anyhow::Result<()> {
    let marks: Vec<(f64, String)> = [
        (results.killed_secs, "follower killed"),
        (results.returned_secs, "started again"),
        (results.level_secs, "level"),
    ]
    .into_iter()
    .filter_map(|(secs, what)| Some((secs?, what.to_owned())))
    .collect();

    let plot = |name: &str, title: String, y: &str, series: Vec<Series>| {
        let x = "seconds".to_owned();
        let y = y.to_owned();
        Plot { title, x, log_x: false, y, series, marks: marks.clone() }.draw(&folder.join(name))
    };

    let samples = &results.samples;
    let thousand = results.commands / 1000;
    let each_node = |figure: fn(&Sample, usize) -> Option<f64>| {
        let count = samples.first().map_or(0, |sample| sample.disk_mib.len());
        let series = (0..count).map(|node| {
            let points =
                samples.iter().filter_map(|sample| Some((sample.secs, figure(sample, node)?)));
            Series::new(format!("node {}", node + 1), points)
        });
        series.collect::<Vec<_>>()
    };

    let rates = samples.windows(2).map(|pair| {
        let secs = pair[1].secs - pair[0].secs;
        (pair[1].secs, (pair[1].commands - pair[0].commands) as f64 / secs)
    });
    plot(
        "long-commands.svg",
        format!("{thousand},000 commands: how many in each second"),
        "acknowledged commands/s",
        vec![Series::new("commands", rates)],
    )?;

    plot(
        "long-pauses.svg",
        format!("{thousand},000 commands: the longest pause in each second"),
        "ms without an acknowledgement",
        vec![
            Series::new("clients", samples.iter().map(|sample| (sample.secs, sample.pause_ms))),
            Series::new(
                "the loader itself held up",
                samples.iter().map(|sample| (sample.secs, sample.stall_ms)),
            ),
        ],
    )?;

    plot(
        "long-memory.svg",
        format!("{thousand},000 commands: memory of each node"),
        "MiB resident",
        each_node(|sample, node| sample.rss_mib[node]),
    )?;

    plot(
        "long-disk.svg",
        format!("{thousand},000 commands: data folder of each node"),
        "MiB on disk",
        each_node(|sample, node| Some(sample.disk_mib[node])),
    )
}
