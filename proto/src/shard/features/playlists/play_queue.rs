//! The queue that a person's app saves, so that another app can continue it.

use std::sync::Arc;

use super::entries::expect_batch;
use super::invalid;
use crate::author::User;
use crate::command::Rejection;
use crate::limits::USER_NAME_BYTES_MAX;
use crate::playlists::Playlists;
use crate::wire::v1::SavedPlayQueue;

impl Playlists {
    /// A person's saved queue. It gives no access to its songs, and does not keep them.
    pub fn play_queue_of(&self, user: &User) -> Option<&SavedPlayQueue> {
        self.play_queues.get(user).map(AsRef::as_ref)
    }

    /// Replaces the play queue that an app has saved for a person. Only its growth counts against
    /// the cluster's limit.
    pub(super) fn save_play_queue(
        &mut self,
        queue: &SavedPlayQueue,
        user: &User,
    ) -> Result<(), Rejection> {
        expect_batch(queue.items.len())?;
        if queue.current as usize >= queue.items.len().max(1) {
            return Err(invalid("the current song must be in the play queue"));
        }
        if queue.app.len() > USER_NAME_BYTES_MAX {
            return Err(invalid(format!("an app's name may have {USER_NAME_BYTES_MAX} bytes")));
        }

        let saved = self.play_queue_of(user).map_or(0, |saved| saved.items.len());
        self.expect_records(queue.items.len().saturating_sub(saved), [user])?;
        self.put_play_queue(user, Arc::new(queue.clone()));
        Ok(())
    }
}
