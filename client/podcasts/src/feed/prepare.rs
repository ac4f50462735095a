//! The pass before feed-rs. It bounds the document, repairs common mistakes, and reads what feed-rs drops or misreads: chapters,
//! durations, explicit marks, and an enclosure that stands beside a Media RSS picture.

use quick_xml::events::{BytesStart, Event};

use super::{EPISODES_MAX, not_a_feed, too_many};
use crate::chapters::{CHAPTERS_MAX, Chapter, time_ms};
use crate::xml::{self, attribute};
use crate::{Error, text};

/// The extensions of RSS that feed-rs gets to see. A mistake in any other must not cost the feed.
const EXTENSIONS: [&str; 6] =
    ["content:encoded", "dc:date", "itunes:author", "itunes:image", "media:content", "media:group"];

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
}

pub(super) fn prepare(source: String) -> Result<Prepared, Error> {
    let (mut out, mut content) = (Prepared::default(), String::new());
    if source.trim_start().starts_with('{') {
        return Ok(Prepared { document: source, ..out });
    }
    xml::walk(&source, "feed", &mut |event, raw, path| {
        if path[0] == "html" || path[0] == "opml" {
            return Err(not_a_feed());
        }
        let item_depth = path.iter().take(3).position(|name| name == "item" || name == "entry");
        if matches!(event, Event::Start(_)) && item_depth == Some(path.len() - 1) {
            out.items.push(Extras::default());
        }
        let extras = item_depth.and(out.items.last_mut()).unwrap_or(&mut out.channel);
        let name = path[path.len() - 1].rsplit(':').next().unwrap_or_default();
        match event {
            Event::Start(tag) => {
                content.clear();
                extras.open(name, tag);
            }
            Event::Text(_) | Event::GeneralRef(_) => content += &text::unescape(raw),
            Event::CData(data) => content += &String::from_utf8_lossy(data),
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

impl Prepared {
    fn copy(&mut self, event: &Event<'_>, raw: &str, path: &[String]) {
        match event {
            // The version and the namespaces are often missing or misspelled.
            Event::Start(_) if path == ["rss"] => {
                self.document += "<rss version='2.0' xmlns:content='http://purl.org/rss/1.0/modules/content/' \
                    xmlns:dc='http://purl.org/dc/elements/1.1/' xmlns:media='http://search.yahoo.com/mrss/' \
                    xmlns:itunes='http://www.itunes.com/dtds/podcast-1.0.dtd'>";
            }
            Event::Text(_) | Event::GeneralRef(_) => {
                self.document += &quick_xml::escape::minimal_escape(text::unescape(raw));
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
            "summary" => content.clone_into(&mut self.summary),
            "explicit" if !content.is_empty() => {
                self.explicit =
                    Some(matches!(&*content.to_lowercase(), "yes" | "true" | "explicit"));
            }
            _ => {}
        }
    }
}
