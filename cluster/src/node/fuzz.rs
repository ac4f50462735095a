//! What must hold for any input to the node's private parsers. The fuzz targets call these checks.

use jam_engine::error::api_error::ApiError;
use jam_features::library::catalog::{Query, check_rules};
use jam_people::parse_code;
use jam_proto::wire::v1::{BrowseRequest, SmartRules};
use prost::Message;

/// An encoded `BrowseRequest` is refused as invalid, or is within the limits.
pub fn list_query(bytes: &[u8]) {
    let Ok(request) = BrowseRequest::decode(bytes) else { return };
    let how = request.arrangement.unwrap_or_default();
    match Query::parse(&request.r#type, &request.within, &request.role, &how) {
        Ok(_) => {
            assert!(how.words.len() <= 200 && how.rating_min <= 5);
            assert!(how.year_max == 0 || how.year_min <= how.year_max);
        }
        Err(error) => assert!(matches!(error, ApiError::Invalid(_))),
    }
}

/// Encoded `SmartRules` are refused as invalid, or are within the limits.
pub fn smart_rules(bytes: &[u8]) {
    let Ok(rules) = SmartRules::decode(bytes) else { return };
    match check_rules(&rules) {
        Ok(()) => {
            assert!(rules.rules.len() <= 200 && rules.order.len() <= 6 && rules.limit <= 100_000)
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
            assert_eq!(code.replace(|it: char| it.is_ascii_uppercase(), "X"), "XXXX-XXXX");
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
