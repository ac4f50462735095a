//! Reads a subscription's feed from this machine.

use jam_listener::error::Failure;
use jam_podcasts::feed::Feed;
use jam_podcasts::fetch::{Limits, Request};
use jam_podcasts::subscription::{self, Ask, Read, Subscription};

use super::service::{Service, blocking, failure};

/// Updates the subscription's address and version, and returns its feed if that has changed.
pub(super) async fn read_feed(
    show: &mut Subscription,
    also_allowed: &[String],
) -> Result<Option<Feed>, Failure> {
    let allowed = [&show.allowed[..], also_allowed].concat();
    subscription::read_feed(show, |ask| read_at(ask, &allowed)).await
}

/// Gives the address of a `new` subscription to one on this machine that has the same show and
/// server, and whose own address no longer works. Returns its key.
pub(super) async fn replace_outdated_address(
    service: &Service<'_>,
    new: &Subscription,
    feed: &Feed,
) -> Result<Option<String>, Failure> {
    for mut old in service.store.all()? {
        let is_similar = old.is_same_show(feed) && old.has_origin_of(&new.url);
        let is_kept_here = old.moved_to.is_empty();
        if !is_similar || !is_kept_here || read_feed(&mut old, &new.allowed).await.is_ok() {
            continue;
        }

        let _lock = service.store.lock(&old.key, service.output).await?;
        let Some(mut show) = service.store.read(&old.key)? else { continue };
        show.take_address_of(new);
        service.store.write(&show)?;
        return Ok(Some(show.key));
    }
    Ok(None)
}

async fn read_at(ask: Ask, allowed: &[String]) -> Result<Read, Failure> {
    let request =
        Request { url: &ask.url, allowed, limits: Limits::FEED, known: ask.known.clone() };
    let mut body = Vec::new();
    let fetched = request.fetch(&mut body).await.map_err(failure)?;

    let home = fetched.home;
    let Some((base, version)) = fetched.changed else { return Ok(ask.unchanged(home)) };
    blocking(move || ask.parse(&body, &base, home, version).map_err(failure)).await
}
