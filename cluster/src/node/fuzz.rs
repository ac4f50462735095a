//! Invariants of the node's private parsers, for any input. The fuzz targets call these checks.

use jam_api::calls::phrases::header;
use jam_features::library::catalog::{Query, check_rules};
use jam_people::parse_code;
use jam_proto::error_code::ErrorCode;
use jam_proto::phrase::Phrase;
use jam_proto::wire::v1::{BrowseRequest, SmartRules};
use prost::Message;
use serde_json::{Value, json};

// The limits that the parsers must enforce.
const WORDS_BYTES_MAX: usize = 200;
const RATING_MAX: u32 = 5;
const RULES_MAX: usize = 200;
const ORDER_KEYS_MAX: usize = 6;
const SONGS_MAX: u32 = 100_000;
const PHRASE_HEADER_BYTES_MAX: usize = 1500;

/// An encoded `BrowseRequest` is refused as invalid, or is within the limits.
pub fn list_query(bytes: &[u8]) {
    let Ok(request) = BrowseRequest::decode(bytes) else { return };
    let arrangement = request.arrangement.unwrap_or_default();

    match Query::parse(&request.r#type, &request.within, &request.role, &arrangement) {
        Ok(_) => {
            assert!(arrangement.words.len() <= WORDS_BYTES_MAX);
            assert!(arrangement.rating_min <= RATING_MAX);
            assert!(arrangement.year_max == 0 || arrangement.year_min <= arrangement.year_max);
        }
        Err(error) => assert_eq!(error.code(), ErrorCode::Invalid),
    }
}

/// Encoded `SmartRules` are refused as invalid, or are within the limits.
pub fn smart_rules(bytes: &[u8]) {
    let Ok(rules) = SmartRules::decode(bytes) else { return };
    match check_rules(&rules) {
        Ok(()) => {
            assert!(rules.rules.len() <= RULES_MAX);
            assert!(rules.order.len() <= ORDER_KEYS_MAX);
            assert!(rules.limit <= SONGS_MAX);
        }
        Err(error) => {
            assert_eq!(error.code(), ErrorCode::Invalid);
            assert!(!error.to_string().contains(char::is_control));
        }
    }
}

/// A typed device code is refused as invalid, or has one canonical form.
pub fn device_code(typed: &str) {
    match parse_code(typed) {
        Ok(code) => {
            assert_eq!(code.replace(|letter: char| letter.is_ascii_uppercase(), "X"), "XXXX-XXXX");
            assert_eq!(parse_code(&code.to_ascii_lowercase()), Ok(code));
        }
        Err(error) => assert_eq!(error.code(), ErrorCode::Invalid),
    }
}

/// A header carries a phrase unchanged, in printable ASCII.
pub fn phrases(text: &str) {
    let phrase = Phrase::other(text);
    let Some(header) = header(&phrase) else { return };
    assert!(header.len() <= PHRASE_HEADER_BYTES_MAX);
    assert!(header.as_bytes().iter().all(|byte| (b' '..=b'~').contains(byte)));
    let carried: Value = serde_json::from_slice(header.as_bytes()).expect("a header is JSON");
    assert_eq!(carried, json!(phrase));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    /// Any text, with many of the characters that a header must escape.
    const TEXT: &str = "([\"{}\r\n\u{7f}é🎵]|.){0,24}";

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_device_code_is_refused_or_canonical(typed in "([b-dB-D][ .–-]?){7,8}.?|.{0,12}") {
            super::device_code(&typed);
        }

        #[test]
        fn a_header_carries_any_phrase(text in TEXT) {
            super::phrases(&text);
        }
    }
}
