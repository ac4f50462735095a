//! A role, a setting, a kick or a room's end counts at every node from the moment that it is
//! acknowledged. A person's vote counts once, and a leader that does not know who listens lets no
//! vote skip a song.
//!
//! This judge has a small table of rights of its own, and shares no code with the nodes' table.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::command::Kind as Sent;
use jam_proto::wire::v1::event::Kind as Happened;

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::{Attempt, History, What};

/// The refusals that are about rights. Each other outcome means that the sender had the right.
const DENIALS: [&str; 3] = ["not_allowed", "not_member", "room_closed"];

/// Judges a history; `replay` is of the same one.
pub fn judge(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut found = Findings::default();
    let mut rooms = BTreeMap::<&str, Model<'_>>::new();
    for (place, record) in history.records.iter().enumerate() {
        let What::Tried(attempt) = &record.what else { continue };
        found.judged();
        let words: Vec<&str> = attempt.what.split(' ').collect();
        let room = rooms.entry(&attempt.room).or_default();
        let expected = room.denial(&attempt.who, &words);
        if expected != DENIALS.into_iter().find(|code| *code == attempt.outcome) {
            found.broken(
                format!("{attempt}; the rules say: {}", expected.unwrap_or("allowed")),
                [place],
            );
        }
        if attempt.outcome == "ok" {
            room.change(&words);
        }
    }
    rooms.keys().for_each(|room| judge_votes(replay, room, &mut found));
    found.verdict("nobody tried anything")
}

/// Whether there is something to judge.
pub fn is_told(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Tried(_)))
}

fn judge_votes(replay: &Replay<'_>, room: &str, found: &mut Findings) {
    let mut voters = BTreeMap::<u64, BTreeSet<&str>>::new();
    for (event, step) in replay.room(room).iter().flat_map(|room| room.events.values()) {
        let Some(Happened::Voted(voted)) = &event.kind else { continue };
        let (step, voters) = (&replay.steps()[*step], voters.entry(voted.entry).or_default());
        voters.insert(&event.by);
        if voted.votes as usize > voters.len() {
            found.broken(
                format!("{} people gave {} votes", voters.len(), voted.votes),
                [step.record],
            );
        }
        let sent = step.command().and_then(|sent| sent.command.as_ref()?.kind.as_ref());
        if matches!(sent, Some(Sent::Vote(vote)) if vote.present == 0)
            && voted.votes >= voted.needed
        {
            found.broken(
                "votes skipped a song before the leader knew who listens".to_owned(),
                [step.record],
            );
        }
    }
}

/// A room, by what was acknowledged.
#[derive(Default)]
struct Model<'a> {
    /// The last role that each person was given, or `kick` or `ban`.
    roles: BTreeMap<&'a str, &'a str>,
    settings: BTreeMap<&'a str, &'a str>,
    is_closed: bool,
}

impl<'a> Model<'a> {
    fn denial(&self, who: &str, words: &[&str]) -> Option<&'static str> {
        let role = |person: &str| self.roles.get(person).copied().unwrap_or("listener");
        let is = |name: &str, value| self.settings.get(name) == Some(&value);
        let is_allowed = match (role(who), words) {
            _ if self.is_closed => return Some("room_closed"),
            _ if who == Attempt::OWNER => true,
            ("kick" | "ban", _) => return Some("not_member"),
            (_, ["look"]) | ("guest" | "dj", ["vote"]) => true,
            (_, ["vote"]) => !is("listeners-vote", "off"),
            (_, ["member", whom, "kick"]) if *whom == who => true,
            ("dj", ["member", whom, "kick"]) => role(whom) != "dj",
            (_, ["member" | "set" | "close" | "rename", ..]) => false,
            ("dj", _) => true,
            ("guest", ["add"]) => !is("guests-add", "off"),
            ("guest", ["add-next"]) => !is("guests-add", "off") && is("guests-add-next", "on"),
            ("guest", [verb]) => is(&format!("guests-{verb}"), "on"),
            _ => false,
        };
        (!is_allowed).then_some("not_allowed")
    }

    fn change(&mut self, words: &[&'a str]) {
        match *words {
            ["member", _, "unban"] => {}
            ["member", whom, change] => drop(self.roles.insert(whom, change)),
            ["set", name, value] => drop(self.settings.insert(name, value)),
            ["close"] => self.is_closed = true,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Record;

    fn judged<const N: usize>(attempts: [[&str; 3]; N]) -> Verdict {
        let records = attempts.map(|words| {
            let [who, what, outcome] = words.map(str::to_owned);
            Record {
                at_ns: 0,
                what: What::Tried(Box::new(Attempt { room: "R".into(), who, what, outcome })),
            }
        });
        judge(&History { records: records.into() }, &Replay::default())
    }

    #[test]
    fn what_was_acknowledged_counts() {
        let (kick, promote) =
            (["owner", "member Ida kick", "ok"], ["owner", "member Ida dj", "ok"]);
        judged([promote, ["Ida", "skip", "not_current"], kick, ["Ida", "look", "not_member"]])
            .assert_held();
        judged([kick, ["Ida", "look", "ok"]]).assert_broken("not_member");
        judged([promote, ["Ida", "skip", "not_allowed"]]).assert_broken("say: allowed");
        judged([["Ida", "skip", "ok"]]).assert_broken("not_allowed");
        judged([["owner", "close", "room_closed"]]).assert_broken("say: allowed");
        judged([]).assert_open("nobody tried");
    }
}
