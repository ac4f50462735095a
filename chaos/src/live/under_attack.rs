//! Measures how well-behaved clients fared during attacks. Each attack is compared with the next
//! control stretch, in which a process only burned CPU time.
//!
//! Every request counts, whatever its outcome, because one that timed out hurts its client most.
//! Only the requests that overlap a stall of the machine are left out of the latencies.
//! No time is checked while other programs keep the processors busy.

mod noise;

use std::collections::BTreeMap;

use self::noise::Noise;
use super::announced::max_lead_ms;
use super::attackers::Attacked;
use super::between_stalls::stalls_of;
use super::contention::Contention;
use super::scenario::Budget;
use crate::harness::attack::Attack;
use crate::harness::stall_detector::Stalls;
use crate::history::{Answer, History, What};
use crate::report::Figure;

/// How many times longer than in the control stretch a request may take at p99.
const SLOWDOWN_MAX: f64 = 3.0;
/// How soon after the end of an attack a request must be acknowledged.
const RECOVERY_MAX_NS: i64 = 2_000_000_000;
/// A percentile of fewer requests is meaningless.
const REQUESTS_MIN: usize = 20;

/// The measurements of all attacks of a run.
#[derive(Debug, Default)]
pub struct UnderAttack {
    /// The figures, with their budgets.
    pub figures: Vec<Figure>,
    /// One sentence for each thing that could not be checked.
    pub unreported: Vec<String>,
}

/// A request of a well-behaved client.
#[derive(Clone, Copy, Debug)]
struct TimedRequest {
    sent_ns: i64,
    /// When the answer came, or the client gave up.
    ended_ns: i64,
    /// Whether it succeeded.
    is_served: bool,
    /// Whether it overlaps a stall of the machine.
    is_stalled: bool,
}

/// The upper limit of a figure.
#[derive(Clone, Copy)]
struct Limit {
    max: f64,
    /// If this is false, the report shows the limit without checking it.
    is_checked: bool,
}

/// Measures all attacks of a run. `is_calm` says that stalls left enough of the run; otherwise no
/// time limit is checked.
pub fn measure(
    history: &History,
    attacked: &[Attacked],
    budget: &Budget,
    is_calm: bool,
) -> UnderAttack {
    measure_with(history, attacked, &[], budget, is_calm)
}

/// Like [`measure`], with the contention during each attack.
pub(super) fn measure_with(
    history: &History,
    attacked: &[Attacked],
    contention: &[Contention],
    budget: &Budget,
    is_calm: bool,
) -> UnderAttack {
    let mut results = UnderAttack::default();
    if attacked.is_empty() {
        return results;
    }

    let requests = requests(history);
    let stalls = stalls_of(history);
    let noise = Noise::new(&requests, attacked, contention);
    let unknown = Contention::default();
    if !is_calm {
        results.unreported.push("the machine stalled, so no times are checked".to_owned());
    }

    for (index, stretch) in attacked.iter().enumerate() {
        // A run may have several controls, which are told apart by the attack before them.
        let is_control = stretch.attack == Attack::Burn;
        let mut name = stretch.attack.name();
        if is_control && let Some(previous) = attacked[..index].last() {
            name += &format!(" after {}", previous.attack.name());
        }
        results.add_resource_usage(&name, stretch, budget);

        let contention = contention.get(index).unwrap_or(&unknown);
        results.add_other_load(&name, contention);
        let is_calm = is_calm && !contention.is_busy();

        let control = attacked[index..].iter().find(|later| later.attack == Attack::Burn);
        let control_p99_ms = control.and_then(|control| p99_ms(&requests, control));
        if control_p99_ms.is_none() {
            results.unreported.push(format!("there is no control to compare {name} with"));
        }

        let mut limit = None;
        if !is_control && let Some(control_p99_ms) = control_p99_ms {
            let doubt =
                if is_calm { noise.doubt(stretch, contention, control_p99_ms) } else { None };
            let is_checked = is_calm && doubt.is_none();
            limit = Some(Limit { max: control_p99_ms * SLOWDOWN_MAX, is_checked });
            results.unreported.extend(doubt.map(|why| format!("the latency during {name} {why}")));
        }

        results.add_latency(&name, &requests, stretch, limit);
        results.add_recovery(&name, &requests, stretch, &stalls, is_calm);
        results.add_lead(&name, history, stretch, budget, is_calm);
    }
    results
}

impl UnderAttack {
    /// Adds how much the attacker did, and the CPU time and memory that this cost.
    fn add_resource_usage(&mut self, name: &str, stretch: &Attacked, budget: &Budget) {
        self.add_figure(format!("what the attacker did in {name}"), stretch.deeds as f64, "", None);

        let secs = (stretch.until_ns - stretch.from_ns).max(1) as f64 / 1e9;
        for (whose, used_secs) in [("attacker", stretch.used_secs), ("nodes", stretch.nodes_secs)] {
            let figure = format!("processor time of the {whose} in {name}");
            self.add_figure(figure, used_secs / secs, "cores", None);
        }

        if stretch.peak_kib == 0 {
            self.unreported
                .push(format!("nobody saw how much memory the nodes took during {name}"));
        } else {
            let mib = stretch.peak_kib as f64 / 1024.0;
            let limit = Limit { max: budget.node_mib as f64, is_checked: true };
            self.add_figure(
                format!("memory of a node during {name}, most"),
                mib,
                "MiB",
                Some(limit),
            );
        }
    }

    /// Adds how much of the processors went to programs that are no part of the run.
    fn add_other_load(&mut self, name: &str, contention: &Contention) {
        if contention.processors == 0 {
            return;
        }

        let percent = contention.others_share * 100.0;
        self.add_figure(format!("load of other programs in {name}"), percent, "%", None);
        if contention.is_busy() {
            self.unreported
                .push(format!("other programs took {percent:.0}% of the CPU during {name}"));
        }
    }

    /// Adds the 99th percentile of the other clients' latency. `limit` is in milliseconds.
    fn add_latency(
        &mut self,
        name: &str,
        requests: &[TimedRequest],
        stretch: &Attacked,
        limit: Option<Limit>,
    ) {
        match p99_ms(requests, stretch) {
            Some(p99) => self.add_figure(format!("requests during {name}, p99"), p99, "ms", limit),
            None => {
                self.unreported.push(format!("fewer than {REQUESTS_MIN} requests during {name}"))
            }
        }
    }

    /// Adds how soon after the attack a request was served.
    fn add_recovery(
        &mut self,
        name: &str,
        requests: &[TimedRequest],
        stretch: &Attacked,
        stalls: &Stalls,
        is_calm: bool,
    ) {
        let Some(recovery_ns) = time_to_first_answer_ns(requests, stretch.until_ns) else {
            self.unreported.push(format!("nothing was answered after {name}"));
            return;
        };

        let deadline_ns = stretch.until_ns + RECOVERY_MAX_NS;
        if recovery_ns > RECOVERY_MAX_NS && stalls.overlap(stretch.until_ns, deadline_ns) {
            self.unreported.push(format!("the machine stalled right after {name}"));
            return;
        }

        let recovery_ms = recovery_ns as f64 / 1e6;
        let limit = Limit { max: RECOVERY_MAX_NS as f64 / 1e6, is_checked: is_calm };
        self.add_figure(format!("first answer after {name}"), recovery_ms, "ms", Some(limit));
    }

    /// Adds the longest lead of a command, which is how long listeners had to wait for a change in
    /// their room.
    fn add_lead(
        &mut self,
        name: &str,
        history: &History,
        stretch: &Attacked,
        budget: &Budget,
        is_calm: bool,
    ) {
        match max_lead_ms(history, &stretch.room, &(stretch.from_ns..stretch.until_ns)) {
            Some(lead_ms) => {
                let limit = Limit { max: budget.ahead_ms as f64, is_checked: is_calm };
                let figure = format!("commands during {name}, announced furthest ahead");
                self.add_figure(figure, lead_ms, "ms", Some(limit));
            }
            None if stretch.attack == Attack::Liars => {
                self.unreported
                    .push("nothing changed in the room that liars listened to".to_owned());
            }
            None => {}
        }
    }

    fn add_figure(&mut self, name: String, value: f64, unit: &str, limit: Option<Limit>) {
        let budget = limit.map(|limit| format!("{:.0} {unit}", limit.max));
        let held = match limit {
            Some(Limit { max, is_checked: true }) => Some(value <= max),
            _ => None,
        };
        self.figures.push(Figure { name, value, unit: unit.to_owned(), budget, held });
    }
}

/// All requests of a history that have an outcome.
fn requests(history: &History) -> Vec<TimedRequest> {
    let stalls = stalls_of(history);
    let mut pending = BTreeMap::new();
    let mut requests = Vec::new();

    for record in &history.records {
        match &record.what {
            What::Invoked { op, .. } => {
                pending.insert(*op, record.at_ns);
            }
            What::Answered { op, answer } => {
                let Some(sent_ns) = pending.remove(op) else { continue };
                requests.push(TimedRequest {
                    sent_ns,
                    ended_ns: record.at_ns,
                    is_served: !matches!(answer, Answer::Refused { .. } | Answer::Unknown),
                    is_stalled: stalls.overlap(sent_ns, record.at_ns),
                });
            }
            _ => {}
        }
    }
    requests
}

/// The 99th percentile of the latency of the requests that were sent during an attack, or `None` if
/// there were too few.
fn p99_ms(requests: &[TimedRequest], attacked: &Attacked) -> Option<f64> {
    let span_ns = attacked.from_ns..attacked.until_ns;
    let during =
        requests.iter().filter(|request| !request.is_stalled && span_ns.contains(&request.sent_ns));
    let mut latencies_ns: Vec<i64> =
        during.map(|request| request.ended_ns - request.sent_ns).collect();
    if latencies_ns.len() < REQUESTS_MIN {
        return None;
    }

    latencies_ns.sort_unstable();
    Some(latencies_ns[(latencies_ns.len() - 1) * 99 / 100] as f64 / 1e6)
}

/// The time from `at_ns` until the first successful answer to a request that was sent at or after
/// it.
fn time_to_first_answer_ns(requests: &[TimedRequest], at_ns: i64) -> Option<i64> {
    let later = requests.iter().filter(|request| request.is_served && request.sent_ns >= at_ns);
    later.map(|request| request.ended_ns - at_ns).min()
}

#[cfg(test)]
mod tests;
