//! Withdraws the songs that earlier releases made of Jam's own files, such as those of a backup.
//!
//! No scan indexes such a file any more, so each search runs once after the node has started. The
//! catalog alone reveals most of these songs, also in a source that nobody reads now. The rest need
//! a look at the disk.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_files::own;
use jam_proto::ids::TrackId;
use jam_proto::library::Item;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::folder_change::Kind;
use jam_proto::wire::log::v1::{WithdrawItems, WithdrawnItem};
use tokio::time::sleep;

use super::Sources;
use super::batch::folder_change;
use super::folder::Folder;
use super::headers::has_own_contents;
use super::root::{Lane, Root};
use super::walk::name;
use crate::changes::NO_CALLER;
use crate::library::details::path_of;

/// An item takes up to 51 bytes, so this many fit into an operation.
const ITEMS_PER_OPERATION: usize = 400;
const RETRY_AFTER: Duration = Duration::from_secs(5);

impl Sources {
    /// Withdraws the songs of all sources whose paths show that their files are Jam's.
    pub(super) async fn withdraw_by_path(&self) {
        let state = self.changes.group.read(Shard::clone);
        let search = move || {
            let is_own = |_: &Item, path: &Path| {
                let is_track = |track| state.track(&track).is_some();
                own::is_own_path(path) || track_in(name(path)).is_some_and(is_track)
            };
            find(state.library().items().map(AsRef::as_ref), is_own)
        };

        // This fails only while the node stops.
        let found = self.changes.compute(search).await.unwrap_or_default();
        self.withdraw(&found).await;
    }

    /// Withdraws the songs of a folder whose files turn out to be Jam's on the disk. This follows
    /// the first scan, which marks those that it leaves out as missing.
    pub(super) async fn withdraw_by_file(&self, folder: &Folder) {
        loop {
            folder.until(|state| state.active.is_some() && state.scanned_unix != 0).await;
            let source = folder.state.borrow().active;
            let library = self.changes.group.read(|state| state.library().clone());
            let search = move |root: &Root| {
                let songs = library.items().filter(|item| item.source == source);
                find(songs.map(AsRef::as_ref), |item, path| is_own_file(root, item, path))
            };

            match folder.root.clone().run(Lane::BulkScan, search).await {
                Ok(found) => return self.withdraw(&found).await,
                Err(_) => sleep(RETRY_AFTER).await,
            }
        }
    }

    /// Tries until it succeeds. A repeat changes nothing.
    async fn withdraw(&self, items: &[WithdrawnItem]) {
        for chunk in items.chunks(ITEMS_PER_OPERATION) {
            while let Err(error) = self.propose_withdrawal(chunk).await {
                tracing::debug!(%error, "could not withdraw songs yet");
                sleep(RETRY_AFTER).await;
            }
        }

        if !items.is_empty() {
            let songs = items.len();
            tracing::info!(songs, "withdrew songs from the library whose files Jam itself wrote");
        }
    }

    async fn propose_withdrawal(&self, items: &[WithdrawnItem]) -> Result<(), ApiError> {
        let kind = Kind::WithdrawItems(WithdrawItems { items: items.to_vec() });
        self.changes.propose(folder_change(NO_CALLER, kind)).await.map(drop)
    }
}

/// Blocks.
fn is_own_file(root: &Root, item: &Item, path: &Path) -> bool {
    let whole = root.path.join(path);
    // The file of a missing song may be gone, or be a link.
    let is_behind_link = || root.world.disk.resolve(&whole).is_ok_and(|to| own::is_own_path(&to));
    // A file that can't be read now is examined after the next start.
    (item.is_missing && (own::is_own_path(&whole) || is_behind_link()))
        || has_own_contents(root, path).unwrap_or(false)
}

/// The songs whose file `is_own`. A copy that was set aside is not of its item's file.
fn find<'a>(
    items: impl Iterator<Item = &'a Item>,
    is_own: impl Fn(&Item, &Path) -> bool,
) -> Vec<WithdrawnItem> {
    let withdrawn = |item: &Item| {
        let details = item.details();
        let is_local = details.file.as_ref().is_some_and(|file| file.remote_id.is_empty());
        let path = path_of(&details);
        (is_local && is_own(item, path)).then(|| WithdrawnItem {
            item: item.id.0,
            file_version: details.file_version(),
            track: track_in(name(path)).map(TrackId::to_wire).unwrap_or_default(),
        })
    };
    items
        .filter(|item| item.source.is_some() && !item.is_set_aside())
        .filter_map(withdrawn)
        .collect()
}

fn track_in(name: &OsStr) -> Option<TrackId> {
    own::hash_in(name).map(TrackId)
}
