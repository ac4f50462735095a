//! Join tokens, as people paste them.
#![no_main]

use jam_api::config::JoinToken;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let digits = "ab".repeat(48);
    for text in [text.to_owned(), format!("jam1_{text}_{digits}"), format!("jam1_a:1_{text}")] {
        if let Ok(token) = text.parse::<JoinToken>() {
            assert_eq!(token.reveal().parse(), Ok(token));
        }
    }
});
