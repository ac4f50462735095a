//! The header in which a server names a download, of any bytes.
#![no_main]

#[path = "../../../client/commands/src/queue/add/files/downloads/disposition.rs"]
mod disposition;

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let header = jam_media::decode_text(bytes);
    for start in ["", "attachment; filename=", "attachment; filename*=UTF-8''"] {
        let name = disposition::stated_name(&format!("{start}{header}"));
        assert!(name.is_none_or(|name| !name.contains('/')));
    }
});
