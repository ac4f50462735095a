//! Reads a subscription's feed, and follows it to a new address.

use jam_listener::error::Failure;
use jam_podcasts::feed::{self, Feed};
use jam_podcasts::fetch::{Limits, Request, Version};
use jam_podcasts::{Url, target};

use super::service::{blocking, failure};
use super::store::Subscription;

/// How many announced moves one refresh follows.
const MOVES_MAX: usize = 3;
const FORMER_URLS_MAX: usize = 8;
const DAY_SECS: i64 = 86_400;

/// The result of fetching a feed from one address.
struct Read {
    /// The address after permanent redirects.
    url: String,
    version: Version,
    /// It is `None` if the feed has not changed.
    feed: Option<Feed>,
    /// The new address that the feed announces, if it has moved.
    announced: Option<Url>,
}

/// Updates the subscription's address and version, and returns its feed if that has changed.
pub(super) async fn read_feed(
    show: &mut Subscription,
    also_allowed: &[String],
) -> Result<Option<Feed>, Failure> {
    let allowed = [&show.allowed[..], also_allowed].concat();
    // The stored feed may lack entries that an earlier release could not read.
    let known = if show.known.is_empty() { Version::default() } else { show.version.clone() };

    let current = read_at(show, &show.url, &allowed, known).await;
    let mut read = match (current, show.former_urls.last()) {
        // Some hosts redirect "permanently" to an address that expires, so the original address is
        // tried too. If that does not help, the first failure is the one to report.
        (Err(failure), Some(original)) => {
            let read = read_at(show, original, &allowed, Version::default()).await.ok();
            let is_current = |read: &Read| {
                read.announced.is_none()
                    && newest_day(read.feed.as_ref()) >= newest_day(Some(&show.feed))
            };
            read.filter(is_current).ok_or(failure)?
        }
        (read, _) => read?,
    };
    move_to(show, &read.url);

    for _ in 0..MOVES_MAX {
        let Some(url) = read.announced.take().filter(|url| !show.has_had(url.as_str())) else {
            break;
        };
        match read_at(show, url.as_str(), &allowed, Version::default()).await {
            Ok(next) if newest_day(next.feed.as_ref()) >= newest_day(read.feed.as_ref()) => {
                read = next
            }
            // The new address is not ready, or the announcement is outdated. Forgetting the version
            // makes the next refresh read the announcement again.
            _ => read.version = Version::default(),
        }
        move_to(show, &read.url);
    }

    show.version = read.version;
    Ok(read.feed)
}

/// Fetches and parses the feed at `url`, unless it still has the `known` version.
async fn read_at(
    show: &Subscription,
    url: &str,
    allowed: &[String],
    known: Version,
) -> Result<Read, Failure> {
    let request = Request { url, allowed, limits: Limits::FEED, known };
    let mut body = Vec::new();
    let fetched = request.fetch(&mut body).await.map_err(failure)?;

    let urls = show.former_urls.iter().map(String::as_str).chain([show.url.as_str(), url]);
    let urls: Vec<_> = urls.filter_map(|url| target::parse(url).ok()).collect();
    let url = String::from(fetched.home);
    let Some((base, version)) = fetched.changed else {
        return Ok(Read { url, version: request.known, feed: None, announced: None });
    };

    let parse = move || feed::parse_with_move(&body, &urls, &base).map_err(failure);
    let (feed, announced) = blocking(parse).await?;
    Ok(Read { url, version, feed: Some(feed), announced })
}

/// The day of the newest episode. Feeds are compared by days, since hosts disagree about time
/// zones.
fn newest_day(feed: Option<&Feed>) -> Option<i64> {
    feed?.episodes.iter().map(|episode| episode.published_unix / DAY_SECS).max()
}

/// Changes a subscription's address, and remembers the previous one.
fn move_to(show: &mut Subscription, url: &str) {
    if show.url == url {
        return;
    }

    let previous = std::mem::replace(&mut show.url, url.to_owned());
    show.former_urls.retain(|former| former != url);
    show.former_urls.insert(0, previous);
    // The last address is the one that the user gave, so the one before it is dropped.
    if show.former_urls.len() > FORMER_URLS_MAX {
        show.former_urls.remove(FORMER_URLS_MAX - 1);
    }
}
