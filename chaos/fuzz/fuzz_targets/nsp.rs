//! Navidrome's smart playlists, in any encoding.
#![no_main]

use jam_files::nsp::{self, Rule};
use libfuzzer_sys::fuzz_target;

fn is_printable(rule: &Rule) -> bool {
    !rule.value.contains(char::is_control) && rule.rules.iter().all(is_printable)
}

fuzz_target!(|bytes: &[u8]| {
    match nsp::parse(&jam_files::decode_text(bytes)) {
        Ok(list) => {
            assert!(!list.rules.is_empty() && list.rules.iter().all(is_printable));
            assert!(!(list.name + &list.comment).contains(char::is_control));
        }
        Err(error) => assert!(!error.to_string().contains(char::is_control)),
    }
});
