//! A row of the kernel's tables of routes and IPv6 addresses, or its table of mounts.
#![no_main]

libfuzzer_sys::fuzz_target!(|table: &[u8]| {
    jam_lan::check_parsers(&String::from_utf8_lossy(table));
    #[cfg(target_os = "linux")]
    jam_world::fuzzing::check_mount_parser(table);
});
