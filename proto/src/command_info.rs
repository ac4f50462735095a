//! The properties of each command, in one table. A new command does not compile without its row.

use crate::level::FeatureLevel;
use crate::rules::Setting;
use crate::wire::v1::{self as wire, command::Kind};

/// What nodes, clients and tools need to know about a command without applying it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandInfo {
    /// Its name in logs and reports.
    pub name: &'static str,
    /// Its name as the subject of a sentence: "… has no known outcome".
    pub phrase: &'static str,
    /// The lowest feature level that can apply it.
    pub level: FeatureLevel,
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
        use FeatureLevel as L;

        let (name, phrase, level, cost, is_audible) = match kind {
            Kind::Create(_) => ("create", "creating the room", L::FIRST, Fixed, true),
            Kind::Enqueue(wire::Enqueue { track: _, next: _, title, album_gain }) => {
                let level = match album_gain {
                    Some(_) => L::MASTERED,
                    None if title.is_empty() => L::FIRST,
                    None => L::NAMED,
                };
                ("enqueue", "queueing the song", level, Fixed, true)
            }
            Kind::Remove(_) => ("remove", "removing the entry", L::FIRST, Fixed, true),
            Kind::Move(_) => ("move", "moving the entry", L::FIRST, Fixed, true),
            Kind::Clear(_) => ("clear", "clearing the queue", L::FIRST, Fixed, true),
            Kind::Play(_) => ("play", "play", L::FIRST, Fixed, true),
            Kind::Pause(_) => ("pause", "pause", L::FIRST, Fixed, true),
            Kind::Seek(_) => ("seek", "seek", L::FIRST, Fixed, true),
            Kind::Skip(_) => ("skip", "skip", L::FIRST, Fixed, true),
            Kind::Back(_) => ("back", "back", L::FIRST, Fixed, true),
            Kind::Rename(_) => ("rename", "renaming the room", L::FIRST, Fixed, false),
            Kind::Jump(_) => ("jump", "playing the entry", L::ORDERED, Fixed, true),
            Kind::Shuffle(_) => ("shuffle", "shuffling the queue", L::ORDERED, PerEntry, true),
            Kind::Repeat(_) => ("repeat", "setting the repeat mode", L::ORDERED, PerEntry, true),
            Kind::Vote(_) => ("vote", "the vote", L::RULES, Fixed, true),
            Kind::Note(_) => ("note", "writing the note", L::RULES, Fixed, false),
            Kind::Configure(setting) => {
                let level = Setting::level_of(&setting.name);
                ("configure", "changing the setting", level, Fixed, true)
            }
            Kind::Member(_) => ("change member", "changing the member", L::RULES, Fixed, false),
            Kind::Close(_) => ("close", "closing the room", L::RULES, Fixed, true),
        };

        Self { name, phrase, level, cost, is_audible }
    }

    /// The properties of the command in a message, or `None` if the message has no command.
    pub fn of_message(command: Option<&wire::Command>) -> Option<Self> {
        command?.kind.as_ref().map(Self::of)
    }
}
