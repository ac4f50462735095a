//! Downloads: encrypted songs on this device, their lease, and the plays that wait to be reported.
//!
//! Each login has a folder under `downloads` in the state folder:
//!
//! | File | Contents |
//! | --- | --- |
//! | `key` | The device key. All other files are encrypted under it |
//! | `lists` | What was downloaded, and the size limit |
//! | `ledger` | The lease and the plays |
//! | `positions` | Where the user stopped in each episode |
//! | `songs/NAME.audio`, `songs/NAME.info` | A song, or its beginning, and what is known of it |
//!
//! When somebody else's login takes its place, the folder waits for its owner as
//! `downloads/locked/PERSON.DEVICE`.

pub mod fetch;
pub mod ledger;
pub mod lists;
mod position;
pub mod positions;
mod sealed;
pub(crate) mod sharing;
pub mod source;
pub mod store;
