//! A run's history of any text. If it parses, it round-trips, and is displayed and checked without
//! a panic.
#![no_main]

use jam_chaos::history::History;
use jam_chaos::promises::all::{Bounds, check};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Ok(history) = History::read(bytes) else { return };
    let mut written = Vec::new();
    history.write(&mut written).expect("into memory");
    assert_eq!(History::read(written.as_slice()).expect("just written"), history);
    let checked = check(&history, &Bounds::default());
    checked.explain(&history);
});
