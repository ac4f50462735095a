//! Reads a subscription's feed from this machine.

use jam_listener::error::Failure;
use jam_podcasts::feed::Feed;
use jam_podcasts::fetch::{Limits, Request};
use jam_podcasts::subscription::{self, Ask, Read, Subscription};

use super::service::{blocking, failure};

/// Updates the subscription's address and version, and returns its feed if that has changed.
pub(super) async fn read_feed(
    show: &mut Subscription,
    also_allowed: &[String],
) -> Result<Option<Feed>, Failure> {
    let allowed = [&show.allowed[..], also_allowed].concat();
    subscription::read_feed(show, |ask| read_at(ask, &allowed)).await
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
