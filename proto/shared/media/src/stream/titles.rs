//! The encoding of a station's titles, which no server states.

use encoding_rs::{Encoding, WINDOWS_1252};

use crate::text::code_page;

/// After this many bytes of titles the code page stays, which bounds the work of detecting it.
const SAMPLE_BYTES: usize = 8192;

/// Decodes the titles of one station. A title is often too short to show its code page, so the
/// earlier ones count too.
#[derive(Default)]
pub struct TitleDecoder {
    /// The first titles that are not UTF-8, one on each line.
    sample: Vec<u8>,
    code_page: Option<&'static Encoding>,
}

impl TitleDecoder {
    /// Decodes the next title.
    pub fn decode(&mut self, title: &[u8]) -> String {
        if let Ok(text) = std::str::from_utf8(title) {
            return text.to_owned();
        }

        // A repeated title is no further evidence.
        let is_repeated = self.sample.split(|byte| *byte == b'\n').any(|line| line == title);
        if !is_repeated && self.sample.len() < SAMPLE_BYTES {
            self.sample.extend_from_slice(title);
            self.sample.push(b'\n');
            self.code_page = Some(code_page(&self.sample));
        }
        self.code_page.unwrap_or(WINDOWS_1252).decode_without_bom_handling(title).0.into_owned()
    }
}

/// Repairs UTF-8 that was read as Latin-1 or Windows-1252, such as `MÃ¶wen`. Other text stays.
pub fn undo_double_encoding(text: &str) -> String {
    // Correct text such as `CAFÉ’S` or `„Gruß“` would turn into phonetic signs or rare scripts.
    let is_unlikely =
        |letter: char| matches!(letter, '\u{250}'..='\u{2ff}' | '\u{700}'..='\u{7ff}');

    let bytes: Option<Vec<u8>> = text.chars().map(western_byte).collect();
    match bytes.map(String::from_utf8) {
        Some(Ok(repaired)) if !repaired.contains(is_unlikely) => repaired,
        _ => text.to_owned(),
    }
}

/// The byte of a letter in Latin-1, or else in Windows-1252.
fn western_byte(letter: char) -> Option<u8> {
    if let Ok(byte) = u8::try_from(letter) {
        return Some(byte);
    }

    let mut buffer = [0; 4];
    let (bytes, _, is_unmappable) = WINDOWS_1252.encode(letter.encode_utf8(&mut buffer));
    if is_unmappable { None } else { bytes.first().copied() }
}

#[cfg(test)]
mod tests {
    use encoding_rs::WINDOWS_1251;

    use super::*;

    #[test]
    fn earlier_titles_decide_the_code_page_of_a_short_one() {
        let mut decoder = TitleDecoder::default();
        for title in ["Весна на улице, и снова светит солнце", "Би-7 - Ты"]
        {
            assert_eq!(decoder.decode(&WINDOWS_1251.encode(title).0), title);
        }
        assert_eq!(decoder.decode("Björk".as_bytes()), "Björk");
    }

    #[test]
    fn a_repeated_title_counts_once() {
        let mut decoder = TitleDecoder::default();
        for _ in 0..30 {
            assert_eq!(decoder.decode(b"Caf\xe9"), "Café");
        }
        assert_eq!(decoder.sample, b"Caf\xe9\n");
    }
}
