//! The pass before feed-rs. It bounds the document, repairs common mistakes, and reads what feed-rs
//! drops or misreads: chapters, durations, explicit marks, and an enclosure that stands beside a
//! Media RSS picture.

use quick_xml::escape::minimal_escape;
use quick_xml::events::{BytesStart, Event};

use super::{EPISODES_MAX, not_a_feed, too_many};
use crate::chapters::{CHAPTERS_MAX, Chapter, time_ms};
use crate::xml::{self, attribute};
use crate::{Error, text};

/// The extensions of RSS that are passed to feed-rs. A mistake in any other must not make the feed
/// fail.
const EXTENSIONS: [&str; 6] =
    ["content:encoded", "dc:date", "itunes:author", "itunes:image", "media:content", "media:group"];
const DATE_PATH: [&str; 4] = ["rss", "channel", "item", "pubdate"];
/// Elements that hold text, in which publishers forget to escape HTML.
const TEXTS: [&str; 7] = [
    "description",
    "content:encoded",
    "itunes:summary",
    "itunes:subtitle",
    "summary",
    "content",
    "title",
];

#[derive(Default)]
pub(super) struct Prepared {
    pub document: String,
    pub channel: Extras,
    /// One for each item.
    pub items: Vec<Extras>,
}

#[derive(Default)]
pub(super) struct Extras {
    /// URLs and media types.
    pub enclosures: Vec<(String, String)>,
    pub length_ms: Option<u32>,
    pub explicit: Option<bool>,
    pub summary: String,
    pub chapters: Vec<Chapter>,
    pub chapters_url: Option<String>,
    /// From `itunes:new-feed-url`.
    pub new_url: Option<String>,
}

pub(super) fn prepare(source: String) -> Result<Prepared, Error> {
    if source.trim_start().starts_with('{') {
        return Ok(Prepared { document: source, ..Prepared::default() });
    }
    match of_xml(&source) {
        Err(Error::Invalid(_)) => {
            of_xml(&TEXTS.iter().fold(source, |source, name| escape_within(&source, name)))
        }
        other => other,
    }
}

/// Collects the extra fields of the channel and of each item, and copies the document. The copy of
/// an RSS feed omits the namespaced elements that are not in `EXTENSIONS`.
fn of_xml(source: &str) -> Result<Prepared, Error> {
    let mut out = Prepared::default();
    let mut content = String::new();
    xml::walk(source, "feed", &mut |event, raw, path| {
        if path[0] == "html" || path[0] == "opml" {
            return Err(not_a_feed());
        }

        let item_depth = path.iter().take(3).position(|name| name == "item" || name == "entry");
        if matches!(event, Event::Start(_)) && item_depth == Some(path.len() - 1) {
            out.items.push(Extras::default());
        }
        if matches!(event, Event::End(_)) && path == DATE_PATH {
            out.document += &minimal_escape(content.trim());
        }

        let extras = item_depth.and(out.items.last_mut()).unwrap_or(&mut out.channel);
        let name = path[path.len() - 1].rsplit(':').next().unwrap_or_default();
        match event {
            Event::Start(tag) => {
                content.clear();
                extras.open(name, tag);
            }
            Event::Text(_) | Event::GeneralRef(_) => content += &text::unescape(raw),
            Event::CData(data) => content += data,
            Event::End(_) => extras.close(name, std::mem::take(&mut content).trim()),
            _ => {}
        }

        let is_wanted = |name: &String| !name.contains(':') || EXTENSIONS.contains(&name.as_str());
        if path[0] != "rss" || path.iter().all(is_wanted) {
            out.copy(event, raw, path);
        }
        if out.items.len() > EPISODES_MAX { Err(too_many()) } else { Ok(()) }
    })?;
    Ok(out)
}

/// Escapes the markup within each element of this name, outside CDATA sections.
fn escape_within(source: &str, name: &str) -> String {
    let open = format!("<{name}");
    let close = format!("</{name}>");

    let mut out = String::new();
    for piece in source.split_inclusive(&close) {
        let parts = piece.strip_suffix(&close).and_then(|piece| {
            let start = piece.rfind(&open)?;
            Some(piece.split_at(start + piece[start..].find('>')? + 1))
        });
        let Some((before, inner)) = parts.filter(|(_, inner)| !inner.contains("</item>")) else {
            out += piece;
            continue;
        };

        out += before;
        for section in inner.split_inclusive("]]>") {
            let data = if section.ends_with("]]>") { section.find("<![CDATA[") } else { None };
            let (markup, data) = section.split_at(data.unwrap_or(section.len()));
            out += &markup.replace('<', "&lt;");
            out += data;
        }
        out += &close;
    }
    out
}

impl Prepared {
    /// Appends an event to the document for feed-rs, and repairs it if necessary.
    fn copy(&mut self, event: &Event<'_>, raw: &str, path: &[String]) {
        let is_in_notes =
            path.len() > 4 && matches!(path[3].as_str(), "description" | "content:encoded");
        match event {
            // The whole date is written at its end.
            Event::Text(_) | Event::GeneralRef(_) | Event::CData(_) if path == DATE_PATH => {}
            // feed-rs drops notes whose HTML is not escaped.
            Event::Start(_) | Event::End(_) if is_in_notes => self.document += &minimal_escape(raw),
            // The version and the namespaces are often missing or misspelled.
            Event::Start(_) if path == ["rss"] => {
                self.document += "<rss version='2.0' xmlns:content='http://purl.org/rss/1.0/modules/content/' \
                    xmlns:dc='http://purl.org/dc/elements/1.1/' xmlns:media='http://search.yahoo.com/mrss/' \
                    xmlns:itunes='http://www.itunes.com/dtds/podcast-1.0.dtd'>";
            }
            Event::Text(_) | Event::GeneralRef(_) => {
                self.document += &minimal_escape(text::unescape(raw));
            }
            Event::Start(_) | Event::End(_) | Event::CData(_) => self.document += raw,
            _ => {}
        }
    }
}

impl Extras {
    fn open(&mut self, name: &str, tag: &BytesStart<'_>) {
        match name {
            "enclosure" => {
                let kind = attribute(tag, "type").unwrap_or_default();
                self.enclosures.extend(attribute(tag, "url").map(|url| (url, kind)));
            }
            "chapters" => self.chapters_url = self.chapters_url.take().or(attribute(tag, "url")),
            "chapter" if self.chapters.len() < CHAPTERS_MAX => {
                let title = text::one_line(&attribute(tag, "title").unwrap_or_default());
                let start = attribute(tag, "start").and_then(|start| time_ms(&start));
                self.chapters.extend(start.map(|start_ms| Chapter { start_ms, title }));
            }
            _ => {}
        }
    }

    fn close(&mut self, name: &str, content: &str) {
        match name {
            "duration" => self.length_ms = time_ms(content),
            "new-feed-url" => self.new_url = Some(content.to_owned()),
            "summary" => content.clone_into(&mut self.summary),
            "explicit" if !content.is_empty() => {
                self.explicit =
                    Some(matches!(&*content.to_lowercase(), "yes" | "true" | "explicit"));
            }
            _ => {}
        }
    }
}
