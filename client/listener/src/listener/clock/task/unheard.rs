//! Detects that no leader has answered for longer than an election takes, and reports which nodes
//! and addresses do not answer.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_link::{Address, NoAnswer};
use jam_proto::node_id;
use jam_proto::wire::v1::TimeReply;
use tokio::time::Instant;

use crate::net::news::Unheard;

/// The silence is reported after this time. Elections take less, and users have not started to
/// wonder yet.
const REPORT_AFTER: Duration = Duration::from_millis(1500);
/// While the silence lasts, it is reported again only if its cause has changed, and at most this
/// often.
const REPORT_AGAIN_AFTER: Duration = Duration::from_secs(10);
/// A node whose last answer is older than this counts as silent.
const ANSWERED_WITHIN: Duration = Duration::from_secs(2);

/// The last result from each node, and since when no leader has answered.
pub(super) struct LeaderSilence {
    since: Option<Instant>,
    last_report: Option<Report>,
    answered: BTreeMap<Address, Instant>,
    failed: BTreeMap<Address, String>,
    /// The leader that some node named last.
    named: Option<NamedLeader>,
}

struct Report {
    at: Instant,
    diagnosis: Unheard,
}

struct NamedLeader {
    /// Its `--id`.
    node: u64,
    address: Address,
}

impl LeaderSilence {
    pub fn new(now: Instant) -> Self {
        Self {
            since: Some(now),
            last_report: None,
            answered: BTreeMap::new(),
            failed: BTreeMap::new(),
            named: None,
        }
    }

    /// Records a reply from a node of the cluster.
    pub fn answered(&mut self, address: &Address, reply: &TimeReply, now: Instant) {
        self.failed.remove(address);
        self.answered.insert(address.clone(), now);
        let address = Address::parse(&reply.leader_address).ok();
        let leader = node_id::from_wire(reply.leader).zip(address);
        self.named = leader.map(|(id, address)| NamedLeader { node: node_id::of(id), address });
    }

    /// Records that a node did not answer.
    pub fn failed(&mut self, address: &Address, why: String) {
        self.answered.remove(address);
        self.failed.insert(address.clone(), why);
    }

    /// Records whether the leader answers now. If it has been silent for long enough, returns the
    /// diagnosis to report, which covers the nodes in `all`.
    pub fn check(&mut self, is_heard: bool, all: &[Address], now: Instant) -> Option<Unheard> {
        if is_heard {
            self.since = None;
            self.last_report = None;
            return None;
        }

        let since = *self.since.get_or_insert(now);
        if now.saturating_duration_since(since) < REPORT_AFTER {
            return None;
        }

        let unheard = self.diagnose(all, now);
        let is_new = self.last_report.as_ref().is_none_or(|report| {
            report.diagnosis != unheard
                && now.saturating_duration_since(report.at) >= REPORT_AGAIN_AFTER
        });
        if !is_new {
            return None;
        }

        self.last_report = Some(Report { at: now, diagnosis: unheard.clone() });
        Some(unheard)
    }

    /// Says why no leader is heard: no node answers, the named leader does not answer, or there is
    /// no leader.
    fn diagnose(&self, all: &[Address], now: Instant) -> Unheard {
        let is_answering = |address: &Address| {
            let at = self.answered.get(address);
            at.is_some_and(|at| now.saturating_duration_since(*at) < ANSWERED_WITHIN)
        };
        let no_answer = |address: &Address| NoAnswer {
            address: address.clone(),
            why: self.failed.get(address).cloned().unwrap_or_else(|| "no answer".to_owned()),
            is_definite: false,
        };
        let silent =
            || all.iter().filter(|address| !is_answering(address)).map(no_answer).collect();

        match &self.named {
            _ if !all.iter().any(is_answering) => Unheard::Nobody { silent: silent() },
            Some(NamedLeader { node, address }) if !is_answering(address) => {
                Unheard::Leader { node: *node, at: no_answer(address) }
            }
            _ => Unheard::NoLeader { silent: silent() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(port: u16) -> Address {
        Address::parse(&format!("10.0.0.1:{port}")).expect("an address")
    }

    fn reply_naming(leader: u64) -> TimeReply {
        let leader_address =
            if leader == 0 { String::new() } else { address(leader as u16).to_string() };
        TimeReply { leader, leader_address, ..TimeReply::default() }
    }

    #[test]
    fn a_leader_that_does_not_answer_is_named_within_two_seconds() {
        let all = [address(1), address(2)];
        let began = Instant::now();
        let mut silence = LeaderSilence::new(began);
        let after_tenths = |tenths: u64| began + Duration::from_millis(100 * tenths);
        for tenths in 0..15 {
            silence.answered(&all[0], &reply_naming(2), after_tenths(tenths));
            assert_eq!(silence.check(false, &all, after_tenths(tenths)), None);
        }
        let at = NoAnswer { address: address(2), why: "no answer".into(), is_definite: false };
        let diagnosis = Some(Unheard::Leader { node: 2, at });
        assert_eq!(silence.check(false, &all, after_tenths(16)), diagnosis);
        // An unchanged diagnosis is not repeated, and a leader that answers is not reported.
        assert_eq!(silence.check(false, &all, after_tenths(17)), None);
        assert_eq!(silence.check(true, &all, after_tenths(18)), None);
        assert_eq!(silence.check(false, &all, after_tenths(19)), None);
    }

    #[test]
    fn without_a_majority_the_silent_ones_are_named() {
        let all = [address(1), address(2), address(3)];
        let began = Instant::now();
        let mut silence = LeaderSilence::new(began);
        let later = began + REPORT_AFTER;
        silence.answered(&all[0], &reply_naming(0), later);
        silence.failed(&all[1], "nothing listens there".into());
        let diagnosis = silence.check(false, &all, later).expect("it is time");
        let Unheard::NoLeader { silent } = diagnosis else { panic!("{diagnosis:?}") };
        let silent: Vec<String> = silent.iter().map(ToString::to_string).collect();
        assert_eq!(silent, ["10.0.0.1:2: nothing listens there", "10.0.0.1:3: no answer"]);
    }

    #[test]
    fn it_is_reported_when_no_node_answers() {
        let all = [address(1)];
        let began = Instant::now();
        let mut silence = LeaderSilence::new(began);
        silence.answered(&all[0], &reply_naming(1), began);
        let much_later = began + 2 * ANSWERED_WITHIN;
        let diagnosis = silence.check(false, &all, much_later);
        assert!(
            matches!(&diagnosis, Some(Unheard::Nobody { silent }) if silent.len() == 1),
            "{diagnosis:?}"
        );
    }
}
