//! Requests for a bridge's HTTP stream.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_bridge::fuzz::stream_request(bytes));
