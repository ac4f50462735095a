//! A renderer's XML as a small tree, without namespaces or attributes. Entities that a document
//! defines are not expanded.

use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;

pub(crate) const BYTES_MAX: usize = 256 << 10;
const DEPTH_MAX: usize = 32;

#[derive(Default)]
pub(crate) struct Element {
    name: String,
    text: String,
    children: Vec<Element>,
}

impl Element {
    /// The root element, unless the document is malformed, too large or too deep.
    pub fn parse(xml: &str) -> Option<Self> {
        if xml.len() > BYTES_MAX {
            return None;
        }

        let mut reader = Reader::from_str(xml);
        reader.config_mut().expand_empty_elements = true;
        // Devices forget to escape names and URLs.
        reader.config_mut().allow_dangling_amp = true;

        let mut open: Vec<Self> = Vec::new();
        while open.len() <= DEPTH_MAX {
            match (reader.read_event().ok()?, open.last_mut()) {
                (Event::Start(tag), _) => {
                    let name = tag.local_name().as_ref().to_owned();
                    open.push(Self { name, ..Self::default() });
                }
                (Event::End(_), _) => match (open.pop()?, open.last_mut()) {
                    (element, Some(parent)) => parent.children.push(element),
                    (root, None) => return Some(root),
                },
                (Event::Text(text), Some(element)) => element.text += &text,
                (Event::CData(text), Some(element)) => element.text += &text,
                (Event::GeneralRef(name), Some(element)) => {
                    let reference = format!("&{};", &*name);
                    element.text += unescape(&reference).as_deref().unwrap_or(&reference);
                }
                (Event::Eof, _) => break,
                _ => {}
            }
        }
        None
    }

    /// The first element that matches, in document order from this one on.
    pub fn find(&self, matches: &dyn Fn(&Self) -> bool) -> Option<&Self> {
        if matches(self) {
            return Some(self);
        }
        self.children.iter().find_map(|child| child.find(matches))
    }

    pub fn child(&self, name: &str) -> Option<&Self> {
        self.children.iter().find(|child| child.name == name)
    }

    /// The text of a child.
    pub fn field(&self, name: &str) -> Option<&str> {
        Some(self.child(name)?.text.trim())
    }

    /// The text of the first element with this name, at any depth.
    pub fn value(&self, name: &str) -> Option<&str> {
        Some(self.find(&|element| element.name == name)?.text.trim())
    }
}
