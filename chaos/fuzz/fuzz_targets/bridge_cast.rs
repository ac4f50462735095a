//! A Cast device's messages.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_bridge::fuzz::cast(bytes));
