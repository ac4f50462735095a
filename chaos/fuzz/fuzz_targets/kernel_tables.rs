//! A row of the kernel's tables of routes and IPv6 addresses.
#![no_main]

libfuzzer_sys::fuzz_target!(|row: &str| jam_lan::check_parsers(row));
