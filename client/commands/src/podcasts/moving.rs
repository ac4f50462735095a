//! Moves this machine's subscriptions into the cluster, and keeps the files of the moved ones in
//! step with it.
//!
//! A moved subscription's file keeps its URL. So it can be handed over again to a restored cluster
//! that lacks the subscription, or the key to its URL.

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_podcasts::subscription::Subscription;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1 as wire;
use jam_world::World;

use super::remote;
use super::service::Service;
use crate::common::file_failures::ends_command;

/// After a refusal, only a refresh offers a subscription again within this time.
const OFFER_PAUSE_SECS: i64 = 86_400;
/// The room in a request for all but the URL and the handover.
const REQUEST_MARGIN_BYTES: usize = 1 << 10;

/// Which of this machine's subscriptions are offered to the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    All,
    NotRecentlyRefused,
}

/// Offers this machine's subscriptions to the cluster, and sets `service.remote`. Without a quorum
/// it does nothing, so that commands which only read still work.
pub(super) async fn synchronize(service: &mut Service<'_>, offer: Offer) -> Result<(), Failure> {
    // The files are read first, so that none is newer than the list and counts as unsubscribed.
    // A damaged one must not hold up the others. A refresh reports it.
    let keys = service.store.keys()?;
    let files: Vec<_> = keys.iter().filter_map(|key| service.store.read(key).ok()?).collect();
    let request = wire::ListSubscriptionsRequest { current: true, ..Default::default() };
    let Ok(kept) = remote::list(service, request).await else { return Ok(()) };
    service.remote = kept;

    for show in files {
        let kept = service.remote.iter().find(|kept| kept.key == show.key);
        let is_gone = kept.is_none() && (service.is_remote(&show) || show.url.is_empty());
        let is_kept = kept.is_some_and(|kept| !kept.lost) && !show.moved_to.is_empty();
        if is_gone {
            let _lock = service.store.lock(&show.key, service.output).await?;
            service.store.remove(&show.key)?;
        } else if !is_kept && may_offer(service, &show, offer) {
            match hand_over(service, &show.key).await {
                Err(failure) if ends_command(&failure) => break,
                outcome => outcome?,
            }
        }
    }

    for kept in service.remote.clone() {
        mirror(service, &kept, "").await?;
    }
    Ok(())
}

/// Creates or updates the file of a subscription that the cluster keeps. `url` is empty unless it
/// was just given. The file of one that this machine keeps under the same key stays as it is.
pub(super) async fn mirror(
    service: &Service<'_>,
    kept: &wire::Subscription,
    url: &str,
) -> Result<(), Failure> {
    let is_settled = |show: &Subscription| {
        let has_names = show.feed.title == kept.title && show.feed.author == kept.author;
        let has_url = url.is_empty() || show.url == url;
        show.moved_to.is_empty() || (service.is_remote(show) && has_names && has_url)
    };
    // The key becomes a file name. A damaged file is replaced, since the cluster has its contents.
    let is_hex = !kept.key.is_empty() && kept.key.bytes().all(|byte| byte.is_ascii_hexdigit());
    let read = || service.store.read(&kept.key).unwrap_or_default();
    if !is_hex || read().as_ref().is_some_and(is_settled) {
        return Ok(());
    }

    let _lock = service.store.lock(&kept.key, service.output).await?;
    let mut show = read().unwrap_or_default();
    show.key.clone_from(&kept.key);
    show.moved_to = service.cluster_id();
    show.feed.title.clone_from(&kept.title);
    show.feed.author.clone_from(&kept.author);
    if !url.is_empty() {
        url.clone_into(&mut show.url);
    }
    service.store.write(&show)
}

/// An account's files belong to its cluster. Those of a mere name are used with any cluster, so
/// their URLs go only to the one that has had the subscription or its episodes.
fn may_offer(service: &Service<'_>, show: &Subscription, offer: Offer) -> bool {
    let home = if show.moved_to.is_empty() { &show.cluster } else { &show.moved_to };
    let is_trusted = service.options.login.is_some() || *home == service.cluster_id();
    let is_due = offer == Offer::All || !is_recently_refused(show);
    is_trusted && is_due && !show.url.is_empty() && show.survives_trimming()
}

fn is_recently_refused(show: &Subscription) -> bool {
    (0..OFFER_PAUSE_SECS).contains(&(now_unix() - show.refused_unix))
}

/// Offers one subscription with all that is known of its episodes, so that none is fetched again.
async fn hand_over(service: &mut Service<'_>, key: &str) -> Result<(), Failure> {
    let _lock = service.store.lock(key, service.output).await?;
    let Some(mut show) = service.store.read(key)? else { return Ok(()) };
    show.known.learn(&show.feed.episodes);

    let mut known = show.trimmed();
    known.moved_to.clone_from(&show.moved_to);
    // Uploads to another cluster don't count.
    if show.cluster != service.cluster_id() {
        known.delivered.clear();
    }
    let handover = serde_json::to_string(&known).unwrap_or_default();
    if handover.len() + show.url.len() + REQUEST_MARGIN_BYTES > REQUEST_BYTES_MAX {
        return Ok(());
    }

    let latest = if show.moved_to.is_empty() { show.latest } else { None };
    let kept = match remote::subscribe(service, &show.url, latest, handover).await {
        Ok(kept) => kept,
        Err(failure) if ends_command(&failure) => return Err(failure),
        Err(_) if is_recently_refused(&show) => return Ok(()),
        Err(_) => {
            show.refused_unix = now_unix();
            return service.store.write(&show);
        }
    };

    service
        .output
        .remark(&format!("the cluster refreshes {} from now on", text::clean(&kept.title)));
    // The cluster may have had this feed already, under another key.
    if kept.key == show.key {
        show.moved_to = service.cluster_id();
        service.store.write(&show)?;
    } else {
        service.store.remove(key)?;
    }
    service.remote.retain(|other| other.key != kept.key);
    service.remote.push(kept);
    Ok(())
}

pub(super) fn now_unix() -> i64 {
    World::real().clock.unix_secs()
}
