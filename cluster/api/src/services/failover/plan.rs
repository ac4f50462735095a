//! Pure functions that choose the voters after a machine has left.

use std::collections::BTreeSet;

use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::wire::peer::v1::ReadinessReply;

/// The members that may vote, as one of them sees them.
#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    /// The node id of the member that has made the survey.
    pub own: u64,
    pub machines: Vec<Candidate>,
    /// The Raft ids of the voters. There are two sets during a membership change.
    pub voter_sets: Vec<BTreeSet<u64>>,
}

/// A member that votes or could vote.
#[derive(Clone, Debug, Default)]
pub(super) struct Candidate {
    pub raft_id: u64,
    /// Its node id.
    pub node: u64,
    pub name: String,
    pub is_voter: bool,
    pub is_personal: bool,
    /// It is the founder, or has replaced it.
    pub is_hosts: bool,
    /// It has no authority of its own yet.
    pub needs_founder: bool,
    /// It has quit, or the host has ended the party.
    pub is_off_duty: bool,
    pub ends_party: bool,
    /// It has a music folder of the library.
    pub has_music: bool,
    /// Its own report, or `None` if it does not answer.
    pub report: Option<ReadinessReply>,
}

impl Candidate {
    /// Whether it answers and can write its log.
    pub fn is_working(&self) -> bool {
        self.report.is_some_and(|report| !report.is_stalled)
    }

    /// Whether it is working, has applied the log up to `applied_min`, and has all essential songs.
    pub fn is_ready(&self, applied_min: u64) -> bool {
        self.is_working()
            && self
                .report
                .is_some_and(|report| report.applied >= applied_min && report.songs_missing == 0)
    }

    /// What it has to do before it is ready, as in "waits for …".
    pub fn next_step(&self) -> Phrased {
        let machine = &self.name;
        let Some(report) = self.report else {
            return phrase!(come_back, "{machine} to come back", machine);
        };
        match report.songs_missing {
            _ if report.is_stalled => {
                phrase!(working_disk, "{machine} to get a working disk", machine)
            }
            0 => phrase!(catch_up, "{machine} to catch up", machine),
            1 => phrase!(copy_songs, "{machine} to copy 1 song", machine, count = 1),
            count => phrase!(copy_songs, "{machine} to copy {count} songs", machine, count),
        }
    }

    /// Whether it is a voter that never loses its vote: the host's, or a jamd service.
    fn keeps_vote(&self) -> bool {
        self.is_voter && (!self.is_personal || self.is_hosts)
    }
}

/// The reason why the voters stay as they are.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Kept {
    pub because: String,
    /// Whether the reason is only that running machines are still catching up.
    pub is_waiting: bool,
}

/// Whether a voter has left, or the number of voters is even.
pub(super) fn is_due(machines: &[Candidate]) -> bool {
    let voters = || machines.iter().filter(|machine| machine.is_voter);
    voters().count().is_multiple_of(2)
        || voters().any(|voter| voter.is_off_duty && !voter.keeps_vote())
}

/// The Raft ids of the machines whose reports can affect [`choose`]. To wait for another one, such
/// as one that is asleep, would waste the time in which the old voters still have a quorum.
pub(super) fn relevant(machines: &[Candidate]) -> BTreeSet<u64> {
    // This is the choice if every machine were ready. If there is none even then, all eligible
    // machines are asked.
    let at_best = choose_among(machines, |_| true).unwrap_or_default();
    if let [alone] = at_best.as_slice()
        && alone.keeps_vote()
    {
        return BTreeSet::from([alone.raft_id]);
    }

    let eligible = machines.iter().filter(|machine| machine.keeps_vote() || !machine.is_off_duty);
    eligible.map(|machine| machine.raft_id).collect()
}

/// The next voters: an odd number, of which a majority and every new one is ready.
pub(super) fn choose(machines: &[Candidate], applied_min: u64) -> Result<Vec<&Candidate>, Kept> {
    let because = match choose_among(machines, |machine| machine.is_ready(applied_min)) {
        Ok(chosen) => return Ok(chosen),
        Err(because) => because,
    };

    // Waiting helps only if there would be a choice once all working machines have caught up.
    let Ok(later) = choose_among(machines, Candidate::is_working) else {
        return Err(Kept { because, is_waiting: false });
    };
    let catching_up =
        later.iter().filter(|machine| machine.is_working() && !machine.is_ready(applied_min));
    let steps: Vec<String> = catching_up.map(|machine| machine.next_step().english).collect();
    Err(Kept { because: format!("the party waits for {}", steps.join(" and ")), is_waiting: true })
}

/// Chooses the voters, given which machines count as ready. The error says why there is no choice.
fn choose_among(
    machines: &[Candidate],
    is_ready: impl Fn(&Candidate) -> bool,
) -> Result<Vec<&Candidate>, String> {
    let (mut chosen, mut others): (Vec<_>, Vec<_>) =
        machines.iter().partition(|machine| machine.keeps_vote());

    // The remaining votes go to ready machines: first to the host's, then to current voters, and
    // among equals to services.
    others.retain(|machine| !machine.is_off_duty && is_ready(machine));
    others.sort_by_key(|machine| (!machine.is_hosts, !machine.is_voter, machine.is_personal));
    let voters = machines.iter().filter(|machine| machine.is_voter).count();
    let odd_voters = if voters.is_multiple_of(2) { voters + 1 } else { voters };
    others.truncate(odd_voters - chosen.len());

    if (chosen.len() + others.len()).is_multiple_of(2) {
        let left_out = others.pop();
        if left_out.is_none()
            && let Some(service) = chosen.iter().find(|machine| !machine.is_hosts)
        {
            return Err(format!(
                "the number of voters would be even, and {} is a jamd service, which keeps its vote",
                service.name
            ));
        }
    }
    chosen.append(&mut others);

    if chosen.is_empty() {
        return Err("no other machine is ready to take over".to_owned());
    }

    let absent = chosen.iter().filter(|machine| !is_ready(machine));
    let absent: Vec<&str> = absent.map(|machine| machine.name.as_str()).collect();
    if 2 * absent.len() > chosen.len() {
        return Err(format!("{} would have to be running to take over", absent.join(" or ")));
    }
    Ok(chosen)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Builds machines from one word for each node id, starting at 1. Its letters mean `v`oter or
    /// `l`earner, `s`ervice, `q`uit, `d`own, `c`opying and `h`ost's. A `-` is a removed node.
    pub fn machines(words: &str) -> Vec<Candidate> {
        let machine = |(node, word): (u64, &str)| Candidate {
            raft_id: node,
            node,
            name: format!("m{node}"),
            is_hosts: node == 1 || word.contains('h'),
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
            ("- v v", &[2]),
            ("- vq l", &[3]),
            ("- v v l", &[2, 3, 4]),
            ("- vq l lh", &[4]),
            ("- vq vq vh", &[4]),
        ] {
            let machines = machines(words);
            assert!(is_due(&machines), "{words}");
            let chosen = choose(&machines, 0).expect(words);
            assert_eq!(Vec::from_iter(chosen.iter().map(|voter| voter.node)), voters, "{words}");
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
    fn the_voters_stay_if_no_valid_set_is_ready() {
        for (words, because, is_waiting) in [
            ("vd v vq", "m1 would have to be running", false),
            ("vc v vq", "m1 to copy 1 song", true),
            ("v vs vq", "m2 is a jamd service", false),
            ("v vs vq lc", "m4 to copy 1 song", true),
            ("- vq vq vq", "no other machine is ready", false),
            ("- vs vs", "m2 is a jamd service", false),
        ] {
            let kept = choose(&machines(words), 0).expect_err(words);
            assert!(kept.because.contains(because), "{words}: {kept:?}");
            assert_eq!(kept.is_waiting, is_waiting, "{words}");
        }
        assert!(choose(&machines("v v vq"), 1).is_err(), "the founder lacks a log entry");
    }
}
