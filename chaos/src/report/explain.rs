//! Explains each broken promise, with the cluster's state at the time and the events around it.

use std::collections::{BTreeMap, BTreeSet};

use super::text::{escape, moment, span};
use super::words;
use crate::history::{History, Phase, Stop, What};
use crate::promises::all::Checked;
use crate::promises::verdict::{Finding, Verdict};

/// Records shown before and after each one that a finding names.
const AROUND: usize = 4;
/// Lines of an excerpt are cut to this length. Song and session ids make them long, and the history
/// has them in full.
pub(super) const CUT_CHARS: usize = 260;
/// The most records of one finding that are shown.
const SHOWN_MAX: usize = 12;

/// The first finding of a broken promise.
pub(super) struct First<'a> {
    pub promise: &'static str,
    /// From 1, in the order of the promises.
    pub number: usize,
    /// The true time of the record that made it evident, ns. `None` if no record shows it.
    pub at_ns: Option<i64>,
    pub finding: &'a Finding,
    /// The other findings of the same promise.
    pub more: &'a [Finding],
}

/// The first finding of each broken promise.
pub(super) fn firsts<'a>(history: &History, checked: &'a Checked) -> Vec<First<'a>> {
    let mut firsts = Vec::new();
    for assessment in &checked.promises {
        let Verdict::Violated(findings) = &assessment.verdict else { continue };
        let Some((finding, more)) = findings.split_first() else { continue };

        let last = finding.shown_by.last().and_then(|&index| history.records.get(index));
        firsts.push(First {
            promise: assessment.promise,
            number: firsts.len() + 1,
            at_ns: last.map(|record| record.at_ns),
            finding,
            more,
        });
    }
    firsts
}

/// An HTML section for each finding.
pub(super) fn sections(history: &History, firsts: &[First<'_>]) -> String {
    let mut html = String::new();
    for first in firsts {
        let (title, means) = words::promise(first.promise);
        html.push_str(&format!(
            "<article class=\"finding\" id=\"finding-{0}\"><h3><span class=\"flag\">{0}</span> {1}: broken</h3>\
             <p class=\"soft\">{2}</p><p class=\"what\">{3}</p>",
            first.number,
            escape(&title),
            escape(means),
            escape(&first.finding.what),
        ));

        if let Some(&index) = first.finding.shown_by.last()
            && index < history.records.len()
        {
            html.push_str(&format!("<p>{}</p>", escape(&Context::at(history, index).text())));
            html.push_str(&format!(
                "<h4>The events around it</h4><pre class=\"events\">{}</pre>",
                marked(&events(history, first.finding))
            ));
        }

        if !first.more.is_empty() {
            html.push_str(
                "<details><summary>All that was found against this promise</summary><ul>",
            );
            for finding in first.more {
                html.push_str(&format!("<li>{}</li>", escape(&finding.to_string())));
            }
            html.push_str("</ul></details>");
        }
        html.push_str("</article>");
    }
    html
}

/// The records around those that a finding names, a line each.
pub(super) fn events(history: &History, finding: &Finding) -> String {
    let from = finding.shown_by.len().saturating_sub(SHOWN_MAX);
    let mut text = String::new();
    for line in history.excerpt(&finding.shown_by[from..], AROUND).lines() {
        text.push_str(&cut(line, CUT_CHARS));
        text.push('\n');
    }
    text
}

/// The first `chars` characters of a text, with an ellipsis if it is longer.
pub(super) fn cut(text: &str, chars: usize) -> String {
    match text.char_indices().nth(chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Escapes an excerpt, and highlights the lines that start with `>`.
fn marked(text: &str) -> String {
    let mut html = String::new();
    for line in text.lines() {
        let line_html = escape(line);
        match line.starts_with('>') {
            true => html.push_str(&format!("<mark>{line_html}</mark>\n")),
            false => html.push_str(&format!("{line_html}\n")),
        }
    }
    html
}

/// The state of the run at one record.
struct Context<'a> {
    at_ns: i64,
    phase: Option<Phase>,
    leader: Option<Leader>,
    down: BTreeSet<u64>,
    /// The faults in effect, by number.
    faults: BTreeMap<u64, ActiveFault<'a>>,
    healed_ns: Option<i64>,
}

#[derive(Clone, Copy)]
struct Leader {
    node: u64,
    term: u64,
}

struct ActiveFault<'a> {
    since_ns: i64,
    text: &'a str,
}

impl<'a> Context<'a> {
    /// Reconstructs the situation at the record `index`: the phase, the leader, the nodes that are
    /// down, and the faults.
    fn at(history: &'a History, index: usize) -> Self {
        let mut context = Self {
            at_ns: history.records[index].at_ns,
            phase: None,
            leader: None,
            down: BTreeSet::new(),
            faults: BTreeMap::new(),
            healed_ns: None,
        };

        // Nodes that never come back.
        let mut gone = BTreeSet::new();
        for record in &history.records[..=index] {
            match &record.what {
                What::Phase(phase) => context.phase = Some(*phase),
                What::Leads { node, term, .. } => {
                    context.leader = Some(Leader { node: *node, term: *term });
                }
                What::Started { node, .. } => drop(context.down.remove(node)),
                What::Stopped { node, how: Stop::Wiped, .. } => {
                    gone.insert(*node);
                    context.down.remove(node);
                }
                What::Stopped { node, .. } if !gone.contains(node) => {
                    context.down.insert(*node);
                }

                What::FaultBegun { fault, text, .. } => {
                    context.faults.insert(*fault, ActiveFault { since_ns: record.at_ns, text });
                }
                What::FaultHealed { fault } => {
                    context.faults.remove(fault);
                    context.healed_ns = Some(record.at_ns);
                }
                _ => {}
            }
        }
        context
    }

    /// Describes the situation in a few sentences.
    fn text(&self) -> String {
        let mut text = format!("It was evident {} into the run", moment(self.at_ns));
        match self.phase {
            Some(Phase::Safety) => text.push_str(", while anything may break"),
            Some(Phase::Liveness) => text.push_str(", while a healthy majority must make progress"),
            Some(Phase::Healed) => text.push_str(", when nothing was broken any more"),
            None => {}
        }
        text.push_str(". ");

        match self.leader {
            Some(Leader { node, term }) => {
                text.push_str(&format!("The last one elected was node {node}, in term {term}. "));
            }
            None => text.push_str("Nobody had been elected. "),
        }

        if !self.down.is_empty() {
            let down: Vec<String> = self.down.iter().map(u64::to_string).collect();
            text.push_str(&format!("Not running: node {}. ", down.join(", node ")));
        }

        if self.faults.is_empty() {
            match self.healed_ns {
                Some(healed_ns) => {
                    let since = span(self.at_ns - healed_ns);
                    text.push_str(&format!(
                        "No fault was in effect; the last one was healed {since} before."
                    ));
                }
                None => text.push_str("No fault had been in effect yet."),
            }
        } else {
            let faults = self.faults.values();
            let faults: Vec<String> = faults
                .map(|fault| format!("{} (for {})", fault.text, span(self.at_ns - fault.since_ns)))
                .collect();
            text.push_str(&format!("In effect: {}.", faults.join("; ")));
        }
        text
    }
}
