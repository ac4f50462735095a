//! What the XML formats have in common.

use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::Event;

use crate::error::ListError;

/// The limit on nested elements. The formats have up to seven levels, and players' extensions a few
/// more.
pub(super) const DEPTH_MAX: usize = 64;

/// Appends the text of an event, if it has any. An unknown entity stays as it is written.
pub(crate) fn append_text(event: &Event, text: &mut String) {
    match event {
        Event::Text(part) => *text += part,
        Event::CData(part) => *text += part,
        Event::GeneralRef(reference) => {
            let name: &str = reference;
            match (reference.resolve_char_ref(), resolve_predefined_entity(name)) {
                (Ok(Some(letter)), _) => text.push(letter),
                (_, Some(letter)) => *text += letter,
                _ => *text += &format!("&{name};"),
            }
        }
        _ => {}
    }
}

pub(super) fn syntax_error(xml: &str, position: u64, why: &str) -> ListError {
    let before = xml.bytes().take(position as usize);
    ListError::Syntax {
        line: 1 + before.filter(|byte| *byte == b'\n').count(),
        why: why.to_owned(),
    }
}
