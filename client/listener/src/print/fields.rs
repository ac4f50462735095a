//! The fields of entries and rooms that `--format` can print.

use jam_proto::event::{Entry, Repeat};

use crate::print::template::Field;
use crate::print::text;

/// A field of an entry.
#[derive(Clone, Copy, Debug)]
pub enum EntryField {
    /// The number in the queue.
    Entry,
    /// The artist and the title, as people are shown them.
    Song,
    /// The title alone.
    Title,
    /// The artist alone; may be empty.
    Artist,
    /// The album; may be empty.
    Album,
    /// How long it lasts, as `3:05`.
    Length,
    /// The same in whole seconds.
    Seconds,
    /// Who added it.
    AddedBy,
    /// The hash of its file.
    Track,
}

impl Field for EntryField {
    const ALL: &'static [(&'static str, Self)] = &[
        ("entry", Self::Entry),
        ("song", Self::Song),
        ("title", Self::Title),
        ("artist", Self::Artist),
        ("album", Self::Album),
        ("length", Self::Length),
        ("seconds", Self::Seconds),
        ("added_by", Self::AddedBy),
        ("track", Self::Track),
    ];
}

impl EntryField {
    /// The field's value for an entry. Tags come from files, so they are cleaned for terminals.
    pub fn of(self, entry: &Entry) -> String {
        match self {
            Self::Entry => entry.id.to_string(),
            Self::Song => text::entry_song(entry),
            Self::Title => text::clean(&entry.title),
            Self::Artist => text::clean(&entry.artist),
            Self::Album => text::clean(&entry.album),
            Self::Length => text::clock(entry.length()),
            Self::Seconds => format!("{:.0}", entry.length().as_secs_f64()),
            Self::AddedBy => text::clean(&entry.added_by),
            Self::Track => entry.track.to_string(),
        }
    }
}

/// A field of a room, or of its current song.
#[derive(Clone, Copy, Debug)]
pub enum StatusField {
    /// The room's code.
    Room,
    /// The room's name.
    Name,
    /// `playing` or `paused`.
    State,
    /// The position in the current song, as `1:30`.
    Position,
    /// The repeat mode: `off`, `all` or `one`.
    Repeat,
    /// How many songs are queued, the current one included.
    Songs,
    /// How many people listen.
    Listeners,
    /// A field of the current song. It is empty without one.
    Current(EntryField),
}

impl Field for StatusField {
    const ALL: &'static [(&'static str, Self)] = &[
        ("room", Self::Room),
        ("name", Self::Name),
        ("state", Self::State),
        ("position", Self::Position),
        ("repeat", Self::Repeat),
        ("songs", Self::Songs),
        ("listeners", Self::Listeners),
        ("entry", Self::Current(EntryField::Entry)),
        ("song", Self::Current(EntryField::Song)),
        ("title", Self::Current(EntryField::Title)),
        ("artist", Self::Current(EntryField::Artist)),
        ("album", Self::Current(EntryField::Album)),
        ("length", Self::Current(EntryField::Length)),
        ("seconds", Self::Current(EntryField::Seconds)),
        ("added_by", Self::Current(EntryField::AddedBy)),
        ("track", Self::Current(EntryField::Track)),
    ];
}

/// The name of a repeat mode, as `jam repeat` takes it and as programs get it.
pub fn repeat_name(repeat: Repeat) -> &'static str {
    match repeat {
        Repeat::Off => "off",
        Repeat::All => "all",
        Repeat::One => "one",
    }
}
