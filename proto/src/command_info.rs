//! The properties of each command, in one table. A new command does not compile without its row.

use crate::wire::v1::{self as wire, command::Kind};

/// What nodes, clients and tools need to know about a command without applying it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandInfo {
    /// Its name in logs and reports.
    pub name: &'static str,
    /// Its name as the subject of a sentence: "… has no known outcome".
    pub phrase: &'static str,
    /// How its work grows, for rate limits.
    pub cost: Cost,
    /// Whether it can change the sound, so that listeners need lead time.
    pub is_audible: bool,
}

/// How the work of a command grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    /// It counts as one command.
    Fixed,
    /// It visits every entry of the queue.
    PerEntry,
}

impl CommandInfo {
    /// Looks up the properties of a command.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn of(kind: &Kind) -> Self {
        use Cost::{Fixed, PerEntry};

        let (name, phrase, cost, is_audible) = match kind {
            Kind::Create(_) => ("create", "creating the room", Fixed, true),
            Kind::Enqueue(_) => ("enqueue", "queueing the song", Fixed, true),
            Kind::Remove(_) => ("remove", "removing the entry", Fixed, true),
            Kind::Move(_) => ("move", "moving the entry", Fixed, true),
            Kind::Clear(_) => ("clear", "clearing the queue", Fixed, true),
            Kind::Play(_) => ("play", "play", Fixed, true),
            Kind::Pause(_) => ("pause", "pause", Fixed, true),
            Kind::Seek(_) => ("seek", "seek", Fixed, true),
            Kind::Skip(_) => ("skip", "skip", Fixed, true),
            Kind::Back(_) => ("back", "back", Fixed, true),
            Kind::Rename(_) => ("rename", "renaming the room", Fixed, false),
            Kind::Jump(_) => ("jump", "playing the entry", Fixed, true),
            Kind::Shuffle(_) => ("shuffle", "shuffling the queue", PerEntry, true),
            Kind::Repeat(_) => ("repeat", "setting the repeat mode", PerEntry, true),
            Kind::Vote(_) => ("vote", "the vote", Fixed, true),
            Kind::Note(_) => ("note", "writing the note", Fixed, false),
            Kind::Configure(_) => ("configure", "changing the setting", Fixed, true),
            Kind::Member(_) => ("change member", "changing the member", Fixed, false),
            Kind::Close(_) => ("close", "closing the room", Fixed, true),
        };

        Self { name, phrase, cost, is_audible }
    }

    /// The properties of the command in a message, or `None` if the message has no command.
    pub fn of_message(command: Option<&wire::Command>) -> Option<Self> {
        command?.kind.as_ref().map(Self::of)
    }
}
