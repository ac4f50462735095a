//! An `artist.nfo`, in any encoding.
#![no_main]

use jam_files::artists::{BIOGRAPHY_CHARS_MAX, Nfo};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let nfo = Nfo::parse(&jam_files::decode_text(bytes));
    assert!(nfo.biography.chars().count() <= BIOGRAPHY_CHARS_MAX + 1);
    assert!(nfo.biography.chars().all(|it| it == '\n' || !it.is_control()));
    assert!(!nfo.name.contains(char::is_control));
});
