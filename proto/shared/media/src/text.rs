//! Decodes text whose encoding is not stated, or is stated wrongly: old tags, playlists and cue
//! sheets.

use std::ops::RangeInclusive;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, SHIFT_JIS, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// The most bytes that the detector is given, counted from the first one outside ASCII.
const SAMPLE_BYTES: usize = 64 << 10;
/// With this many bytes outside ASCII, the detector needs no other evidence.
const RELIABLE_BYTES: usize = 16;

/// Decodes UTF-8, UTF-16, or a detected code page. A byte order mark is removed.
pub fn decode_text(bytes: &[u8]) -> String {
    let encoding = utf16(bytes).unwrap_or_else(|| code_page(bytes));
    // `decode` lets a byte order mark override the encoding.
    let (text, ..) = encoding.decode(bytes);
    text.into_owned()
}

/// Detects UTF-16 without a byte order mark, if it starts with two ASCII characters.
fn utf16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [1..=127, 0, 1..=127, 0, ..] => Some(UTF_16LE),
        [0, 1..=127, 0, 1..=127, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// The encoding of 8-bit text. Detection is unreliable on a few letters, so short text that is
/// plausible as Windows-1252 is read as that.
pub(crate) fn code_page(bytes: &[u8]) -> &'static Encoding {
    if std::str::from_utf8(bytes).is_ok() {
        return UTF_8;
    }

    let first_non_ascii = Encoding::ascii_valid_up_to(bytes);
    let sample = &bytes[..bytes.len().min(first_non_ascii + SAMPLE_BYTES)];
    if has_kana(sample) {
        return SHIFT_JIS;
    }

    let non_ascii_bytes = sample.iter().filter(|byte| !byte.is_ascii()).count();
    if non_ascii_bytes < RELIABLE_BYTES && looks_western(sample) {
        return WINDOWS_1252;
    }

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, sample.len() == bytes.len());
    detector.guess(None, Utf8Detection::Allow)
}

/// Whether the bytes are Shift JIS with a good share of kana. The detector mistakes hiragana for
/// Cyrillic in code page 866, where every other letter would be a capital В.
fn has_kana(bytes: &[u8]) -> bool {
    let text = SHIFT_JIS.decode_without_bom_handling(bytes).0;
    let count = |range: RangeInclusive<char>| text.chars().filter(|c| range.contains(c)).count();
    let kana = count('ぁ'..='ー');
    let non_ascii = count('\u{80}'..=char::MAX);

    // Other code pages decode to half-width katakana and errors. A few are tolerated, since ID3v1
    // may truncate a character.
    let suspicious = count('\u{ff61}'..='\u{ff9f}') + count('\u{fffd}'..='\u{fffd}');
    kana >= 2 && kana * 2 >= non_ascii && kana > suspicious * 3
}

/// Whether the bytes are plausible as Windows-1252. Western words never have four accented letters
/// in a row, or a symbol before a letter.
fn looks_western(bytes: &[u8]) -> bool {
    let text: Vec<char> = WINDOWS_1252.decode_without_bom_handling(bytes).0.chars().collect();
    let is_symbol = |c: char| "ƒ‚†‡ˆ‰¢¤¥¦§¨¬¯±³¶¸¹¼½¾÷".contains(c);

    let has_control = text.iter().any(|c| ('\u{80}'..='\u{9f}').contains(c));
    let has_accent_run = text.windows(4).any(|run| run.iter().all(|c| !c.is_ascii()));
    let has_symbol_before_letter =
        text.windows(2).any(|pair| is_symbol(pair[0]) && pair[1].is_alphabetic());
    !has_control && !has_accent_run && !has_symbol_before_letter
}

/// The real encoding of a tag whose bytes were read as Latin-1.
#[derive(Clone, Copy)]
pub(crate) struct CodePage(&'static Encoding);

impl CodePage {
    /// Detects the encoding from all fields together, since one field is often too short.
    pub(crate) fn of<'a>(fields: impl Iterator<Item = &'a str>) -> Self {
        let fields = fields.filter_map(latin1_bytes).filter(|bytes| as_utf8(bytes).is_none());
        let mut sample = fields.collect::<Vec<_>>().join(&b' ');
        sample.push(b' ');
        Self(code_page(&sample))
    }

    /// Decodes a field again, as UTF-8 if that is valid, and otherwise in this code page.
    pub(crate) fn repair(self, field: &str) -> String {
        let Some(bytes) = latin1_bytes(field) else { return field.to_owned() };
        match as_utf8(&bytes) {
            Some(text) => text.trim_start_matches('\u{feff}').to_owned(),
            None => self.0.decode_without_bom_handling(&bytes).0.into_owned(),
        }
    }
}

/// Reads the bytes as UTF-8. A full ID3v1 field may end in the middle of a character.
fn as_utf8(bytes: &[u8]) -> Option<&str> {
    const ID3V1_FIELD_BYTES: usize = 30;

    match std::str::from_utf8(bytes) {
        Ok(text) => Some(text),
        Err(error) if error.error_len().is_none() && bytes.len() == ID3V1_FIELD_BYTES => {
            std::str::from_utf8(&bytes[..error.valid_up_to()]).ok().filter(|text| !text.is_ascii())
        }
        Err(_) => None,
    }
}

/// Recovers the bytes of text that was read as Latin-1. Returns `None` for any other text.
fn latin1_bytes(text: &str) -> Option<Vec<u8>> {
    text.chars().map(|c| u8::try_from(c).ok()).collect()
}

#[cfg(test)]
mod tests {
    use encoding_rs::{GBK, IBM866, WINDOWS_1251};

    use super::*;

    #[test]
    fn hiragana_and_cyrillic_are_told_apart() {
        let japanese = [
            "さくら",
            "あい",
            "ありがとう",
            "おかえり",
            "赤いくつ",
            "うたかた (Live)",
            "いのちの歌",
            "恋するうた",
            "青い空",
        ];
        let others = [
            (IBM866, "Весна на улице"),
            (IBM866, "Валя Ветрова"),
            (WINDOWS_1251, "Весна на улице"),
            (GBK, "让一切随风"),
        ];

        for (encoding, title) in japanese.map(|title| (SHIFT_JIS, title)).into_iter().chain(others)
        {
            let field: String = encoding.encode(title).0.iter().copied().map(char::from).collect();
            assert_eq!(CodePage::of([field.as_str()].into_iter()).repair(&field), title);
        }
    }
}
