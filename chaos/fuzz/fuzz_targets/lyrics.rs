//! LRC and plain lyrics, in any encoding.
#![no_main]

use jam_files::lyrics::{LINES_MAX, Lyrics};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let lines = Lyrics::parse(&jam_files::decode_text(bytes)).unwrap_or_default().lines;
    assert!(lines.len() <= LINES_MAX && lines.is_sorted_by_key(|line| line.start_ms));
    assert!(lines.iter().all(|line| !line.text.contains(char::is_control)));
});
