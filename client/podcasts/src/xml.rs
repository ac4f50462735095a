//! Reads XML as publishers write it. Entities from a DTD are never expanded.

use encoding_rs::{Encoding, UTF_8};
use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

use crate::{Error, text};

/// Levels of elements. feed-rs recurses into some.
const DEPTH_MAX: usize = 64;
const ELEMENTS_MAX: usize = 1_000_000;
/// Parsers compare each attribute of a tag with all before it.
const TAG_BYTES_MAX: usize = 32 << 10;

/// Valid UTF-8 overrides a declared encoding, which is often wrong.
pub(crate) fn decode(bytes: &[u8]) -> String {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(100)]);
    let label = head.split_once("encoding=").and_then(|it| it.1.split(['"', '\'']).nth(1));
    let declared = label.and_then(|label| Encoding::for_label(label.as_bytes()));
    let (mut valid, mut invalid) = (0, 0);
    for chunk in bytes.utf8_chunks() {
        valid += usize::from(!chunk.valid().is_ascii());
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    match declared.map(Encoding::output_encoding) {
        // UTF-8 with a few stray bytes stays UTF-8.
        Some(it) if invalid > 0 && (it != UTF_8 || 2 * valid >= invalid) => {
            it.decode(bytes).0.into_owned()
        }
        _ => jam_media::decode_text(bytes),
    }
}

/// Gets each event, its source text, and the lower-case names of the open elements. Those include
/// an element's own at both its ends.
type Visitor<'a> = dyn FnMut(&Event<'_>, &str, &[String]) -> Result<(), Error> + 'a;

/// Visits the root element and all within it. `what` names the document in errors.
pub(crate) fn walk(xml: &str, what: &str, visit: &mut Visitor<'_>) -> Result<(), Error> {
    let xml = xml.trim_start_matches('\u{feff}');
    let mut reader = Reader::from_str(xml);
    reader.config_mut().allow_dangling_amp = true;
    reader.config_mut().expand_empty_elements = true;
    let (mut path, mut elements) = (Vec::new(), 0);
    loop {
        let start = reader.buffer_position() as usize;
        let invalid = |why: &str| {
            let line = 1 + xml.bytes().take(start).filter(|byte| *byte == b'\n').count();
            Error::Invalid(format!("the {what} {why} (line {line}); check where it came from"))
        };
        let event = reader.read_event().map_err(|_| invalid("is not valid XML"))?;
        match &event {
            Event::Start(tag) => {
                path.push(String::from_utf8_lossy(tag.name().as_ref()).to_lowercase());
                elements += 1;
                if path.len() > DEPTH_MAX || elements > ELEMENTS_MAX || tag.len() > TAG_BYTES_MAX {
                    return Err(invalid("has too many, too large or too deeply nested elements"));
                }
            }
            Event::Eof if path.is_empty() => return Err(invalid("is empty, or is not XML")),
            Event::Eof => return Err(invalid("is incomplete")),
            _ if path.is_empty() => continue,
            _ => {}
        }
        visit(
            &event,
            xml.get(start..reader.buffer_position() as usize).unwrap_or_default(),
            &path,
        )?;
        if matches!(event, Event::End(_)) && path.pop().is_some() && path.is_empty() {
            return Ok(());
        }
    }
}

/// The value of an attribute in any case, unless it is blank.
pub(crate) fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let mut all = tag.html_attributes();
    let mut all = all.with_checks(false).flatten();
    let found = all.find(|it| it.key.as_ref().eq_ignore_ascii_case(name.as_bytes()))?;
    Some(text::unescape(String::from_utf8_lossy(&found.value).trim())).filter(|it| !it.is_empty())
}
