//! A song's path of any bytes gives a printable title.
#![no_main]

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use jam_files::layout::Implied;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Implied { title, artist, album, .. } = Implied::by(OsStr::from_bytes(bytes).as_ref());
    assert!(!title.is_empty());
    assert!(![title, artist, album].concat().contains(char::is_control));
});
