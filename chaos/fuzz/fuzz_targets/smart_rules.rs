//! The rules, the order and the limit of a smart playlist.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_cluster::node::fuzz::smart_rules(bytes));
