//! Checks all listeners of one run together, and reports the result as text or JSON.

use std::fmt;

use serde::Serialize;

use super::phase::{PhaseChange, phase_change};
use super::skew::{self, Skew, common_span, skew_where};
use super::sound::{broken, millis};
use super::trace::{self, Agreement, Knowledge, TraceError, agreement};
use crate::Heard;

/// The window after a change of the leader in which skew is measured.
const CHANGE_NS: i64 = 5_000_000_000;

/// One listener's part in a run.
pub struct Listener {
    /// Its name in the report.
    pub name: String,
    /// What it heard.
    pub heard: Heard,
    /// How its trace agrees with that, if there is one.
    pub trace: Option<Agreement>,
    /// The room revisions that it had, according to the trace.
    pub knows: Knowledge,
}

impl Listener {
    /// A listener with a recording, and optionally the text of its trace.
    ///
    /// # Errors
    /// If the trace can't be read.
    pub fn new(name: String, heard: Heard, trace: Option<&str>) -> Result<Self, TraceError> {
        let knows = trace.map(Knowledge::of).unwrap_or_default();
        let trace = trace.map(|text| agreement(&heard, text)).transpose()?;
        Ok(Self { name, heard, trace, knows })
    }
}

/// What a run sounded like.
#[derive(Debug, Serialize)]
pub struct Report {
    /// Each listener's part.
    pub listeners: Vec<ListenerReport>,
    /// Skews of all pairs, by names, in the common span.
    pub skews: Vec<PairReport>,
    /// The broken promises, one sentence each.
    pub broken: Vec<String>,
    /// The checks that were inconclusive, one sentence each.
    pub open: Vec<String>,
}

/// One listener's part in a report.
#[derive(Debug, Serialize)]
pub struct ListenerReport {
    /// Its name.
    pub name: String,
    /// How long it heard songs.
    pub sounding_secs: f64,
    /// The number of gaps.
    pub gaps: usize,
    /// The number of jumps and repeats.
    pub jumps: usize,
    /// The number of spans of wrong sound.
    pub damage: usize,
    /// How its phase moved when the leader changed.
    pub phase_change: Option<PhaseChange>,
    /// How its trace agrees.
    pub trace: Option<Agreement>,
}

/// The skew between two listeners.
#[derive(Debug, Serialize)]
pub struct PairReport {
    /// Their names.
    pub names: (String, String),
    /// In the whole common span.
    pub all: Option<Skew>,
    /// In the seconds after the leader's change.
    pub change: Option<Skew>,
}

/// Checks `listeners`. `change_ns` is the CLOCK_MONOTONIC nanosecond at which the leader was lost,
/// if it was.
pub fn report(listeners: &[Listener], change_ns: Option<i64>) -> Report {
    let mut report = Report { listeners: vec![], skews: vec![], broken: vec![], open: vec![] };
    let starts = listeners.iter().filter_map(|listener| listener.heard.span_ns());
    let since_ns = starts.map(|(from_ns, _)| from_ns).min().unwrap_or(0);

    for listener in listeners {
        report.check_listener(listener, since_ns, change_ns);
    }
    for (n, a) in listeners.iter().enumerate() {
        for b in &listeners[n + 1..] {
            report.check_pair(a, b, change_ns);
        }
    }
    report
}

impl Report {
    /// Checks one listener's sound, its phase at the leader's loss (`change_ns`), and its trace,
    /// and adds its row. What can't be checked is recorded as open.
    fn check_listener(&mut self, listener: &Listener, since_ns: i64, change_ns: Option<i64>) {
        let Listener { name, heard, trace, .. } = listener;
        if heard.span_ns().is_none() {
            self.open.push(format!("{name} heard no song"));
        }
        self.broken.extend(
            broken(heard, since_ns).into_iter().map(|fault| format!("{name}: {}", fault.what)),
        );

        let change = change_ns.and_then(|at| phase_change(heard, at));
        if change_ns.is_some() && change.is_none() {
            self.open
                .push(format!("{name} did not play one song long enough around the leader's loss"));
        }
        if let Some(change) = change.filter(|change| change.max_ns > skew::CHANGE_MAX_NS) {
            self.broken.push(format!(
                "{name}: the phase moved by {} at the leader's loss",
                millis(change.max_ns)
            ));
        }

        if let Some(unreported_ns) = trace.map(|trace| trace.unreported_ns).filter(|ns| *ns > 0) {
            let unreported = millis(unreported_ns);
            self.broken
                .push(format!("{name}: its trace does not report {unreported} of a silence"));
        }
        match trace {
            Some(trace) if trace.compared == 0 => {
                self.open
                    .push(format!("{name}: no line of its trace could be compared with the sound"));
            }
            Some(trace) if trace.max_ns > trace::OFF_MAX_NS || trace.other_song > 1 => {
                let off = millis(trace.max_ns);
                let others = trace.other_song;
                self.broken.push(format!(
                    "{name}: its trace is off by up to {off}, and names another song in {others} lines"
                ));
            }
            _ => {}
        }

        self.listeners.push(ListenerReport {
            name: name.clone(),
            sounding_secs: heard.sounding_secs(),
            gaps: heard.gaps.len(),
            jumps: heard.jumps.len(),
            damage: heard.damage.len(),
            phase_change: change,
            trace: *trace,
        });
    }

    /// Checks the skew between two listeners, overall and just after the leader's loss
    /// (`change_ns`), and adds their row.
    fn check_pair(&mut self, a: &Listener, b: &Listener, change_ns: Option<i64>) {
        let span = common_span(&[&a.heard, &b.heard]);
        // A listener that has not received a seek yet does not count as out of sync.
        let skew =
            |from, to| skew_where(&a.heard, &b.heard, from, to, |at| a.knows.same(&b.knows, at));
        let all = span.and_then(|(from, to)| skew(from, to));
        let change =
            if all.is_some() { change_ns.and_then(|at| skew(at, at + CHANGE_NS)) } else { None };
        let pair = format!("{} and {}", a.name, b.name);

        match &all {
            None => self.open.push(format!("{pair} were not heard together for long enough")),
            Some(skew) if skew.p99_ns > skew::P99_MAX_NS => {
                self.broken.push(format!("{pair} were {} apart at p99", millis(skew.p99_ns)));
            }
            // One or two samples at each song boundary may fall into different songs.
            Some(skew) if skew.apart > 2 + skew.looks / 100 => {
                self.broken.push(format!("{pair} heard different songs in {} samples", skew.apart));
            }
            Some(_) => {}
        }

        if let Some(change) = change.as_ref().filter(|change| change.max_ns > skew::CHANGE_MAX_NS) {
            self.broken.push(format!(
                "{pair} were {} apart after the leader's loss",
                millis(change.max_ns)
            ));
        }

        let names = (a.name.clone(), b.name.clone());
        self.skews.push(PairReport { names, all, change });
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = |count: usize, what: &str| match count {
            0 => format!("no {what}"),
            1 => format!("1 {what}"),
            _ => format!("{count} {what}s"),
        };

        for one in &self.listeners {
            writeln!(
                out,
                "{}: {:.1} s of music, {}, {}, {}",
                one.name,
                one.sounding_secs,
                plural(one.gaps, "gap"),
                plural(one.jumps, "jump"),
                plural(one.damage, "wrong sound"),
            )?;

            if let Some(change) = one.phase_change {
                writeln!(
                    out,
                    "  phase change at the leader's loss: {} at most",
                    millis(change.max_ns)
                )?;
            }
            if let Some(trace) = one.trace.filter(|trace| trace.compared > 0) {
                let half = millis(trace.p50_ns);
                let most = millis(trace.max_ns);
                writeln!(
                    out,
                    "  its trace against the sound: {half} off at p50, {most} at most, in {} lines; {}",
                    trace.compared,
                    plural(trace.underruns as usize, "underrun"),
                )?;
            }
        }

        for pair in &self.skews {
            let names = format!("{} and {}", pair.names.0, pair.names.1);
            if let Some(skew) = &pair.all {
                let p50 = millis(skew.p50_ns);
                let p99 = millis(skew.p99_ns);
                let max = millis(skew.max_ns);
                writeln!(out, "{names}: {p50} apart at p50, {p99} at p99, {max} at most")?;
            }
            if let Some(skew) = &pair.change {
                writeln!(
                    out,
                    "  in the seconds after the leader's loss: {} at most",
                    millis(skew.max_ns)
                )?;
            }
        }

        for what in &self.broken {
            writeln!(out, "BROKEN: {what}")?;
        }
        for what in &self.open {
            writeln!(out, "not checked: {what}")?;
        }
        if self.broken.is_empty() && self.open.is_empty() {
            writeln!(out, "Every promise held.")?;
        }
        Ok(())
    }
}
