//! A bridge's state file.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_bridge::fuzz::state(bytes));
