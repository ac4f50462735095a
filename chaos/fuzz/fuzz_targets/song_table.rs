//! Lists of songs as CSV, in any encoding.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let text = jam_files::decode_text(bytes);
    for header in ["", "Title,Artist,ISRC,Time,Duration (ms)\n"] {
        for song in jam_files::table::parse(&format!("{header}{text}")).unwrap_or_default() {
            assert!(!song.title.is_empty() || !song.isrc.is_empty());
            assert!(!song.title.contains(['\r', '\n']));
        }
    }
});
