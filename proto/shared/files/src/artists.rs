//! The files that describe an artist: `artist.jpg`, and the `artist.nfo` of Kodi, Jellyfin and
//! Lidarr.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;

use html_escape::decode_html_entities;
use jam_media::clean;
use quick_xml::Reader;
use quick_xml::events::Event;

use crate::names;

/// A larger `artist.nfo` is not read.
pub const NFO_BYTES_MAX: u64 = 1 << 20;
/// A longer biography is cut, and ends with `…`.
pub const BIOGRAPHY_CHARS_MAX: usize = 10_000;
const NAME_CHARS_MAX: usize = 400;
/// Kodi's codes for bold and italic text.
const STYLE_CODES: [&str; 4] = ["[B]", "[/B]", "[I]", "[/I]"];
/// The HTML elements that occur in biographies.
const ELEMENTS: &str = "a abbr b big blockquote body br center cite code dd div dl dt em font h1 h2 h3 h4 h5 h6 hr html i \
    iframe img li ol p pre q s script section small span strong style sub sup table tbody td th thead tr u ul";

/// The contents of an `artist.nfo`. Each field may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Nfo {
    /// The artist's name.
    pub name: String,
    /// As [`plain_biography`] returns it.
    pub biography: String,
}

/// Whether a file is an artist's picture, in any format that covers may have and in any letter
/// case.
pub fn is_picture(name: &OsStr) -> bool {
    let stem = Path::new(name).file_stem();
    names::is_picture(name) && stem.is_some_and(|stem| stem.eq_ignore_ascii_case("artist"))
}

/// Whether a file is a `folder.jpg` or the like. Lidarr names an artist's picture so, but beside
/// songs it is an album's cover.
pub fn is_folder_picture(name: &OsStr) -> bool {
    let stem = Path::new(name).file_stem();
    names::is_picture(name) && stem.is_some_and(|stem| stem.eq_ignore_ascii_case("folder"))
}

/// Whether a file is an `artist.nfo`, in any letter case.
pub fn is_nfo(name: &OsStr) -> bool {
    name.eq_ignore_ascii_case("artist.nfo")
}

impl Nfo {
    /// Reads as much as it can of broken XML. A file without markup is a biography, except for the
    /// links that Kodi looks up.
    pub fn parse(text: &str) -> Self {
        let text = text.trim_start_matches('\u{feff}').trim_start();
        if !text.starts_with('<') && !text.to_ascii_lowercase().contains("<artist") {
            let is_link = |line: &&str| {
                ["http://", "https://"].iter().any(|scheme| line.trim_start().starts_with(scheme))
            };
            let prose: String =
                text.split_inclusive(['\n', '\r']).filter(|line| !is_link(line)).collect();
            return Self { name: String::new(), biography: plain_biography(&prose) };
        }

        let fields = children_of_artist(text);
        let first_text = |names: [&str; 2]| {
            let found = names.into_iter().filter_map(|name| fields.get(name));
            found
                .map(|text| plain_biography(text))
                .find(|text| !text.is_empty())
                .unwrap_or_default()
        };
        let name: String = first_text(["name", "title"]).chars().take(NAME_CHARS_MAX).collect();
        Self { name: clean(&name), biography: first_text(["biography", "outline"]) }
    }
}

/// Removes HTML and Kodi's codes from a biography, and keeps only the text of links. The result has
/// `\n` as its only control character.
pub fn plain_biography(marked_up: &str) -> String {
    let text =
        STYLE_CODES.iter().fold(without_tags(marked_up), |text, code| text.replace(code, ""));
    let text = decode_html_entities(&text).replace("[CR]", "\n").replace("\r\n", "\n");

    let mut lines = Vec::from_iter(text.split(['\n', '\r']).map(clean));
    lines.dedup_by(|line, earlier| line.is_empty() && earlier.is_empty());
    let text = lines.join("\n");
    let text = text.trim();

    match text.char_indices().nth(BIOGRAPHY_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// The text of the first complete child of each name, by that name in lower case.
fn children_of_artist(xml: &str) -> BTreeMap<String, String> {
    let mut reader = Reader::from_str(xml);
    let config = reader.config_mut();
    config.allow_dangling_amp = true;
    config.allow_unmatched_ends = true;
    config.check_end_names = false;

    let mut children = BTreeMap::new();
    let mut is_in_artist = false;
    // The name of the child that is being read, or empty.
    let mut open = String::new();
    let mut text = String::new();

    while let Ok(event) = reader.read_event() {
        match event {
            Event::Eof => break,
            Event::Start(tag) if !is_in_artist => {
                if tag.local_name().as_ref().to_lowercase() != "artist" {
                    break;
                }
                is_in_artist = true;
            }
            Event::Start(tag) if open.is_empty() => open = tag.local_name().as_ref().to_lowercase(),
            Event::End(_) if open.is_empty() => break,
            _ if open.is_empty() => {}
            Event::End(tag) if tag.local_name().as_ref().to_lowercase() == open => {
                children.entry(std::mem::take(&mut open)).or_insert(std::mem::take(&mut text));
            }
            // HTML that was not escaped.
            Event::Start(tag) | Event::Empty(tag) => {
                text.extend(["<", tag.local_name().as_ref().to_lowercase().as_str(), ">"])
            }
            Event::Text(part) => text += &part,
            Event::CData(part) => text += &part,
            Event::GeneralRef(name) => text += &decode_html_entities(&format!("&{};", &*name)),
            _ => {}
        }
    }
    children
}

/// Removes HTML tags, and turns `<br>` and `<p>` into line breaks. A `<` that begins no tag stays,
/// as in `<3` and `<ann@example.org>`.
fn without_tags(html: &str) -> String {
    let mut parts = html.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('>').filter(|(tag, _)| is_tag(tag)) {
            Some((tag, after)) => {
                let name = tag.split([' ', '/']).next().unwrap_or_default().to_ascii_lowercase();
                text += match name.as_str() {
                    "br" => "\n",
                    "p" => "\n\n",
                    _ => "",
                };
                text += after;
            }
            None => text.extend(["<", part]),
        }
    }
    text
}

/// Whether the text between `<` and `>` names a known HTML element.
fn is_tag(inner: &str) -> bool {
    let mut words = inner.trim_start_matches('/').split(|c: char| c == '/' || c.is_whitespace());
    let Some(name) = words.next() else { return false };
    ELEMENTS.split(' ').any(|element| element.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::decode_text;

    const KODI: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<artist>\n  <album><title>Post</title><biography>No</biography></album>\n  <name>Björk</name>\n  <biography>One &amp; two.\nThree.</biography>\n</artist>\n";

    #[test]
    fn a_file_is_read_as_programs_and_people_save_it() {
        let expected = Nfo { name: "Björk".into(), biography: "One & two.\nThree.".into() };
        for (plain, saved) in [
            ("\n", "\r\n"),
            ("\n", "\r"),
            ("biography>", "Biography>"),
            ("biography>", "outline>"),
            ("name>", "title>"),
            ("&amp;", "&"),
            ("ö", "&ouml;"),
            ("two.\n", "two.<br>"),
            ("two.\n", "[B]two.[/B][CR]"),
            ("two.\n", "&lt;a href=\"x\"&gt;two&lt;/a&gt;.&lt;BR /&gt;"),
            ("One &amp; two.", "<![CDATA[<p>One &amp; two.]]>"),
            ("</artist>\n", "</artist>\nhttps://musicbrainz.org/artist/1?a=1&b"),
            ("</artist>\n", "<genre>Po"),
        ] {
            assert_eq!(Nfo::parse(&KODI.replace(plain, saved)), expected, "{saved:?}");
        }

        let with_mark = format!("\u{feff}{KODI}");
        let utf16: Vec<u8> = with_mark.encode_utf16().flat_map(u16::to_be_bytes).collect();
        let latin1: Vec<u8> =
            KODI.replace("UTF-8", "ISO-8859-1").chars().map(|letter| letter as u8).collect();
        for bytes in [with_mark.as_bytes(), &utf16[..], &latin1[..]] {
            assert_eq!(Nfo::parse(&decode_text(bytes)), expected);
        }
    }

    #[test]
    fn other_files_give_their_prose_or_nothing() {
        assert_eq!(
            Nfo::parse("https://example.org/1\r\nWe <3 her.\r\n\r\n\r\nMore").biography,
            "We <3 her.\n\nMore"
        );

        let prose = "Mail <bjork@example.org>, or see <https://example.org> and <the book>";
        assert_eq!(Nfo::parse(prose).biography, prose);
        for text in ["", "https://example.org/1", "<album><biography>No</biography></album>"] {
            assert_eq!(Nfo::parse(text), Nfo::default(), "{text}");
        }

        let long = plain_biography(&"é".repeat(2 * BIOGRAPHY_CHARS_MAX));
        assert!(long.ends_with('…') && long.chars().count() == BIOGRAPHY_CHARS_MAX + 1);
    }

    #[test]
    fn names_may_have_any_letter_case() {
        assert!(is_picture(OsStr::new("Artist.JPEG")) && is_nfo(OsStr::new("ARTIST.NFO")));
        assert!(!is_picture(OsStr::new("artist.nfo")) && !is_picture(OsStr::new("artists.jpg")));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_biography_is_printable(
            parts in prop::collection::vec(r"</?(biography|name|br|p)>|&(#27|#x9b|lt|amp);|[<>&\r\n\x00\x1b é]|<!\[CDATA\[|\]\]>", 0..12),
        ) {
            let nfo = Nfo::parse(&format!("<artist><biography>{}</biography></artist>", parts.concat()));
            prop_assert!(nfo.biography.chars().all(|it| it == '\n' || !it.is_control()));
            prop_assert!(!nfo.name.contains(char::is_control) && !nfo.biography.contains("\n\n\n"));
        }
    }
}
