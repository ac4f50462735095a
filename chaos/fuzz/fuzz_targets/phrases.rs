//! The node's texts, with the names and titles in them, as they are matched for a page.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| jam_cluster::node::fuzz::phrases(text));
