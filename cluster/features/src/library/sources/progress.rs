//! The progress of an item's copy, at the node that reads its source.

use std::time::Duration;

use jam_proto::library::ItemId;
use jam_proto::shard::Shard;
use jam_proto::wire::peer::v1::SourceItem;

use super::Sources;
use super::copy::locate;
use super::peers::answer;

/// Somebody waits for the answer, and asks again in a second.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

impl Sources {
    /// `None`: no copy is being made, or its node does not say.
    pub async fn copied_percent(&self, item: ItemId) -> Option<u32> {
        let state = self.changes.group.read(Shard::clone);
        let node = locate(&state, item).ok()?.node;
        if node == self.changes.group.node_id() {
            return self.copied_percent_here(item);
        }

        let (mut client, request) = self.call(node, SourceItem { item: item.0, size: 0 }).ok()?;
        answer(node, REPORT_TIMEOUT, client.report_copy(request)).await.ok()?.percent
    }

    pub(super) fn copied_percent_here(&self, item: ItemId) -> Option<u32> {
        self.preparations.find(&item).map(|progress| progress.percent())
    }
}
