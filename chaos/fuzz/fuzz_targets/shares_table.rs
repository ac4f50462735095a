//! Shares of recordings as CSV, in any encoding.
#![no_main]

use jam_files::shares::{isrc, parse};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let text = jam_files::decode_text(bytes);
    for start in ["", "ISRC,Holder,Share\n", "ISRC;Holder;Share\nDEA120600001;"] {
        for (code, shares) in parse(&format!("{start}{text}")).unwrap_or_default() {
            assert_eq!(isrc(&code), Some(code.clone()));
            assert!(!shares.is_empty());
            for share in shares {
                assert!(share.parts > 0);
                assert!(!share.holder.is_empty() && !share.holder.contains(char::is_control));
            }
        }
    }
});
