//! XSPF, the XML playlist format. Entities from a DTD are never expanded.

use jam_media::clean;
use quick_xml::Reader;
use quick_xml::events::Event;

use super::xml::{DEPTH_MAX, append_text, syntax_error};
use super::{Entry, List, ListError, check_count};

/// Parses an XSPF playlist, up to the end of its root element.
pub(super) fn parse(xml: &str) -> Result<List, ListError> {
    let mut reader = Reader::from_str(xml);
    reader.config_mut().allow_dangling_amp = true;

    let mut list = List::default();
    let mut entry = Entry::default();
    // The names of the open elements.
    let mut path = Vec::<String>::new();
    let mut text = String::new();

    loop {
        let event = reader.read_event();
        let invalid = |why| syntax_error(xml, reader.buffer_position(), why);
        match event.map_err(|_| invalid("this is not valid XML"))? {
            Event::Start(element) => {
                path.push(element.local_name().as_ref().to_lowercase());
                if path[0] != "playlist" || path.len() > DEPTH_MAX {
                    return Err(invalid("this is not an XSPF playlist"));
                }
                text.clear();
            }
            Event::End(_) => {
                close(&path, text.trim(), &mut entry, &mut list);
                text.clear();
                check_count(list.entries.len())?;
                path.pop();
                if path.is_empty() {
                    return Ok(list);
                }
            }
            Event::Eof => return Err(invalid("the XSPF playlist is incomplete")),
            event => append_text(&event, &mut text),
        }
    }
}

/// Stores the text of the element that has just ended.
fn close(path: &[String], text: &str, entry: &mut Entry, list: &mut List) {
    match path.iter().skip(1).map(String::as_str).collect::<Vec<_>>()[..] {
        ["title"] => list.title = clean(text),
        ["tracklist", "track"] if *entry != Entry::default() => {
            list.entries.push(std::mem::take(entry))
        }
        ["tracklist", "track", field] => match field {
            // Further locations are alternatives.
            "location" if entry.location.is_empty() => entry.location = text.to_owned(),
            "title" => entry.title = clean(text),
            "creator" => entry.artist = clean(text),
            "album" => entry.album = clean(text),
            "duration" => entry.length_ms = text.parse().unwrap_or(0),
            _ => {}
        },
        _ => {}
    }
}
