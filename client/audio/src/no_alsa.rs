//! Replaces `alsa.rs` on systems without ALSA, where nothing prints and no output has an ALSA
//! definition.

use std::collections::BTreeMap;

pub(crate) fn capture_messages<T>(work: impl FnOnce() -> T) -> T {
    work()
}

pub(super) fn is_silent(_pcm: &str) -> bool {
    false
}

pub(super) fn definitions() -> BTreeMap<String, String> {
    BTreeMap::new()
}
