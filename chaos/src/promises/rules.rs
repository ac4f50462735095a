//! Checks that a role, a setting, a kick or the closing of a room is in force at every node as soon
//! as it is acknowledged. A person's vote counts once, and votes cannot skip a song while the
//! leader does not know who is listening.
//!
//! This checker has its own small table of permissions, and shares no code with the nodes' table.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::command::Kind as CommandKind;
use jam_proto::wire::v1::event::Kind as EventKind;

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::{Attempt, History, What};

/// The error codes that deny permission. Any other outcome means that the sender was permitted.
const DENIALS: [&str; 3] = ["not_allowed", "not_member", "room_closed"];

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    let mut rooms = BTreeMap::<&str, Model<'_>>::new();

    for (position, record) in history.records.iter().enumerate() {
        let What::Tried(attempt) = &record.what else { continue };
        findings.count_check();

        let words: Vec<&str> = attempt.what.split(' ').collect();
        let room = rooms.entry(&attempt.room).or_default();
        let expected = room.denial(&attempt.who, &words);
        if expected != DENIALS.into_iter().find(|code| *code == attempt.outcome) {
            findings.violated(
                format!("{attempt}; the rules say: {}", expected.unwrap_or("allowed")),
                [position],
            );
        }

        if attempt.outcome == "ok" {
            room.change(&words);
        }
    }

    for room in rooms.keys() {
        check_votes(replay, room, &mut findings);
    }
    findings.verdict("nobody tried anything")
}

/// Whether the history contains an attempt to check.
pub fn is_recorded(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Tried(_)))
}

/// Checks that no entry has more votes than voters, and that votes skip no song while the leader
/// does not know who listens.
fn check_votes(replay: &Replay<'_>, room: &str, findings: &mut Findings) {
    let mut voters = BTreeMap::<u64, BTreeSet<&str>>::new();
    for (event, step) in replay.room(room).iter().flat_map(|room| room.events.values()) {
        let Some(EventKind::Voted(voted)) = &event.kind else { continue };
        let step = &replay.steps()[*step];

        let voters = voters.entry(voted.entry).or_default();
        voters.insert(&event.by);
        if voted.votes as usize > voters.len() {
            findings.violated(
                format!("{} people gave {} votes", voters.len(), voted.votes),
                [step.record],
            );
        }

        let sent = step.command().and_then(|sent| sent.command.as_ref()?.kind.as_ref());
        if matches!(sent, Some(CommandKind::Vote(vote)) if vote.present == 0)
            && voted.votes >= voted.needed
        {
            findings.violated(
                "votes skipped a song before the leader knew who listens".to_owned(),
                [step.record],
            );
        }
    }
}

/// The expected rules of a room, according to the acknowledged changes.
#[derive(Default)]
struct Model<'a> {
    /// The last role that each person was given, or `kick` or `ban`.
    roles: BTreeMap<&'a str, &'a str>,
    settings: BTreeMap<&'a str, &'a str>,
    is_closed: bool,
}

impl<'a> Model<'a> {
    /// The error code with which the attempt `words` by `who` must be denied, or `None` if it is
    /// permitted.
    fn denial(&self, who: &str, words: &[&str]) -> Option<&'static str> {
        let role = |person: &str| self.roles.get(person).copied().unwrap_or("listener");
        let is_set_to = |name: &str, value| self.settings.get(name) == Some(&value);

        let is_allowed = match (role(who), words) {
            _ if self.is_closed => return Some("room_closed"),
            _ if who == Attempt::OWNER => true,
            ("kick" | "ban", _) => return Some("not_member"),
            (_, ["look"]) | ("guest" | "dj", ["vote"]) => true,
            (_, ["vote"]) => !is_set_to("listeners-vote", "off"),
            (_, ["member", target, "kick"]) if *target == who => true,
            ("dj", ["member", target, "kick"]) => role(target) != "dj",
            (_, ["member" | "set" | "close" | "rename", ..]) => false,
            ("dj", _) => true,
            ("guest", ["add"]) => !is_set_to("guests-add", "off"),
            ("guest", ["add-next"]) => {
                !is_set_to("guests-add", "off") && is_set_to("guests-add-next", "on")
            }
            ("guest", [verb]) => is_set_to(&format!("guests-{verb}"), "on"),
            _ => false,
        };
        (!is_allowed).then_some("not_allowed")
    }

    fn change(&mut self, words: &[&'a str]) {
        match *words {
            ["member", _, "unban"] => {}
            ["member", target, change] => {
                self.roles.insert(target, change);
            }
            ["set", name, value] => {
                self.settings.insert(name, value);
            }
            ["close"] => self.is_closed = true,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Record;

    fn checked<const N: usize>(attempts: [[&str; 3]; N]) -> Verdict {
        let records = attempts.map(|words| {
            let [who, what, outcome] = words.map(str::to_owned);
            Record {
                at_ns: 0,
                what: What::Tried(Box::new(Attempt { room: "R".into(), who, what, outcome })),
            }
        });
        check(&History { records: records.into() }, &Replay::default())
    }

    #[test]
    fn acknowledged_changes_of_the_rules_are_enforced() {
        let kick = ["owner", "member Ida kick", "ok"];
        let promote = ["owner", "member Ida dj", "ok"];
        checked([promote, ["Ida", "skip", "not_current"], kick, ["Ida", "look", "not_member"]])
            .assert_held();
        checked([kick, ["Ida", "look", "ok"]]).assert_broken("not_member");
        checked([promote, ["Ida", "skip", "not_allowed"]]).assert_broken("say: allowed");
        checked([["Ida", "skip", "ok"]]).assert_broken("not_allowed");
        checked([["owner", "close", "room_closed"]]).assert_broken("say: allowed");
        checked([]).assert_open("nobody tried");
    }
}
