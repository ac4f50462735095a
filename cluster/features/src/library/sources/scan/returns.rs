//! Gives a file that has returned its own item back.
//!
//! While a disk is away, a new copy of one of its files looks like a move, and takes the item.

use jam_engine::error::api_error::ApiError;
use jam_proto::library::Library;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemPair;

use super::Scan;

impl Scan<'_> {
    pub(super) async fn hand_back_files(&mut self) -> Result<(), ApiError> {
        let state = self.changes.group.read(Shard::clone);
        if state.library().revision() == self.library.revision() {
            return Ok(());
        }

        let earlier = self.library.clone();
        for swap in self.changes.compute(move || swaps(state.library(), &earlier)).await? {
            self.has_arrivals = true;
            self.batch.swap_files(swap).await?;
        }
        self.batch.commit().await
    }
}

/// For each file that was found since `earlier` at the former path of an item: that item, and the
/// item that has the file.
fn swaps(library: &Library, earlier: &Library) -> Vec<ItemPair> {
    // This spares a first scan from decoding every song.
    let is_first_scan = earlier.item_count() == 0;
    if is_first_scan {
        return Vec::new();
    }

    let mut swaps = Vec::new();
    for (old, new) in library.changed_since(earlier) {
        let Some(found) = new.filter(|new| !new.is_missing) else { continue };
        let is_unchanged = old.is_some_and(|old| {
            !old.is_missing && old.source == found.source && old.has_details_of(found)
        });
        if !is_unchanged && let Some(owner) = library.former_owner(found) {
            swaps.push(ItemPair { item: owner.id.0, other: found.id.0 });
        }
    }
    swaps
}
