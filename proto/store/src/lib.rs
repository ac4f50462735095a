//! Object stores by their URL: `s3://BUCKET/PREFIX`, or `file:///FOLDER`. The songs' mirror and backups are kept in them.

mod url;

use std::sync::Arc;

use object_store::ObjectStore;
use object_store::path::Path;

pub use url::StoreUrl;

/// What a [`StoreUrl`] names.
#[derive(Clone, Debug)]
pub struct Store {
    /// The bucket or the folder.
    pub objects: Arc<dyn ObjectStore>,
    /// The prefix in it.
    pub base: Path,
}

/// An error and all that it came from, in one line.
pub fn told(error: &dyn std::error::Error) -> String {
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
    // Stores answer with XML.
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}
