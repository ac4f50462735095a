//! Records the authority of a machine that joined before machines had their own.

use std::future::pending;
use std::time::Duration;

use jam_engine::group::shard::IdleBackoff;
use jam_proto::wire::log::v1::MachineKey;
use jam_trust::FOUNDER;

use super::EnrollmentService;

const CHECK_EVERY: Duration = Duration::from_millis(500);

impl EnrollmentService {
    /// Commits this machine's key once it has an authority. From then on the founder's word no
    /// longer counts for this machine. Runs for as long as the node does.
    pub async fn record_own_key(self) {
        let group = &self.cluster.group;
        let node = group.node_id();
        let Ok(issuer) = self.issuer() else { return pending().await };

        let mut idle_backoff = IdleBackoff::default();
        while node != FOUNDER && group.read(|shard| shard.machine_key(node).is_none()) {
            let key = issuer.authority().map(|own| MachineKey { node, key: own.public_key().0 });
            if let Some(key) = key
                && let Err(error) = self.commit_key(key).await
            {
                tracing::debug!(%error, "this machine's authority is not recorded yet");
            }
            idle_backoff.pause(group, CHECK_EVERY).await;
        }
        pending().await
    }
}
