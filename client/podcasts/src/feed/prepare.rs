//! The pass before feed-rs. It bounds the document, repairs common mistakes, and reads what feed-rs drops or misreads: chapters,
//! durations, explicit marks, and an enclosure that stands beside a Media RSS picture.

use quick_xml::escape::minimal_escape;
use quick_xml::events::{BytesStart, Event};

use super::{EPISODES_MAX, not_a_feed, too_many};
use crate::chapters::{CHAPTERS_MAX, Chapter, time_ms};
use crate::xml::{self, attribute};
use crate::{Error, text};

/// The extensions of RSS that feed-rs gets to see. A mistake in any other must not cost the feed.
const EXTENSIONS: [&str; 6] =
    ["content:encoded", "dc:date", "itunes:author", "itunes:image", "media:content", "media:group"];
const DATE_PATH: [&str; 4] = ["rss", "channel", "item", "pubdate"];
/// The names of time zones that feed-rs reads, besides those of UTC.
const ZONES: [&str; 8] = ["EST", "EDT", "CST", "CDT", "MST", "MDT", "PST", "PDT"];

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
        if matches!(event, Event::End(_)) && path == DATE_PATH {
            out.document += &minimal_escape(complete_date(content.trim()));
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

/// Takes a missing time as midnight, and a missing or unknown zone, such as BST, as UTC. feed-rs drops such a date, and a new
/// episode would then count as the oldest.
fn complete_date(date: &str) -> String {
    let words: Vec<&str> = date.split_whitespace().take(8).collect();
    if words.len() < 3 {
        let lacks_zone = date.len() == "2026-01-05T10:00:00".len();
        return format!("{date}{}", if lacks_zone { "Z" } else { "" });
    }
    let Some(time) = words.iter().position(|word| word.contains(':')) else {
        return format!("{date} 00:00:00 GMT");
    };
    let is_zone = |word: &&str| word.starts_with(['+', '-']) || ZONES.contains(word);
    if words[time].contains(['+', '-']) || words.get(time + 1).is_some_and(is_zone) {
        return date.to_owned();
    }
    format!("{} GMT", words[..=time].join(" "))
}

impl Prepared {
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
            "summary" => content.clone_into(&mut self.summary),
            "explicit" if !content.is_empty() => {
                self.explicit =
                    Some(matches!(&*content.to_lowercase(), "yes" | "true" | "explicit"));
            }
            _ => {}
        }
    }
}
