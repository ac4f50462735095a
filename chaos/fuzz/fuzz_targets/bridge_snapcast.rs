//! Messages from a Snapcast client.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_bridge::fuzz::snapcast(bytes));
