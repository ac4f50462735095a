//! Checks that songs could be copied again from their sources.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::ItemId;
use jam_proto::shard::Shard;
use jam_proto::wire::peer::v1::SourceItems;
use tokio::time::timeout;

use super::copy::{Location, locate};
use super::peers::answer;
use super::root::{Lane, not_responding};
use super::{Sources, stamp};

const VERIFY_TIMEOUT: Duration = Duration::from_secs(15);

impl Sources {
    /// The items whose files are present and unchanged right now, in the given order.
    pub async fn verify(&self, items: &[ItemId]) -> Vec<ItemId> {
        let state = self.changes.group.read(Shard::clone);
        let mut by_source = BTreeMap::<_, SourceItems>::new();
        for item in items {
            if let Ok(Location { source, node, .. }) = locate(&state, *item) {
                by_source.entry((source, node)).or_default().items.push(item.0);
            }
        }

        let mut present = Vec::new();
        for ((_, node), items) in by_source {
            match self.verify_at(node, items).await {
                Ok(verified) => present.extend(verified.items),
                Err(error) => tracing::debug!(node, %error, "could not verify the files of copies"),
            }
        }

        present.sort_unstable();
        items.iter().copied().filter(|item| present.binary_search(&item.0).is_ok()).collect()
    }

    async fn verify_at(&self, node: u64, items: SourceItems) -> Result<SourceItems, ApiError> {
        if node == self.changes.group.node_id() {
            return timeout(VERIFY_TIMEOUT, self.verify_here(items))
                .await
                .map_err(|_| not_responding())?;
        }
        let (mut client, request) = self.call(node, items)?;
        answer(node, VERIFY_TIMEOUT, client.verify_items(request)).await
    }

    /// Returns those of the items that this node could copy again now: their file is unchanged, or
    /// their server still serves them.
    pub(super) async fn verify_here(&self, asked: SourceItems) -> Result<SourceItems, ApiError> {
        let state = self.changes.current().await?;
        let mut items = Vec::new();
        for item in asked.items {
            let Ok((folder, song)) = self.locate_here(&state, ItemId(item)) else { continue };
            if let Some(server) = &folder.server {
                if Self::open_remote(server, &song).await.is_ok() {
                    items.push(item);
                }
                continue;
            }

            let file = song.file.unwrap_or_default();
            let is_current = folder.root.clone().run(Lane::Serve, move |root| {
                root.open(stamp::path(&file.path))
                    .is_ok_and(|(_, stat)| stamp::is_current(&file, &stat))
            });
            if is_current.await? {
                items.push(item);
            }
        }
        Ok(SourceItems { items })
    }
}
