//! The page itself.

use super::Facts;
use super::explain;
use super::lanes;
use super::outcome::Outcome;
use super::requests::{RequestOutcome, requests};
use super::summary::Summary;
use super::tables;
use super::text::{count, escape, href, short, span, thousands};
use super::words;
use crate::history::History;
use crate::promises::all::Checked;
use crate::promises::stalls::Stalls;
use crate::promises::verdict::Verdict;

/// A finding in the page's header is cut to this length.
const REASON_CHARS: usize = 300;

/// Renders a self-contained page, which loads nothing from files or the network. It is also
/// well-formed XML.
pub fn html(facts: &Facts, history: &History, checked: &Checked) -> String {
    let outcome = Outcome::of(facts, checked);
    let firsts = explain::firsts(history, checked);
    let operations = requests(history);
    let summary = Summary::of(history, &operations);

    let mut html =
        String::from("<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\" />");
    html.push_str(&format!(
        "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\" />\
         <meta name=\"color-scheme\" content=\"light dark\" />\
         <title>{}: {}</title><style>{}</style></head><body><main>",
        escape(&facts.scenario),
        outcome.name(),
        include_str!("page.css"),
    ));

    html.push_str(&head(facts, checked, outcome, &summary));
    html.push_str(&format!("<p class=\"soft\">{}</p>", escape(&machine(history))));
    section(&mut html, "Promises", &tables::promises(checked, &firsts));
    if !facts.figures.is_empty() {
        section(&mut html, "Figures", &tables::figures(facts));
    }
    section(&mut html, "What happened", &lanes::draw(history, &operations, &firsts));
    if !firsts.is_empty() {
        section(&mut html, "What broke", &explain::sections(history, &firsts));
    }
    section(&mut html, "Operations", &tables::requests(&summary));
    section(&mut html, "Faults", &tables::faults(history));
    section(&mut html, "Reached", &tables::counters(checked));

    html.push_str(&about(facts));
    html.push_str(&format!(
        "</main><script>//<![CDATA[\n{}//]]>\n</script></body></html>\n",
        include_str!("page.js")
    ));
    html
}

/// A sentence about stalls of the test machine.
fn machine(history: &History) -> String {
    let stalls = Stalls::of(history);
    match stalls.count() {
        0 => "The test machine never stalled for long.".to_owned(),
        times => format!(
            "The test machine stalled {}, for {} at the longest. Delays during a stall are not counted against Jam; too many \
             make a check inconclusive.",
            count(times, "time"),
            span(stalls.longest_ns()),
        ),
    }
}

fn section(html: &mut String, title: &str, inside: &str) {
    let id = title.to_lowercase().replace(' ', "-");
    html.push_str(&format!(
        "<section id=\"{id}\"><h2>{title}</h2><div class=\"wide\">{inside}</div></section>"
    ));
}

/// The top of the page: the verdict, its reasons, the command that repeats the run, and the tiles.
fn head(facts: &Facts, checked: &Checked, outcome: Outcome, summary: &Summary) -> String {
    let mark = outcome.mark();
    let mut html = format!("<header class=\"{}\"><p class=\"scenario\">", outcome.name());
    html.push_str(&format!("<b>{}</b> {}</p>", escape(&facts.scenario), escape(&facts.purpose)));
    html.push_str(&format!(
        "<h1><span class=\"mark\" aria-hidden=\"true\">{mark}</span>{}</h1>",
        escape(&verdict(facts, checked, outcome)),
    ));

    if outcome != Outcome::Held {
        html.push_str("<ul class=\"why\">");
        for reason in reasons(facts, checked) {
            html.push_str(&format!("<li>{}</li>", escape(&reason)));
        }
        html.push_str("</ul>");
    }

    html.push_str(&format!(
        "<p class=\"again\"><span>Again:</span> <code id=\"again\">{}</code><button type=\"button\" data-copy=\"again\" hidden=\"hidden\">Copy</button></p>",
        escape(&facts.again),
    ));
    html.push_str("</header>");
    html.push_str(&tiles(facts, summary));
    html
}

/// The run in one sentence.
fn verdict(facts: &Facts, checked: &Checked, outcome: Outcome) -> String {
    let all = checked.promises.len();
    let count_of = |outcome: Outcome| {
        checked.promises.iter().filter(|promise| Outcome::from(&promise.verdict) == outcome).count()
    };
    let broken = count_of(Outcome::Broken);
    let inconclusive = count_of(Outcome::Inconclusive);
    let missed = facts.figures.iter().filter(|figure| figure.missed()).count();

    match outcome {
        Outcome::Held => "Every promise held.".to_owned(),
        Outcome::Inconclusive => {
            format!("{inconclusive} of {all} promises are inconclusive. None was broken.")
        }
        Outcome::Broken => match (broken, missed) {
            (0, missed) => {
                format!("{} over budget; every promise was checked.", count(missed, "figure"))
            }
            (broken, 0) => format!("{broken} of {all} promises broken."),
            (broken, missed) => {
                format!(
                    "{broken} of {all} promises broken, {} over budget.",
                    count(missed, "figure")
                )
            }
        },
    }
}

/// One line for each promise that did not hold, and for each figure over its budget.
fn reasons(facts: &Facts, checked: &Checked) -> Vec<String> {
    let mut reasons = Vec::new();
    for assessment in &checked.promises {
        let (title, _) = words::promise(assessment.promise);
        match &assessment.verdict {
            Verdict::Held { .. } => {}
            Verdict::Violated(findings) => {
                let first = findings.first().map_or("", |first| first.what.as_str());
                reasons.push(format!("“{title}” is broken: {}", explain::cut(first, REASON_CHARS)));
            }
            Verdict::Inconclusive(why) => {
                reasons.push(format!("“{title}” is inconclusive: {}", why.join("; ")));
            }
        }
    }

    for figure in facts.figures.iter().filter(|figure| figure.missed()) {
        let budget = figure.budget.as_deref().unwrap_or("not told");
        reasons.push(format!(
            "Over budget: {} is {}; the budget is {budget}",
            figure.name,
            figure.text()
        ));
    }
    reasons
}

/// The run's key numbers, shown below the header.
fn tiles(facts: &Facts, summary: &Summary) -> String {
    let total = summary.request_count();
    let served = summary.requests_with(RequestOutcome::Acknowledged)
        + summary.requests_with(RequestOutcome::Rejected);
    let share = if total == 0 { 0.0 } else { 100.0 * served as f64 / total as f64 };
    let number = |number: u64| thousands(i64::try_from(number).unwrap_or(i64::MAX));

    let tiles = [
        (format!("{} s", short(facts.seconds)), "long".to_owned()),
        (number(facts.nodes), "nodes".to_owned()),
        (number(facts.clients), "clients that edit".to_owned()),
        (number(facts.listeners), "listeners".to_owned()),
        (number(summary.fault_count() as u64), "faults".to_owned()),
        (number(summary.elections as u64), "elections".to_owned()),
        (number(total as u64), format!("operations, {} % served", short(share))),
        (facts.seed.to_string(), "seed".to_owned()),
    ];

    let mut html = String::from("<dl class=\"tiles\">");
    for (value, name) in tiles {
        html.push_str(&format!("<div><dt>{}</dt><dd>{}</dd></div>", escape(&name), escape(&value)));
    }
    html.push_str("</dl>");
    html
}

/// The end of the page: what could not be done or checked, versions, and links to other files.
fn about(facts: &Facts) -> String {
    let mut html = String::new();
    if !facts.could_not.is_empty() {
        html.push_str("<section><h2>What this machine could not do</h2><ul>");
        for sentence in &facts.could_not {
            html.push_str(&format!("<li>{}</li>", escape(sentence)));
        }
        html.push_str("</ul></section>");
    }

    if !facts.unreported.is_empty() {
        html.push_str("<section><h2>What could not be checked</h2><ul>");
        for sentence in &facts.unreported {
            html.push_str(&format!("<li>{}</li>", escape(sentence)));
        }
        html.push_str("</ul></section>");
    }

    html.push_str("<footer>");
    if let Some(begun) = &facts.started_at {
        html.push_str(&format!("<p>Began {}.</p>", escape(begun)));
    }
    if !facts.versions.is_empty() {
        let each = facts
            .versions
            .iter()
            .map(|(name, version)| format!("{} {}", escape(name), escape(version)));
        html.push_str(&format!("<p>{}</p>", each.collect::<Vec<_>>().join(" · ")));
    }
    if !facts.links.is_empty() {
        let each = facts
            .links
            .iter()
            .map(|link| format!("<a href=\"{}\">{}</a>", href(&link.path), escape(&link.text)));
        html.push_str(&format!(
            "<p>Beside this page: {}</p>",
            each.collect::<Vec<_>>().join(" · ")
        ));
    }
    html.push_str("</footer>");
    html
}
