//! A weekly time that was missed, in words.

use jam_proto::wire::v1::MissedTime;

use super::{dates, text};

pub fn miss(miss: &MissedTime) -> String {
    let outcome = if miss.partly { "fired only in part" } else { "did not fire" };
    let due = dates::minute(miss.due_unix);
    text::clean(&format!(
        "time {} ({}) {outcome} at {due}: {}",
        miss.time, miss.action, miss.reason
    ))
}
