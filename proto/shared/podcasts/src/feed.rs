//! RSS, Atom and JSON feeds. Only the fields whose names end in `url` hold a feed's URLs, and all
//! text is plain.

pub(crate) mod date;
mod order;
mod prepare;

use std::panic::catch_unwind;

use feed_rs::model::{Entry, Text};
use feed_rs::parser::Builder;
use jam_fetch::address::{may_move, resolve};
use serde::{Deserialize, Serialize};
use url::Url;

use self::prepare::{Extras, Prepared, prepare};
use crate::chapters::Chapter;
use crate::secrets::Secrets;
use crate::{Error, key, text};

const EPISODES_MAX: usize = 20_000;
const TITLE_BYTES_MAX: usize = 300;
const NOTES_BYTES_MAX: usize = 4_000;

/// A podcast.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Feed {
    /// Never empty.
    pub title: String,
    /// May be empty.
    pub author: String,
    /// Its cover.
    pub picture_url: Option<String>,
    /// The newest first.
    pub episodes: Vec<Episode>,
}

/// An entry that has audio.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Episode {
    /// Derived from its GUID, or without one from its title and date. Audio URLs change, so they
    /// are the last resort.
    pub key: String,
    /// Never empty.
    pub title: String,
    /// 0: unknown.
    pub published_unix: i64,
    /// As the feed states it; 0: unknown.
    pub length_ms: u32,
    /// Whether it or its show is marked as explicit.
    pub explicit: bool,
    /// The show notes, with line breaks.
    pub notes: String,
    /// The chapters that the feed itself lists.
    pub chapters: Vec<Chapter>,
    /// The URL of a file that [`crate::chapters::of_json`] reads.
    pub chapters_url: Option<String>,
    /// An http or https URL.
    pub audio_url: String,
}

/// Reads a feed that has had all of `urls`, and that came from `base` after redirects. Also returns
/// the new address that it announces.
pub fn parse(bytes: &[u8], urls: &[Url], base: &Url) -> Result<(Feed, Option<Url>), Error> {
    let Prepared { document, channel, mut items } = prepare(jam_media::decode_text(bytes))?;
    let parsed = catch_unwind(|| {
        let parser = Builder::new().base_uri(Some(base)).id_generator(|_, _, _| String::new());
        let parser = parser.timestamp_parser(date::parse).sanitize_content(false);
        parser.build().parse(document.as_bytes()).ok()
    });
    let feed = parsed.ok().flatten().ok_or_else(not_a_feed)?;
    if feed.entries.len() > EPISODES_MAX {
        return Err(too_many());
    }

    if items.len() != feed.entries.len() {
        items = feed.entries.iter().map(|_| Extras::default()).collect();
    }

    let mut secrets = Secrets::default();
    let name = title(feed.title.as_ref(), &secrets).unwrap_or_default();
    for url in urls.iter().chain([base]) {
        secrets.add(url, &name);
    }

    let read = feed.entries.iter().zip(items).filter_map(|(entry, extras)| {
        let extras = Extras { explicit: extras.explicit.or(channel.explicit), ..extras };
        episode(entry, extras, base, secrets.clone())
    });
    let episodes = order::arranged(read.collect());
    if episodes.is_empty() && !feed.entries.is_empty() {
        let message =
            "no entry of this feed has audio at an http(s) URL; use the show's podcast feed";
        return Err(Error::Invalid(message.to_owned()));
    }

    let author = feed.authors.iter().find_map(|author| author.name.as_deref());
    // A private feed may name itself without its token.
    let moved = channel.new_url.and_then(|url| resolve(base, &url).ok()).filter(|url| {
        let is_here = url.origin() == base.origin() && url.path() == base.path();
        !(url == base || is_here && url.query().is_none()) && may_move(base, url)
    });

    let feed = Feed {
        title: title(feed.title.as_ref(), &secrets)
            .unwrap_or_else(|| "Untitled podcast".to_owned()),
        author: line(author.unwrap_or_default(), &secrets),
        picture_url: feed
            .logo
            .or(feed.icon)
            .and_then(|image| resolve(base, &image.uri).ok())
            .map(Into::into),
        episodes,
    };
    Ok((feed, moved))
}

/// Removes what the titles of chapters reveal of these URLs.
pub fn redact_chapters(chapters: &mut [Chapter], urls: &[&str]) {
    let mut secrets = Secrets::default();
    for url in urls.iter().filter_map(|url| Url::parse(url).ok()) {
        secrets.add(&url, "");
    }

    for chapter in chapters {
        chapter.title = line(&chapter.title, &secrets);
    }
}

/// Converts an entry to an episode, unless it has no audio.
fn episode(entry: &Entry, extras: Extras, base: &Url, mut secrets: Secrets) -> Option<Episode> {
    let audio = audio_url(entry, extras.enclosures, base)?;
    secrets.add_links(&audio);
    if let Ok(guid) = crate::target::parse(&entry.id) {
        secrets.add_links(&guid);
    }

    let published_unix = entry.published.or(entry.updated).map_or(0, |date| date.timestamp());
    let title = title(entry.title.as_ref(), &secrets);
    let body = entry.content.as_ref().and_then(|content| content.body.as_ref());
    let texts = body.into_iter().chain(entry.summary.as_ref().map(|summary| &summary.content));
    let notes = texts
        .chain([&extras.summary])
        .map(|html| text::of_html(html))
        .find(|plain| !plain.is_empty());

    Some(Episode {
        key: match (entry.id.trim(), &title) {
            ("", Some(title)) => key(&[title, &published_unix.to_string()]),
            ("", None) => key(&[audio.path()]),
            (guid, _) => key(&[guid]),
        },
        title: title.unwrap_or_else(|| "Untitled episode".to_owned()),
        published_unix,
        length_ms: extras.length_ms.unwrap_or(0),
        explicit: extras.explicit.unwrap_or(false),
        notes: text::cut(&secrets.redact(&notes.unwrap_or_default()), NOTES_BYTES_MAX).to_owned(),
        chapters: extras.chapters,
        chapters_url: extras.chapters_url.and_then(|url| resolve(base, &url).ok()).map(Into::into),
        audio_url: audio.into(),
    })
}

/// Chooses an entry's audio. Media types are often missing or generic, so anything but a picture or
/// a document may do.
fn audio_url(entry: &Entry, mut offers: Vec<(String, String)>, base: &Url) -> Option<Url> {
    for content in entry.media.iter().flat_map(|media| &media.content) {
        let typed = content.url.as_ref().zip(content.content_type.as_ref());
        offers.extend(typed.map(|(url, kind)| (url.to_string(), kind.to_string())));
    }
    for link in &entry.links {
        let kind = link.media_type.clone().unwrap_or_default();
        if link.rel.as_deref() == Some("enclosure") || kind.starts_with("audio/") {
            offers.push((link.href.clone(), kind));
        }
    }

    let not_audio = ["image/", "text/", "application/pdf"];
    offers.retain(|(_, kind)| !not_audio.iter().any(|prefix| kind.starts_with(prefix)));
    offers.sort_by_key(|(_, kind)| !kind.starts_with("audio/"));
    offers.iter().find_map(|(url, _)| resolve(base, url).ok())
}

fn title(title: Option<&Text>, secrets: &Secrets) -> Option<String> {
    let Text { content, content_type, .. } = title?;
    let is_html = content_type.as_str().contains("html");
    let plain = if is_html { text::of_html(content) } else { text::unescape(content) };
    Some(line(&plain, secrets)).filter(|title| !title.is_empty())
}

fn line(raw: &str, secrets: &Secrets) -> String {
    text::cut(&secrets.redact(&text::one_line(raw)), TITLE_BYTES_MAX).to_owned()
}

fn not_a_feed() -> Error {
    Error::Invalid(
        "this is not a valid RSS, Atom or JSON feed; look for the show's RSS link".to_owned(),
    )
}

fn too_many() -> Error {
    Error::Limit(format!("the feed has more than {EPISODES_MAX} entries"))
}
