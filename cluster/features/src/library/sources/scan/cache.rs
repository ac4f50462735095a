//! What a folder's scans have derived from the catalog, and keep for the next.

use std::mem::take;

use jam_proto::library::SourceId;

use crate::changes::Changes;
use crate::library::sources::walk::KnownFiles;

#[derive(Default)]
pub(super) struct Cache {
    pub files: KnownFiles,
}

impl Cache {
    /// Reads the new songs at once, so that a large scan does not slow down the next small one.
    pub async fn follow(&mut self, changes: &Changes, source: SourceId) {
        let library = changes.group.read(|state| state.library().clone());
        let mut files = take(&mut self.files);
        let follow = move || {
            files.follow(&library, source);
            files
        };
        // After a failure, the next scan reads them all.
        self.files = changes.compute(follow).await.unwrap_or_default();
    }
}
