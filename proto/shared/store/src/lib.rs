//! Object stores by their URL: `s3://BUCKET/PREFIX`, or `file:///FOLDER`. The songs' mirror and
//! backups are kept in them.

#[cfg(feature = "s3")]
mod timeouts;
mod url;

use std::sync::Arc;

use object_store::ObjectStore;
use object_store::path::Path;

pub use url::StoreUrl;

/// An upload that is slower than this times out. On a 0.5 Mbit/s uplink, the mirror's part and a
/// backup's two get twice this each.
pub const UPLOAD_BYTES_PER_SEC_MIN: u64 = 10_000;

/// An open store: the result of [`StoreUrl::open`].
#[derive(Clone, Debug)]
pub struct Store {
    /// The bucket or the folder.
    pub objects: Arc<dyn ObjectStore>,
    /// The prefix in it.
    pub base: Path,
}

/// Formats an error and its chain of sources as one line.
pub fn describe(error: &dyn std::error::Error) -> String {
    let mut line = error.to_string();
    let mut source = error.source();
    while let Some(error) = source {
        let more = error.to_string();
        // Some libraries repeat the source in the error that wraps it.
        if !line.contains(&more) {
            line = format!("{line}: {more}");
        }
        source = error.source();
    }

    // Stores respond with XML, which has line breaks.
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}
