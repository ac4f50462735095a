//! The code that approves a device, as somebody types it.
#![no_main]

libfuzzer_sys::fuzz_target!(|typed: &str| jam_cluster::node::fuzz::device_code(typed));
