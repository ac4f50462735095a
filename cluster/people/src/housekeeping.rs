//! The background task that maintains the admin token, claims, rate limits and approvals.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::task::poll;

use super::claim::{self, OnClaim};
use super::directory::Directory;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Creates the admin token and commits claims, for as long as the node runs. A node that has
/// founded its cluster creates the first claim, and passes it to `founder`.
pub async fn keep_files(directory: Arc<Directory>, mut founder: Option<OnClaim>) {
    if founder.is_some()
        && let Err(error) = directory.in_folder(claim::propose).await
    {
        tracing::warn!(%error, "could not write the first setup code; `jamd claim` makes one");
    }

    let mut may_remind = founder.is_none();
    loop {
        if let Err(error) = directory.load_admin_token().await {
            tracing::debug!(%error, "there is no admin token yet");
        }

        poll::pause(POLL_INTERVAL).await;
        directory.limits.sweep();
        directory.sweep_approvals();
        directory.date_earlier_guests().await;

        match claim::commit(&directory).await {
            Ok(Some(secret)) => {
                if let Some(on_claim) = founder.take() {
                    on_claim(secret);
                }
            }
            Ok(None) => {}
            Err(error) => tracing::debug!(%error, "a setup code is not committed yet"),
        }

        if may_remind && remind_of_setup(&directory).await {
            may_remind = false;
        }
    }
}

/// Logs how to get a new setup code if the cluster has no operator. After a restart, the first code
/// may have expired or be gone from the log. Returns `false` if the check has to be repeated,
/// because this node could not catch up.
async fn remind_of_setup(directory: &Directory) -> bool {
    let has_operator = || directory.group.read(|shard| shard.people().has_operator());
    if has_operator() {
        return true;
    }
    // The reminder is only a hint, so it is also skipped if the folder can't be read.
    let Ok(Some(data)) = directory.in_folder(claim::folder_with_claim).await else { return true };

    let is_current = directory.catch_up().await.is_ok();
    if is_current && !has_operator() {
        tracing::info!(
            "this cluster has no operator yet; for a new setup code, run as this node's user: jamd claim --data {}",
            data.display()
        );
    }
    is_current
}
