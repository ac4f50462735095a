//! Subscribing, refreshing and unsubscribing. One feed or episode that fails does not stop the
//! others.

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
use jam_podcasts::{key, target};
use jam_proto::error_code::ErrorCode;
use serde_json::json;

use super::index::{Index, Listed, is_show, unknown};
use super::reading::read_feed;
use super::service::{Service, blocking, failure};
use super::store::{Store, Subscription};
use super::{elsewhere, transfer};

const LATEST_DEFAULT: u16 = 3;
const REFRESH_INTERVAL: Duration = Duration::from_secs(3600);

/// The feed of a command line, or those of the OPML file that it names.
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

pub(super) fn listed_in(path: &Path) -> Result<Vec<Outline>, Failure> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(opml::BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| Failure::local("can't read the OPML file", error))?;
    let mut feeds = opml::parse(&bytes).map_err(failure)?;
    for (index, feed) in feeds.iter_mut().enumerate().filter(|it| it.1.title.is_empty()) {
        feed.title = format!("feed {}", index + 1);
    }
    Ok(feeds)
}

pub(super) async fn subscribe(
    service: &mut Service<'_>,
    wanted: Vec<Outline>,
    latest: Option<u16>,
) -> Result<(), Failure> {
    let mut keys = service.store.all()?.iter().flat_map(keys_by_url).collect();
    for Outline { title, url } in wanted {
        if let Err(failure) = subscribe_to(service, &url, latest, &mut keys).boxed_local().await {
            service.skip(&title, failure)?;
        }
    }
    service.outcome()
}

fn keys_by_url(show: &Subscription) -> impl Iterator<Item = (String, String)> {
    show.former_urls.iter().chain([&show.url]).map(|url| (url.clone(), show.key.clone()))
}

/// `keys` has the key of each subscribed URL.
async fn subscribe_to(
    service: &mut Service<'_>,
    url: &str,
    latest: Option<u16>,
    keys: &mut BTreeMap<String, String>,
) -> Result<(), Failure> {
    let url = String::from(target::parse(url).map_err(failure)?);
    if let Some(key) = keys.get(&url) {
        return refresh_one(service, key, latest, true).await;
    }
    let count = service.store.keys()?.len();
    if count >= opml::FEEDS_MAX {
        let why = format!("you have {count} subscriptions, the limit; remove one first");
        return Err(Failure::refused(ErrorCode::Limit, why));
    }
    let allowed = service.allowed.clone();
    let mut show = Subscription { url, allowed, latest, ..Subscription::default() };
    let feed = read_feed(&mut show, &[]).boxed_local().await?.unwrap_or_default();
    if let Some(key) = keys.get(&show.url) {
        return refresh_one(service, key, latest, true).await;
    }
    show.key = key(&[&feed.title, &feed.author]);
    // The free and the paid feed of a show often have the same title.
    while service.store.keys()?.contains(&show.key) {
        show.key = key(&[&show.key]);
    }
    adopt(service, &mut show, feed).await?;
    let _lock = service.store.lock(&show.key, service.output).await?;
    service.store.write(&show)?;
    keys.extend(keys_by_url(&show));
    deliver(service, &mut show, "subscribed to").await
}

pub(super) async fn refresh(
    service: &mut Service<'_>,
    words: &str,
    latest: Option<u16>,
) -> Result<(), Failure> {
    let mut keys = service.store.keys()?;
    if words.is_empty() {
        let remarks = elsewhere::all(service, "refresh").await?;
        if keys.is_empty() && remarks.is_empty() {
            let none = "you have no subscriptions on this machine; see `jam podcast subscribe`";
            service.output.remark(none);
        }
        remarks.iter().for_each(|remark| service.output.warn(remark));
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
    for key in keys {
        if let Err(failure) =
            refresh_one(service, &key, latest, !words.is_empty()).boxed_local().await
        {
            service.skip("", failure)?;
        }
    }
    service.outcome()
}

/// The hourly refresh of `jam host`. `tell` gets a failure unless the last round had the same one.
pub async fn keep_refreshing(options: &Options, tell: impl AsyncFn(String)) -> Infallible {
    let options = Options { quiet: true, ..options.clone() };
    let (mut unplayable, mut told) = (BTreeSet::new(), None);
    loop {
        let failure = refresh_silently(&options, &mut unplayable).boxed_local().await.err();
        let failure = failure.map(|it| format!("Not all podcasts were refreshed: {it}"));
        if let Some(new) = failure.clone().filter(|_| failure != told) {
            tell(new).await;
        }
        told = failure;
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
    service.unplayable = std::mem::take(unplayable);
    let refreshed = refresh(&mut service, "", None).await;
    *unplayable = service.unplayable;
    refreshed
}

/// A subscription that the user named remembers the command's allowed hosts.
async fn refresh_one(
    service: &mut Service<'_>,
    key: &str,
    latest: Option<u16>,
    is_named: bool,
) -> Result<(), Failure> {
    let _lock = service.store.lock(key, service.output).await?;
    let Some(mut show) = service.store.read(key)? else { return Ok(()) };
    show.latest = latest.or(show.latest);
    if is_named {
        show.allowed.retain(|host| !service.allowed.contains(host));
        show.allowed.extend_from_slice(&service.allowed);
    }
    let url = show.url.clone();
    let mut read = read_feed(&mut show, &service.allowed).boxed_local().await;
    let is_changed = matches!(read, Ok(Some(_))) || show.url != url;
    if let Some(feed) = read.as_mut().ok().and_then(Option::take) {
        adopt(service, &mut show, feed).await?;
    }
    if is_changed || is_named || latest.is_some() {
        service.store.write(&show)?;
    }
    match read {
        Ok(_) => deliver(service, &mut show, "refreshed").await,
        Err(failure) => service.skip(&show.feed.title, failure),
    }
}

/// Replaces the stored feed. Episodes that this machine or the cluster knows keep their keys.
async fn adopt(
    service: &mut Service<'_>,
    show: &mut Subscription,
    mut feed: Feed,
) -> Result<(), Failure> {
    let entry = |Listed { row, episode, .. }| Episode {
        key: episode.key,
        title: row.title,
        published_unix: episode.published_unix,
        ..Episode::default()
    };
    let held: Vec<_> = held(service, show).await?.into_iter().map(entry).collect();
    show.known.learn(&show.feed.episodes);
    show.known.learn(&held);
    let (mut known, key) = (show.known.clone(), show.key.clone());
    let recognizing = blocking(move || {
        known.recognize(&key, &mut feed.episodes);
        Ok((known, feed))
    });
    let (known, feed) = recognizing.await?;
    show.known = known;
    show.replace_feed(feed);
    Ok(())
}

/// The episodes of a show that the cluster has.
async fn held(service: &mut Service<'_>, show: &Subscription) -> Result<Vec<Listed>, Failure> {
    let shows = service.page("", 0).await?.shows;
    let Some(known) = shows.iter().find(|it| it.key == show.key) else { return Ok(Vec::new()) };
    Ok(service.list(&known.id).await?.episodes.into_iter().map(Listed::of).collect())
}

/// Uploads the latest episodes. If that works, it removes the older ones that it once uploaded,
/// unless they are partly heard.
async fn deliver(
    service: &mut Service<'_>,
    show: &mut Subscription,
    done: &str,
) -> Result<(), Failure> {
    let cluster = hex::encode(service.cluster.id());
    if show.cluster != cluster {
        (show.cluster, show.delivered) = (cluster, BTreeSet::new());
    }
    let mut held = held(service, show).await?;
    for own in &held {
        if let Err(failure) = transfer::rename(service, show, own).boxed_local().await {
            service.skip(&format!("{}, {}", show.feed.title, own.row.title), failure)?;
        }
    }
    let count = usize::from(show.latest.unwrap_or(LATEST_DEFAULT));
    let latest: Vec<_> = show.feed.episodes.iter().take(count).cloned().collect();
    let (mut fetched, mut is_complete) = (0, latest.len() == count);
    for episode in &latest {
        let is_held = held.iter().any(|own| own.episode.key == episode.key);
        let is_current = (is_held || show.delivered.contains(&episode.key))
            && !show.reissued.contains(&episode.key);
        if is_current || service.unplayable.contains(&episode.key) {
            continue;
        }
        match transfer::fetch(service, show, episode).boxed_local().await {
            Ok(kept) => {
                show.delivered.extend((!is_held).then(|| episode.key.clone()));
                show.reissued.remove(&episode.key);
                service.store.write(show)?;
                service.output.show(|| kept.json(), || text::table(&[kept.cells()]));
                fetched += 1;
            }
            Err(failure) => {
                let is_unplayable = failure.code() == ErrorCode::UnsupportedSong;
                service.unplayable.extend(is_unplayable.then(|| episode.key.clone()));
                service.skip(&format!("{}, {}", show.feed.title, episode.title), failure)?;
                is_complete = false;
            }
        }
    }
    held.retain(|Listed { episode, .. }| {
        let is_old = is_complete && latest.iter().all(|it| it.key != episode.key);
        is_old && episode.position_ms == 0 && show.delivered.remove(&episode.key)
    });
    if !held.is_empty() {
        service.change(None, held.iter().map(|it| it.row.id.clone()).collect()).await?;
        service.store.write(show)?;
    }
    let (title, total, removed) = (&show.feed.title, show.feed.episodes.len(), held.len());
    service.output.show(
        || json!({"type": "podcast", "id": format!("podcast-{}", show.key), "title": title, "in_feed": total, "fetched": fetched, "removed": removed}),
        || format!("{done} {}: {}, {fetched} fetched, {removed} removed", text::clean(title), text::count(total, "episode")),
    );
    Ok(())
}

pub(super) async fn remove(service: &mut Service<'_>, name: &str) -> Result<(), Failure> {
    let index = Index::load(service).await?;
    let shows = index.shows.iter().filter(|show| is_show(show, name));
    let mut named: Vec<_> = shows.map(|it| (&it.id, &it.title, &it.key)).collect();
    if named.is_empty() {
        let episodes = index.episodes.iter().filter(|it| it.is(name) && it.in_feed.is_none());
        named.extend(episodes.map(|it| (&it.row.id, &it.row.title, &it.episode.key)));
    }
    let (id, title, key) = match named[..] {
        [] => return Err(unknown("id or whole title", name, "list")),
        [one] => one,
        _ => {
            return Err(Failure::Usage(format!(
                "'{}' is ambiguous; give an id",
                text::clean(name)
            )));
        }
    };
    if key.is_empty() {
        let why = "this is part of the shared library; use `jam library remove`";
        return Err(Failure::refused(ErrorCode::Forbidden, why));
    }
    let mut what = text::clean(title);
    if service.store.keys()?.contains(key) {
        let _lock = service.store.lock(key, service.output).await?;
        service.store.remove(key)?;
    } else if let Some(show) = index.shows.iter().find(|show| show.id == *id)
        && let Some(advice) = elsewhere::how_to_unsubscribe(show)
    {
        service.output.warn(&advice);
        what = format!("the episodes of {what}");
    }
    let ids = Vec::from_iter((!id.starts_with("podcast-")).then(|| id.clone()));
    let removed = service.change(None, ids).await?.removed;
    service.output.show(
        || json!({"id": id, "title": title, "removed": removed}),
        || format!("removed {what}"),
    );
    Ok(())
}
