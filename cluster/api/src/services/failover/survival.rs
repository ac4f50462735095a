//! Whether the party would survive the loss of a machine. The terminal and the page show these
//! sentences. Pure.

use jam_proto::wire::v1::{MachineStatus, ShowFailoverReply};

use super::plan::{Candidate, Survey};

pub(super) fn describe(survey: &Survey) -> ShowFailoverReply {
    let status = |it: &Candidate| {
        let waits_for = waits_for(survey, it.node);
        MachineStatus {
            node: it.node,
            name: it.name.clone(),
            is_voter: it.is_voter,
            is_running: it.report.is_some(),
            is_away: it.report.is_none()
                && it.is_personal
                && (it.is_off_duty || it.ends_party || !it.is_voter),
            is_personal: it.is_personal,
            survives_loss: waits_for.is_none(),
            waits_for: waits_for.unwrap_or_default(),
        }
    };
    let machines: Vec<MachineStatus> = survey.machines.iter().map(status).collect();
    let (has_quorum, own) = (has_majority(survey, None), waits_for(survey, survey.own));
    let (summary, overview) = if has_quorum {
        let has_music = survey.machines.iter().any(|it| it.node == survey.own && it.has_music);
        (sentence("this machine", own.as_deref(), has_music), overview(survey, &machines))
    } else {
        (without_quorum(survey), vec![without_quorum(survey)])
    };
    let (answered_by, survives) = (survey.own, own.is_none());
    ShowFailoverReply { machines, answered_by, has_quorum, survives, summary, overview }
}

fn has_majority(survey: &Survey, without: Option<u64>) -> bool {
    let working = || survey.machines.iter().filter(|it| it.works() && Some(it.node) != without);
    let mut sets = survey.voter_sets.iter();
    !survey.voter_sets.is_empty()
        && sets.all(|set| 2 * working().filter(|it| set.contains(&it.raft_id)).count() > set.len())
}

/// What is missing before the others could do without the node `lost`.
fn waits_for(survey: &Survey, lost: u64) -> Option<String> {
    let others = || survey.machines.iter().filter(|it| it.node != lost);
    if has_majority(survey, Some(lost)) {
        let voters = || others().filter(|it| it.is_voter && it.works());
        let votes = survey.machines.iter().any(|it| it.node == lost && it.is_voter);
        return (votes && !voters().any(|it| it.is_ready(0))).then(|| steps(voters(), " or "));
    }
    if others().any(|it| it.is_voter && !it.works()) {
        return Some(steps(others().filter(|it| it.is_voter && !it.works()), " and "));
    }
    let present = || others().filter(|it| it.report.is_some() && !it.is_off_duty);
    Some(match present().count() {
        0 => "two more machines".to_owned(),
        1 => "one more machine".to_owned(),
        _ if present().all(|it| it.is_ready(0)) => {
            "the other machines to get their votes".to_owned()
        }
        _ => steps(present().filter(|it| !it.is_ready(0)), " and "),
    })
}

fn steps<'a>(machines: impl Iterator<Item = &'a Candidate>, separator: &str) -> String {
    machines.map(Candidate::next_step).collect::<Vec<_>>().join(separator)
}

fn sentence(whom: &str, waits_for: Option<&str>, has_music: bool) -> String {
    match waits_for {
        Some(what) => {
            format!("The party would not survive the loss of {whom}: it waits for {what}.")
        }
        None if has_music => format!(
            "The party would survive the loss of {whom}, with the queue and the songs that are copied by then."
        ),
        None => format!("The party would survive the loss of {whom}."),
    }
}

fn overview(survey: &Survey, machines: &[MachineStatus]) -> Vec<String> {
    let needed: Vec<_> = machines.iter().filter(|it| !it.survives_loss).collect();
    if needed.is_empty() {
        return vec![sentence(
            "any one machine",
            None,
            survey.machines.iter().any(|it| it.has_music),
        )];
    }
    let describe = |alike: &[&MachineStatus]| {
        let names: Vec<&str> = alike.iter().map(|it| it.name.as_str()).collect();
        sentence(&names.join(" or "), Some(&alike[0].waits_for), false)
    };
    needed.chunk_by(|a, b| a.waits_for == b.waits_for).map(describe).collect()
}

fn without_quorum(survey: &Survey) -> String {
    let missing = || survey.machines.iter().filter(|it| it.is_voter && !it.works());
    match missing().find(|it| it.ends_party) {
        Some(founder) => format!("The party was ended, and waits for {}.", founder.next_step()),
        None if missing().count() == 0 => {
            "This machine has not heard from the others yet.".to_owned()
        }
        None => {
            format!("Too few voters are running: the party waits for {}.", steps(missing(), " or "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::plan::tests::machines;
    use super::*;

    #[test]
    fn the_summary_says_what_the_first_machine_waits_for() {
        for (words, ending) in [
            ("v", "two more machines."),
            ("v l lqd", "one more machine."),
            ("v l lc", "m3 to copy 1 song."),
            ("v l l", "to get their votes."),
            ("v v vd", "m3 to come back."),
            ("v vc vc", "m2 to copy 1 song or m3 to copy 1 song."),
            ("v vd vd", "running: the party waits for m2 to come back or m3 to come back."),
            ("v v vc", "would survive the loss of this machine."),
            ("l v", "would survive the loss of this machine."),
        ] {
            let machines = machines(words);
            let voters = machines.iter().filter(|it| it.is_voter).map(|it| it.raft_id).collect();
            let reply = describe(&Survey { own: 1, machines, voter_sets: vec![voters] });
            assert!(reply.summary.ends_with(ending), "{words}: {}", reply.summary);
            assert_eq!(reply.survives, ending.starts_with("would survive"), "{words}");
        }
    }

    #[test]
    fn both_sets_count_during_a_change() {
        let voter_sets = vec![[1].into(), [1, 2, 3].into()];
        assert!(!describe(&Survey { own: 1, machines: machines("v v v"), voter_sets }).survives);
    }
}
