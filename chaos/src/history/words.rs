//! Describes commands and memberships for the readers of a report.

use std::collections::BTreeMap;

use jam_proto::command::clock_text;
use jam_proto::command_info::CommandInfo;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::command::Kind;

use super::Hex;

/// Describes a command in a few words.
pub(super) fn command_text(kind: &Kind) -> String {
    let seen = |entry: u64| match entry {
        0 => "nothing was current".to_owned(),
        entry => format!("entry {entry} was heard"),
    };
    let name = command_name(kind);

    match kind {
        Kind::Create(_) | Kind::Clear(_) | Kind::Rename(_) | Kind::Shuffle(_) | Kind::Close(_) => {
            name.to_owned()
        }
        Kind::Vote(vote) => format!("{name} entry {}", vote.entry),
        Kind::Note(note) => format!("{name} entry {}", note.entry),
        Kind::Configure(setting) => format!("{name} {} to {}", setting.name, setting.value),
        Kind::Member(member) => format!("{name}: {}", member.change),
        Kind::Enqueue(enqueue) => {
            let position = if enqueue.next { "next" } else { "at the end" };
            format!("{name} song {} {position}", Hex(enqueue.track.clone()).short())
        }
        Kind::Remove(remove) => format!("{name} entry {}", remove.entry),
        Kind::Move(moved) if moved.before == 0 => {
            format!("{name} entry {} to the end", moved.entry)
        }
        Kind::Move(moved) => format!("{name} entry {} before entry {}", moved.entry, moved.before),
        Kind::Play(play) => format!("{name} ({})", seen(play.entry)),
        Kind::Pause(pause) => format!("{name} ({})", seen(pause.entry)),
        Kind::Back(back) => format!("{name} ({})", seen(back.entry)),
        Kind::Seek(seek) => {
            format!("{name} to {} of entry {}", clock_text(Flicks(seek.position)), seek.entry)
        }
        Kind::Skip(skip) => format!("{name} entry {}", skip.entry),
        Kind::Jump(jump) => format!("{name} entry {}", jump.entry),
        Kind::Repeat(set) => {
            format!("{name} {}", set.repeat().as_str_name().replace("REPEAT_", "").to_lowercase())
        }
    }
}

/// The name of a command.
pub(crate) fn command_name(kind: &Kind) -> &'static str {
    CommandInfo::of(kind).name
}

/// The voters of a membership entry in the log.
pub(crate) struct Voting {
    /// Maps each node id to the Raft id of its voter.
    pub node_ids: BTreeMap<u64, u64>,
    /// The number of voter sets. There are two during a membership change.
    pub sets: usize,
}

impl Voting {
    /// Parses openraft's text form of a membership: `{voters:[{1:PeerNode { …, node_id: 1, … },…}],
    /// learners:[…]}`.
    pub fn read(text: &str) -> Option<Self> {
        let (voters, _) = text.strip_prefix("{voters:[")?.split_once("], learners:[")?;
        let is_not_digit = |letter: char| !letter.is_ascii_digit();

        // Each voter's Raft id precedes this marker, and its node id precedes the incarnation.
        // The node id's field has another name in the records of release 38bf09b4c.
        let node_ids = voters.match_indices(":PeerNode {").map(|(at, _)| {
            let (before, after) = voters.split_at(at);
            let raft_id: u64 = before.rsplit(is_not_digit).next()?.parse().ok()?;
            let (fields, _) = after.split_once(", incarnation")?;
            let node_id: u64 = fields.rsplit(is_not_digit).next()?.parse().ok()?;
            Some((node_id, raft_id))
        });

        Some(Self {
            node_ids: node_ids.collect::<Option<_>>()?,
            sets: voters.matches("},{").count() + 1,
        })
    }
}

/// Describes a membership in a few words.
pub(super) fn members_text(text: &str) -> String {
    let Some(Voting { node_ids, sets }) = Voting::read(text) else {
        return "members that can't be read".to_owned();
    };

    let voters = node_ids.iter().map(|(node_id, node)| {
        if node_id == node {
            format!("node {node}")
        } else {
            format!("node {node} for node id {node_id}")
        }
    });
    let voters = voters.collect::<Vec<_>>().join(", ");
    let changing = if sets > 1 { ", while the members change" } else { "" };
    format!("the voters are {voters}{changing}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::wire::v1::{MoveEntry, Seek, Skip};

    #[test]
    fn commands_are_described_in_words() {
        let describe = |kind| command_text(&kind);
        assert_eq!(describe(Kind::Skip(Skip { entry: 7 })), "skip entry 7");
        assert_eq!(
            describe(Kind::Move(MoveEntry { entry: 7, before: 0 })),
            "move entry 7 to the end"
        );
        let position = Flicks::from_secs(90).0;
        assert_eq!(
            describe(Kind::Seek(Seek { entry: 2, position })),
            "seek to 1:30.000 of entry 2"
        );
    }

    #[test]
    fn voters_are_named_with_their_node_ids() {
        let node = |id: u64, node_id: u64| {
            format!("{id}:PeerNode {{ addresses: x, place: {node_id}, incarnation: y }}")
        };
        let text = format!("{{voters:[{{{},{}}}], learners:[]}}", node(1, 1), node(101, 2));
        assert_eq!(members_text(&text), "the voters are node 1, node 101 for node id 2");
        assert_eq!(members_text("nonsense"), "members that can't be read");
    }
}
