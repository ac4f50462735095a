//! Subscribing and refreshing. The cluster keeps the feeds that it can fetch, and this machine the
//! others. One feed or episode that fails does not stop the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::fs::File;
use std::io::{Read, stdin};
use std::path::Path;
use std::time::Duration;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_podcasts::feed::{Episode, Feed};
use jam_podcasts::opml::{self, Outline};
use jam_podcasts::subscription::{Held, LATEST_DEFAULT, Subscription};
use jam_podcasts::{key, target};
use jam_proto::error_code::ErrorCode;

use super::index::{Index, Listed, unknown};
use super::moving::{self, Offer};
use super::reading::{read_feed, replace_outdated_address};
use super::service::{Service, Summary, blocking, failure};
use super::store::Store;
use super::{elsewhere, remote, transfer};
use crate::common::file_failures::ends_command;

const REFRESH_INTERVAL: Duration = Duration::from_secs(3600);

/// The feeds that an argument names: a URL, `-` for a URL on standard input, or an OPML file.
pub(super) fn named_by(word: &str) -> Result<Vec<Outline>, Failure> {
    let mut url = word.to_owned();
    if word == "-" {
        url.clear();
        stdin().read_line(&mut url).map_err(|error| Failure::local("can't read the URL", error))?;
    } else if Path::new(word).is_file() {
        return listed_in(Path::new(word));
    }
    Ok(vec![Outline { title: String::new(), url }])
}

/// The feeds of an OPML file. Those without a title get a numbered one.
pub(super) fn listed_in(path: &Path) -> Result<Vec<Outline>, Failure> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(opml::BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| Failure::local("can't read the OPML file", error))?;

    let mut feeds = opml::parse(&bytes).map_err(failure)?;
    for (index, feed) in feeds.iter_mut().enumerate() {
        if feed.title.is_empty() {
            feed.title = format!("feed {}", index + 1);
        }
    }
    Ok(feeds)
}

pub(super) async fn subscribe(
    service: &mut Service<'_>,
    wanted: Vec<Outline>,
    latest: Option<u16>,
) -> Result<(), Failure> {
    let mut known = service.store.all()?;
    known.retain(|show| show.moved_to.is_empty() || service.is_remote(show));
    let mut keys = known.iter().flat_map(keys_by_url).collect();
    for Outline { title, url } in wanted {
        if let Err(failure) = subscribe_to(service, &url, latest, &mut keys).boxed_local().await {
            service.skip(&title, failure)?;
        }
    }
    service.outcome()
}

/// The current and former URLs of a subscription, each with its key.
fn keys_by_url(show: &Subscription) -> impl Iterator<Item = (String, String)> {
    show.former_urls.iter().chain([&show.url]).map(|url| (url.clone(), show.key.clone()))
}

/// Subscribes to one feed, or refreshes it if there is a subscription already. `keys` maps each
/// subscribed URL to its key.
async fn subscribe_to(
    service: &mut Service<'_>,
    url: &str,
    latest: Option<u16>,
    keys: &mut BTreeMap<String, String>,
) -> Result<(), Failure> {
    let url = String::from(target::parse(url).map_err(failure)?);
    if let Some(key) = keys.get(&url) {
        return refresh_one(service, key, latest, Chosen::ByName).await;
    }

    match remote::subscribe(service, &url, latest, String::new()).await {
        Ok(kept) => {
            moving::mirror(service, &kept, &url).await?;
            keys.insert(url, kept.key.clone());
            remote::report(service, kept, "subscribed to").await
        }
        Err(failure) if ends_command(&failure) => Err(failure),
        Err(failure) => {
            subscribe_here(service, url, latest, keys).await?;
            service.output.remark(&format!(
                "only this machine refreshes this feed, because the cluster can't: {failure}"
            ));
            Ok(())
        }
    }
}

/// Subscribes to a feed that this machine is to fetch.
async fn subscribe_here(
    service: &mut Service<'_>,
    url: String,
    latest: Option<u16>,
    keys: &mut BTreeMap<String, String>,
) -> Result<(), Failure> {
    let count = service.store.keys()?.len();
    if count >= opml::FEEDS_MAX {
        let why = format!("you have {count} subscriptions, the limit; remove one first");
        return Err(Failure::refused(ErrorCode::Limit, why));
    }

    let allowed = service.allowed.clone();
    let refused_unix = moving::now_unix();
    let mut show = Subscription { url, allowed, latest, refused_unix, ..Subscription::default() };
    let feed = read_feed(&mut show, &[]).boxed_local().await?.unwrap_or_default();
    // The URL may have redirected to that of an existing subscription.
    if let Some(key) = keys.get(&show.url) {
        return refresh_one(service, key, latest, Chosen::ByName).await;
    }
    if let Some(key) = replace_outdated_address(service, &show, &feed).boxed_local().await? {
        return refresh_one(service, &key, latest, Chosen::ByName).await;
    }

    show.key = key(&[&feed.title, &feed.author]);
    // The free and the paid feed of a show often have the same title.
    while service.store.keys()?.contains(&show.key) {
        show.key = key(&[&show.key]);
    }

    update_feed(service, &mut show, feed).await?;
    let _lock = service.store.lock(&show.key, service.output).await?;
    service.store.write(&show)?;
    keys.extend(keys_by_url(&show));
    deliver(service, &mut show, "subscribed to").await
}

/// Refreshes the subscription that `words` name, or all of them if there are no words.
pub(super) async fn refresh(
    service: &mut Service<'_>,
    words: &str,
    latest: Option<u16>,
) -> Result<(), Failure> {
    let mut keys = service.store.keys()?;
    let chosen = if words.is_empty() { Chosen::WithAll } else { Chosen::ByName };
    if chosen == Chosen::WithAll {
        let remarks = elsewhere::advice_for_all(service, "refresh").await?;
        if keys.is_empty() && remarks.is_empty() {
            let none = "you have no subscriptions; see `jam podcast subscribe`";
            service.output.remark(none);
        }
        for remark in &remarks {
            service.output.warn(remark);
        }
    } else {
        let index = Index::load(service).await?;
        let named = index.show(words)?;
        keys.retain(|key| *key == named.key);
        if keys.is_empty() {
            return Err(match elsewhere::advice(named, "refresh") {
                Some(advice) => Failure::refused(ErrorCode::ItemUnknown, advice),
                None => unknown("subscription on this machine", words, "list"),
            });
        }
    }

    refresh_each(service, keys, latest, chosen).await
}

async fn refresh_each(
    service: &mut Service<'_>,
    keys: BTreeSet<String>,
    latest: Option<u16>,
    chosen: Chosen,
) -> Result<(), Failure> {
    for key in keys {
        if let Err(failure) = refresh_one(service, &key, latest, chosen).boxed_local().await {
            service.skip("", failure)?;
        }
    }
    service.outcome()
}

/// The hourly refresh of `jam host`, for the feeds that the cluster does not keep. `report` gets
/// the message of a failure, unless the previous round had the same one.
pub async fn keep_refreshing(options: &Options, report: impl AsyncFn(String)) -> Infallible {
    let options = Options { quiet: true, ..options.clone() };
    let mut unplayable = BTreeSet::new();
    let mut previous_message: Option<String> = None;
    loop {
        let failure = refresh_silently(&options, &mut unplayable).boxed_local().await.err();
        let message = failure.map(|failure| format!("Not all podcasts were refreshed: {failure}"));
        if message != previous_message
            && let Some(message) = &message
        {
            report(message.clone()).await;
        }
        previous_message = message;

        tokio::time::sleep(REFRESH_INTERVAL).await;
    }
}

async fn refresh_silently(
    options: &Options,
    unplayable: &mut BTreeSet<String>,
) -> Result<(), Failure> {
    if Store::of(options)?.keys()?.is_empty() {
        return Ok(());
    }

    let mut service = Service::open(options, Output::silent(), Vec::new()).await?;
    moving::synchronize(&mut service, Offer::All).await?;

    let mut keys = service.store.keys()?;
    keys.retain(
        |key| !matches!(service.store.read(key), Ok(Some(show)) if !show.moved_to.is_empty()),
    );
    service.unplayable = std::mem::take(unplayable);
    let refreshed = refresh_each(&mut service, keys, None, Chosen::WithAll).await;
    *unplayable = service.unplayable;
    refreshed
}

/// How the user has chosen a subscription.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Chosen {
    ByName,
    WithAll,
}

/// Reads one feed and fetches its new episodes. If the user has named the subscription, it
/// remembers the hosts that the command allows.
async fn refresh_one(
    service: &mut Service<'_>,
    key: &str,
    latest: Option<u16>,
    chosen: Chosen,
) -> Result<(), Failure> {
    let lock = service.store.lock(key, service.output).await?;
    let Some(mut show) = service.store.read(key)? else { return Ok(()) };
    if service.is_remote(&show) {
        drop(lock);
        return match remote::request(service, key, latest, "").await {
            Ok(asked) => remote::report(service, asked, "refreshed").await,
            Err(failure) => service.skip(&show.feed.title, failure),
        };
    }
    // Another cluster keeps it.
    if !show.moved_to.is_empty() {
        return Ok(());
    }

    show.latest = latest.or(show.latest);
    if chosen == Chosen::ByName {
        show.allowed.retain(|host| !service.allowed.contains(host));
        show.allowed.extend_from_slice(&service.allowed);
    }

    let old_url = show.url.clone();
    let mut read = read_feed(&mut show, &service.allowed).boxed_local().await;
    let mut is_changed = show.url != old_url;
    if let Ok(new_feed) = &mut read
        && let Some(feed) = new_feed.take()
    {
        update_feed(service, &mut show, feed).await?;
        is_changed = true;
    }
    if is_changed || chosen == Chosen::ByName || latest.is_some() {
        service.store.write(&show)?;
    }

    match read {
        Ok(_) => deliver(service, &mut show, "refreshed").await,
        Err(failure) => service.skip(&show.feed.title, failure),
    }
}

/// Replaces the stored feed. Episodes that this machine or the cluster knows keep their keys.
async fn update_feed(
    service: &mut Service<'_>,
    show: &mut Subscription,
    mut feed: Feed,
) -> Result<(), Failure> {
    let to_feed_episode = |Listed { row, episode, .. }| Episode {
        key: episode.key,
        title: row.title,
        published_unix: episode.published_unix,
        ..Episode::default()
    };
    let in_cluster = episodes_in_cluster(service, show).await?;
    let in_cluster: Vec<_> = in_cluster.into_iter().map(to_feed_episode).collect();
    show.known.learn(&show.feed.episodes);
    show.known.learn(&in_cluster);

    let mut known = show.known.clone();
    let key = show.key.clone();
    let recognizing = blocking(move || {
        known.recognize(&key, &mut feed.episodes);
        Ok((known, feed))
    });
    let (known, feed) = recognizing.await?;
    show.known = known;
    show.replace_feed(feed);
    Ok(())
}

async fn episodes_in_cluster(
    service: &mut Service<'_>,
    show: &Subscription,
) -> Result<Vec<Listed>, Failure> {
    let shows = service.page("", 0).await?.shows;
    let Some(known) = shows.iter().find(|known| known.key == show.key) else {
        return Ok(Vec::new());
    };
    let episodes = service.list(&known.id).await?.episodes;
    Ok(episodes.into_iter().map(Listed::of).collect())
}

/// Uploads the latest episodes of a show, and removes those that they displace. `verb` begins the
/// summary that it prints.
async fn deliver(
    service: &mut Service<'_>,
    show: &mut Subscription,
    verb: &str,
) -> Result<(), Failure> {
    // Uploads to another cluster don't count.
    let cluster = service.cluster_id();
    if show.cluster != cluster {
        show.cluster = cluster;
        show.delivered.clear();
    }

    let in_cluster = episodes_in_cluster(service, show).await?;
    for listed in &in_cluster {
        if let Err(failure) = transfer::rename(service, show, listed).boxed_local().await {
            service.skip(&format!("{}, {}", show.feed.title, listed.row.title), failure)?;
        }
    }

    let count = usize::from(show.latest.unwrap_or(LATEST_DEFAULT));
    let latest = show.latest_entries(count, moving::now_unix());
    let fetched = fetch_missing(service, show, &latest, &in_cluster).await?;
    let removed = remove_old(service, show, count, &latest, &in_cluster).await?;

    let title = &show.feed.title;
    let total = show.feed.episodes.len();
    Summary { key: &show.key, title, total, fetched, removed }.print(service.output, verb);
    Ok(())
}

/// Uploads those of the `latest` episodes that are new, lost or published again. Returns their
/// number.
async fn fetch_missing(
    service: &mut Service<'_>,
    show: &mut Subscription,
    latest: &[Episode],
    in_cluster: &[Listed],
) -> Result<usize, Failure> {
    let mut fetched = 0;
    for episode in latest {
        let stored = in_cluster.iter().find(|listed| listed.episode.key == episode.key);
        let is_in_cluster = stored.is_some();
        let is_current = (is_in_cluster || show.delivered.contains(&episode.key))
            && stored.is_none_or(|listed| listed.row.state != "missing")
            && !show.reissued.contains(&episode.key);
        if is_current || service.unplayable.contains(&episode.key) {
            continue;
        }

        match transfer::fetch(service, show, episode).boxed_local().await {
            Ok(kept) => {
                if !is_in_cluster {
                    show.delivered.insert(episode.key.clone());
                }
                show.reissued.remove(&episode.key);
                service.store.write(show)?;
                service.output.show(|| kept.json(), || text::table(&[kept.cells()]));
                fetched += 1;
            }
            Err(failure) => {
                if failure.code() == ErrorCode::UnsupportedSong {
                    service.unplayable.insert(episode.key.clone());
                }
                service.skip(&format!("{}, {}", show.feed.title, episode.title), failure)?;
            }
        }
    }
    Ok(fetched)
}

/// Removes the episodes that the latest `keep` have displaced. Returns their number.
async fn remove_old(
    service: &mut Service<'_>,
    show: &mut Subscription,
    keep: usize,
    latest: &[Episode],
    in_cluster: &[Listed],
) -> Result<usize, Failure> {
    let latest: Vec<_> = latest.iter().map(|it| it.key.clone()).collect();
    let held = in_cluster.iter().map(|Listed { row, episode, .. }| Held {
        key: &episode.key,
        track: &row.track,
        published_unix: episode.published_unix,
        is_started: episode.position_ms > 0,
    });
    let displaced = show.displaced(keep.max(latest.len()), &latest, held.collect());
    show.delivered.retain(|key| !displaced.contains(key));

    let old = in_cluster.iter().filter(|listed| displaced.contains(&listed.episode.key));
    let ids: Vec<_> = old.map(|listed| listed.row.id.clone()).collect();
    let count = ids.len();
    if count > 0 {
        service.change(None, ids).await?;
        service.store.write(show)?;
    }
    Ok(count)
}
