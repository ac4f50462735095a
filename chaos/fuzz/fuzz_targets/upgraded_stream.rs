//! A node's answer to a listener's upgrade request, and the status at the end of the stream.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| jam_link::upgrade::check_parsers(input));
