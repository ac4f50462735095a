//! Settings, notes and changes of members.

use super::{Malformed, check_count};
use crate::author::Author;
use crate::ids::check_text;
use crate::limits::NOTE_CHARS_MAX;
use crate::rules::{MemberChange, Setting};
use crate::wire::v1 as wire;

impl Setting {
    pub(crate) fn from_wire(setting: &wire::Setting) -> Result<Self, Malformed> {
        Ok(Self::parse(&setting.name, &setting.value)?)
    }

    pub(crate) fn to_wire(self) -> wire::Setting {
        wire::Setting { name: self.name().to_owned(), value: self.value() }
    }
}

impl Author {
    pub(crate) fn from_ref(person: Option<&wire::PersonRef>) -> Result<Self, Malformed> {
        let person = person.ok_or(Malformed::Missing("the person"))?;
        Ok(Self::from_wire(&person.id, &person.name)?)
    }

    pub(crate) fn to_ref(&self) -> wire::PersonRef {
        wire::PersonRef { id: self.id_to_wire(), name: self.to_string() }
    }
}

impl MemberChange {
    pub(super) fn from_wire(wire: &wire::MemberChange) -> Result<(Author, Self), Malformed> {
        let change =
            Self::parse(&wire.change).ok_or(Malformed::Missing("a role, or kick, ban or unban"))?;
        Ok((Author::from_ref(wire.person.as_ref())?, change))
    }

    pub(super) fn to_wire(self, person: &Author) -> wire::MemberChange {
        wire::MemberChange { person: Some(person.to_ref()), change: self.as_str().to_owned() }
    }
}

/// Validates and returns the text of a note, which may be empty.
pub(super) fn note_text(note: &wire::Note) -> Result<String, Malformed> {
    check_count("the number of characters in a note", note.text.chars().count(), NOTE_CHARS_MAX)?;
    if !note.text.is_empty() {
        check_text("a note", NOTE_CHARS_MAX * char::MAX.len_utf8(), &note.text)?;
    }
    Ok(note.text.clone())
}
