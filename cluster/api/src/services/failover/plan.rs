//! Chooses the voters after a machine has left. Pure.

use std::collections::BTreeSet;

use jam_proto::wire::peer::v1::ReadinessReply;

use crate::config::node_file::FOUNDER;

/// The members that may vote, as one of them sees them.
#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    /// The node id of that one.
    pub own: u64,
    pub machines: Vec<Candidate>,
    /// Raft ids. There are two sets during a change.
    pub voter_sets: Vec<BTreeSet<u64>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Candidate {
    pub raft_id: u64,
    pub node: u64,
    pub name: String,
    pub is_voter: bool,
    pub is_personal: bool,
    /// It has quit, or the founder has ended the party.
    pub is_off_duty: bool,
    pub ends_party: bool,
    pub has_music: bool,
    /// `None`: it does not answer.
    pub report: Option<ReadinessReply>,
}

impl Candidate {
    /// It answers, and can write its log.
    pub fn works(&self) -> bool {
        self.report.is_some_and(|it| !it.is_stalled)
    }

    pub fn is_ready(&self, applied_min: u64) -> bool {
        self.works()
            && self.report.is_some_and(|it| it.applied >= applied_min && it.songs_missing == 0)
    }

    /// What it has to do before it is ready, as in "waits for …".
    pub fn next_step(&self) -> String {
        let step = match self.report {
            None => "to come back".to_owned(),
            Some(it) if it.is_stalled => "to get a working disk".to_owned(),
            Some(it) if it.songs_missing == 0 => "to catch up".to_owned(),
            Some(it) if it.songs_missing == 1 => "to copy 1 song".to_owned(),
            Some(it) => format!("to copy {} songs", it.songs_missing),
        };
        format!("{} {step}", self.name)
    }

    fn keeps_vote(&self) -> bool {
        self.is_voter && (!self.is_personal || self.node == FOUNDER)
    }
}

/// Why the voters stay.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Kept {
    pub because: String,
    /// Running machines are catching up.
    pub is_waiting: bool,
}

/// Whether a voter has left, or the number of voters is even.
pub(super) fn is_due(machines: &[Candidate]) -> bool {
    let voters = || machines.iter().filter(|it| it.is_voter);
    voters().count().is_multiple_of(2) || voters().any(|it| it.is_off_duty && !it.keeps_vote())
}

/// The Raft ids of the machines whose reports can affect [`choose`]. To wait for another one, such
/// as one that is asleep, would waste the time in which the old voters still have a quorum.
pub(super) fn relevant(machines: &[Candidate]) -> BTreeSet<u64> {
    let at_best = choose_among(machines, |_| true).unwrap_or_default();
    if let [alone] = at_best.as_slice() {
        return BTreeSet::from([alone.raft_id]);
    }
    let eligible = machines.iter().filter(|it| it.keeps_vote() || !it.is_off_duty);
    eligible.map(|it| it.raft_id).collect()
}

/// The next voters: an odd number, of which a majority and every new one is ready.
pub(super) fn choose(machines: &[Candidate], applied_min: u64) -> Result<Vec<&Candidate>, Kept> {
    choose_among(machines, |it| it.is_ready(applied_min)).map_err(|because| {
        let Ok(later) = choose_among(machines, Candidate::works) else {
            return Kept { because, is_waiting: false };
        };
        let steps = later.iter().filter(|it| it.works() && !it.is_ready(applied_min));
        let steps: Vec<String> = steps.map(|it| it.next_step()).collect();
        Kept { because: format!("the party waits for {}", steps.join(" and ")), is_waiting: true }
    })
}

fn choose_among(
    machines: &[Candidate],
    is_ready: impl Fn(&Candidate) -> bool,
) -> Result<Vec<&Candidate>, String> {
    let (mut chosen, mut others): (Vec<_>, Vec<_>) =
        machines.iter().partition(|it| it.keeps_vote());
    others.retain(|it| !it.is_off_duty && is_ready(it));
    others.sort_by_key(|it| (!it.is_voter, it.is_personal));
    let voters = machines.iter().filter(|it| it.is_voter).count();
    others.truncate((voters | 1) - chosen.len());
    if (chosen.len() + others.len()).is_multiple_of(2)
        && others.pop().is_none()
        && let Some(service) = chosen.iter().find(|it| it.node != FOUNDER)
    {
        return Err(format!(
            "the number of voters would be even, and {} is a jamd service, which keeps its vote",
            service.name
        ));
    }
    chosen.append(&mut others);
    if chosen.len() < 3 && chosen.iter().all(|it| it.node != FOUNDER) {
        return Err("only the founder may vote alone, and it was removed".to_owned());
    }
    let absent = chosen.iter().filter(|it| !is_ready(it));
    let absent: Vec<&str> = absent.map(|it| it.name.as_str()).collect();
    if 2 * absent.len() > chosen.len() {
        return Err(format!("{} would have to be running to take over", absent.join(" or ")));
    }
    Ok(chosen)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A word for each node id from 1 on: `v`oter or `l`earner, `s`ervice, `q`uit, `d`own,
    /// `c`opying; `-` was removed.
    pub fn machines(words: &str) -> Vec<Candidate> {
        let machine = |(node, word): (u64, &str)| Candidate {
            raft_id: node,
            node,
            name: format!("m{node}"),
            is_voter: word.contains('v'),
            is_personal: !word.contains('s'),
            is_off_duty: word.contains('q'),
            report: (!word.contains('d')).then(|| ReadinessReply {
                songs_missing: word.contains('c').into(),
                ..Default::default()
            }),
            ..Default::default()
        };
        (1..).zip(words.split(' ')).filter(|(_, word)| *word != "-").map(machine).collect()
    }

    #[test]
    fn votes_go_to_an_odd_number_of_ready_machines() {
        for (words, voters) in [
            ("v v vq", &[1][..]),
            ("v vq vq", &[1]),
            ("v vd vq", &[1]),
            ("vs v", &[1]),
            ("v v vq lc", &[1]),
            ("v v vq l", &[1, 2, 4]),
            ("vd v vq l", &[1, 2, 4]),
            ("v vs - l", &[1, 2, 4]),
            ("v v v vs vq", &[1, 4, 2]),
        ] {
            let machines = machines(words);
            assert!(is_due(&machines), "{words}");
            let chosen = choose(&machines, 0).expect(words);
            assert_eq!(Vec::from_iter(chosen.iter().map(|it| it.node)), voters, "{words}");
        }
        assert!(!is_due(&machines("v v vd lq")), "a crash moves no vote");
    }

    #[test]
    fn only_the_machines_that_may_vote_next_are_asked() {
        for (words, asked) in [
            ("v v vq", &[1][..]),
            ("v vd vq lq", &[1]),
            ("v v vq l", &[1, 2, 4]),
            ("v vs vq", &[1, 2]),
            ("- v v vq", &[2, 3]),
        ] {
            assert_eq!(Vec::from_iter(relevant(&machines(words))), asked, "{words}");
        }
    }

    #[test]
    fn otherwise_the_voters_stay() {
        for (words, because, is_waiting) in [
            ("vd v vq", "m1 would have to be running", false),
            ("vc v vq", "m1 to copy 1 song", true),
            ("v vs vq", "m2 is a jamd service", false),
            ("v vs vq lc", "m4 to copy 1 song", true),
            ("- v v", "only the founder", false),
            ("- vq vq vq", "only the founder", false),
        ] {
            let kept = choose(&machines(words), 0).expect_err(words);
            assert!(kept.because.contains(because), "{words}: {kept:?}");
            assert_eq!(kept.is_waiting, is_waiting, "{words}");
        }
        assert!(choose(&machines("v v vq"), 1).is_err(), "the founder lacks a log entry");
    }
}
