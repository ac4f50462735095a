//! Turns bytes into text. A byte order mark gives the encoding, and so does valid UTF-8 outside
//! ASCII. Other text is in the encoding that its XML declaration names, or that chardetng detects.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use quick_xml::Reader;
use quick_xml::events::Event;

/// The most bytes that the detector is given, which bounds its time.
const SAMPLE_BYTES_MAX: usize = 1 << 20;
/// chardetng is tuned for whole pages. From fewer bytes outside ASCII than this, it reads `Mylène`
/// as `Mylčne`, unless it has a prior. On more text, a prior would rule out Polish and Turkish.
const EVIDENCE_BYTES_MIN: usize = 7;
/// chardetng takes its prior as a top-level domain. Of those that expect Windows-1252, this one
/// still lets a word such as `Кино` through.
const WESTERN_PRIOR: &[u8] = b"is";
/// chardetng reads hiragana in Shift JIS as Cyrillic letters in quotes, unless kanji outweigh them.
/// This prior rules that out, and has no effect on text that is not valid Shift JIS.
const JAPANESE_PRIOR: &[u8] = b"jp";
/// The bytes of a hiragana also spell `Ва` in code page 866, but never this often.
const HIRAGANA_MIN: usize = 3;
const BYTES_PER_HIRAGANA_MAX: usize = 6;

/// Decodes a whole file, or another text that stands alone. A byte order mark is removed.
pub fn decode_text(bytes: &[u8]) -> String {
    TextDecoder::of([bytes]).decode(bytes)
}

/// Decodes texts that have one source, such as the tags of a file or the titles of a station. One
/// of them is often too short to show its code page, so the detector gets them all.
pub struct TextDecoder {
    detector: Box<EncodingDetector>,
    sample_bytes_left: usize,
    non_ascii_bytes: usize,
    hiragana: usize,
}

impl Default for TextDecoder {
    fn default() -> Self {
        let detector = Box::new(EncodingDetector::new(Iso2022JpDetection::Deny));
        Self { detector, sample_bytes_left: SAMPLE_BYTES_MAX, non_ascii_bytes: 0, hiragana: 0 }
    }
}

impl TextDecoder {
    /// A decoder that has seen these texts.
    pub fn of<'a>(texts: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut decoder = Self::default();
        for text in texts {
            decoder.add(text);
        }
        decoder
    }

    /// Gives the detector a text, unless its encoding is known.
    pub fn add(&mut self, text: &[u8]) {
        if known_encoding(text).is_some() {
            return;
        }

        let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.is_ascii());
        for part in lines.flat_map(|line| [line, b"\n"]) {
            let part = &part[..part.len().min(self.sample_bytes_left)];
            self.sample_bytes_left -= part.len();
            self.non_ascii_bytes += part.iter().filter(|byte| !byte.is_ascii()).count();
            self.hiragana += part.windows(2).filter(|pair| is_hiragana(pair)).count();
            self.detector.feed(part, false);
        }
    }

    /// Decodes one of the texts. A byte order mark is removed.
    pub fn decode(&self, text: &[u8]) -> String {
        let detected = || self.detector.guess(self.prior(), Utf8Detection::Deny);
        let encoding = known_encoding(text).unwrap_or_else(detected);
        encoding.decode_with_bom_removal(text).0.into_owned()
    }

    fn prior(&self) -> Option<&'static [u8]> {
        let hiragana_needed = HIRAGANA_MIN.max(self.non_ascii_bytes / BYTES_PER_HIRAGANA_MAX);
        if self.hiragana >= hiragana_needed {
            return Some(JAPANESE_PRIOR);
        }
        (self.non_ascii_bytes < EVIDENCE_BYTES_MIN).then_some(WESTERN_PRIOR)
    }
}

/// Whether two bytes are a hiragana in Shift JIS.
fn is_hiragana(pair: &[u8]) -> bool {
    matches!(pair, [0x82, 0x9f..=0xf1])
}

fn known_encoding(text: &[u8]) -> Option<&'static Encoding> {
    let marked = Encoding::for_bom(text).map(|(encoding, _)| encoding);
    marked
        .or_else(|| shows_utf8(text).then_some(UTF_8))
        .or_else(|| declared_in_xml(text))
        .or_else(|| text.is_ascii().then_some(UTF_8))
}

/// Whether the text is UTF-8 beyond ASCII. A field of fixed length may cut its last character.
fn shows_utf8(text: &[u8]) -> bool {
    match str::from_utf8(text) {
        Ok(text) => !text.is_ascii(),
        Err(error) => error.error_len().is_none() && !text[..error.valid_up_to()].is_ascii(),
    }
}

fn declared_in_xml(text: &[u8]) -> Option<&'static Encoding> {
    let Ok(Event::Decl(declaration)) = Reader::from_reader(text.trim_ascii_start()).read_event()
    else {
        return None;
    };

    let label = declaration.encoding()?.ok()?;
    // A declaration that is readable as ASCII is not in UTF-16, which this turns into UTF-8.
    Encoding::for_label(label.as_bytes()).map(Encoding::output_encoding)
}

/// Recovers the bytes of text that a parser of tags has read as Latin-1. Returns `None` for any
/// other text.
pub(crate) fn latin1_bytes(text: &str) -> Option<Vec<u8>> {
    text.chars().map(|c| u8::try_from(c).ok()).collect()
}

#[cfg(test)]
mod tests {
    use encoding_rs::{ISO_8859_15, SHIFT_JIS, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    #[test]
    fn short_names_are_read_alone() {
        for name in
            ["Björk", "Motörhead", "Sigur Rós", "Beyoncé", "Mötley Crüe", "Café", "Mylène", "MØ"]
        {
            assert_eq!(decode_text(&WINDOWS_1252.encode(name).0), name);
        }
        assert_eq!(decode_text(&WINDOWS_1251.encode("Кино").0), "Кино");

        let icelandic = "Sigur Rós - Ágætis byrjun - Viðrar vel til loftárása";
        assert_eq!(decode_text(&WINDOWS_1252.encode(icelandic).0), icelandic);
    }

    #[test]
    fn hiragana_are_not_read_as_cyrillic() {
        for text in [
            "さくら",
            "坂本九\n坂本九.flac\n上を向いて歩こう",
            "[00:01.00]きょうは いい てんきですね\n[00:05.00]空を見あげて あるいてゆこう",
        ] {
            assert_eq!(decode_text(&SHIFT_JIS.encode(text).0), text);
        }
    }

    #[test]
    fn other_texts_decide_the_code_page_of_a_short_one() {
        let short = WINDOWS_1251.encode("Я").0;
        let long = WINDOWS_1251.encode("Весна на улице, и снова светит солнце").0;
        let utf8 = "Björk".as_bytes();
        assert_ne!(decode_text(&short), "Я");

        let decoder = TextDecoder::of([&*short, utf8, &*long]);
        assert_eq!([decoder.decode(&short), decoder.decode(utf8)], ["Я", "Björk"]);
    }

    #[test]
    fn a_declaration_counts_unless_the_text_was_converted_to_unicode() {
        let text = "<?xml version='1.0' encoding='ISO-8859-15'?><a>5 €</a>";
        assert_eq!(decode_text(&ISO_8859_15.encode(text).0), text);
        assert_eq!(decode_text(format!("\u{feff}{text}").as_bytes()), text);
        assert_eq!(decode_text(text.as_bytes()), text);

        let ascii = "<?xml version='1.0' encoding='utf-16'?><a>5</a>";
        assert_eq!(decode_text(ascii.as_bytes()), ascii);
    }

    #[test]
    fn lines_of_ascii_do_not_use_up_the_sample() {
        let text = "a.mp3\n".repeat(SAMPLE_BYTES_MAX / 5) + "Весна на улице.mp3";
        assert!(decode_text(&WINDOWS_1251.encode(&text).0) == text);
    }
}
