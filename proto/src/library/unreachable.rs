//! The songs whose files can't be read now, but are expected back. Play orders skip them, but keep
//! them at their positions.

use super::{ItemId, Library};

impl Library {
    /// Whether an item's file is expected back: reading it fails, it is being written, or it has
    /// been missing for a short time.
    pub fn is_unreachable(&self, id: ItemId) -> bool {
        self.unreachable.contains(&id)
    }

    /// All unreachable items, by id.
    pub fn unreachable_items(&self) -> impl Iterator<Item = ItemId> {
        self.unreachable.iter().copied()
    }

    pub(crate) fn set_unreachable(&mut self, id: ItemId, is_unreachable: bool) {
        if self.is_unreachable(id) == is_unreachable {
            return;
        }

        self.revision += 1;
        if is_unreachable {
            self.unreachable.insert(id);
        } else {
            self.unreachable.remove(&id);
        }
    }
}
