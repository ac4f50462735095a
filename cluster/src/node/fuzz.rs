//! Invariants of the node's private parsers, for any input. The fuzz targets call these checks.

use jam_engine::error::api_error::ApiError;
use jam_features::library::catalog::{Query, check_rules};
use jam_people::parse_code;
use jam_proto::wire::v1::{BrowseRequest, SmartRules};
use prost::Message;

// The limits that the parsers must enforce.
const WORDS_BYTES_MAX: usize = 200;
const RATING_MAX: u32 = 5;
const RULES_MAX: usize = 200;
const ORDER_KEYS_MAX: usize = 6;
const SONGS_MAX: u32 = 100_000;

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
        Err(error) => assert!(matches!(error, ApiError::Invalid(_))),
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
            assert!(matches!(error, ApiError::Invalid(_)));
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
        Err(error) => assert!(matches!(error, ApiError::Invalid(_))),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_device_code_is_refused_or_canonical(typed in "([b-dB-D][ .–-]?){7,8}.?|.{0,12}") {
            super::device_code(&typed);
        }
    }
}
