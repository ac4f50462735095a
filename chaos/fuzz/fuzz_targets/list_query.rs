//! The type, the order and the filters of a list.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_cluster::node::fuzz::list_query(bytes));
