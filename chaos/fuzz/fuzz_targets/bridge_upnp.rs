//! A renderer's SSDP answers and XML.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| jam_bridge::fuzz::upnp(bytes));
