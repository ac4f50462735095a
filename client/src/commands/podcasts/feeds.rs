//! Subscribing, refreshing and unsubscribing. One feed or episode that fails does not stop the others.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::fs::File;
use std::io::{Read, stdin};
use std::path::Path;
use std::time::Duration;

use futures_util::FutureExt;
use jam_podcasts::fetch::{Limits, Request};
use jam_podcasts::opml::{self, Outline};
use jam_podcasts::{feed, key, target};
use jam_proto::error_code::ErrorCode;
use serde_json::json;

use super::index::{Index, Listed, is_show, unknown};
use super::service::{Service, blocking, failure};
use super::store::{Store, Subscription};
use super::transfer;
use crate::cli::Options;
use crate::error::Failure;
use crate::print::output::Output;
use crate::print::text;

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
    let mut keys = service.store.all()?.into_iter().map(|it| (it.url, it.key)).collect();
    for Outline { title, url } in wanted {
        if let Err(failure) = subscribe_to(service, &url, latest, &mut keys).boxed_local().await {
            service.skip(&title, failure)?;
        }
    }
    service.outcome()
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
    if keys.len() >= opml::FEEDS_MAX {
        let why = format!("you have {} subscriptions, the limit; remove one first", keys.len());
        return Err(Failure::refused(ErrorCode::Limit, why));
    }
    let allowed = service.allowed.clone();
    let mut show = Subscription { url, allowed, latest, ..Subscription::default() };
    read_feed(&mut show, &[]).await?;
    show.key = key(&[&show.feed.title, &show.feed.author]);
    // The free and the paid feed of a show often have the same title.
    while service.store.keys()?.contains(&show.key) {
        show.key = key(&[&show.key]);
    }
    scope_keys(&mut show);
    let _lock = service.store.lock(&show.key, service.output).await?;
    service.store.write(&show)?;
    keys.insert(show.url.clone(), show.key.clone());
    deliver(service, &mut show, "subscribed to").await
}

pub(super) async fn refresh(
    service: &mut Service<'_>,
    words: &str,
    latest: Option<u16>,
) -> Result<(), Failure> {
    let mut keys = service.store.keys()?;
    if !words.is_empty() {
        let named = Index::load(service).await?.show(words)?.key.clone();
        keys.retain(|key| *key == named);
    }
    match words {
        _ if !keys.is_empty() => {}
        "" => service
            .output
            .remark("you have no subscriptions on this machine; see `jam podcast subscribe`"),
        _ => return Err(unknown("subscription on this machine", words, "list")),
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
pub(in crate::commands) async fn keep_refreshing(
    options: &Options,
    tell: impl AsyncFn(String),
) -> Infallible {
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
    let read = read_feed(&mut show, &service.allowed).await;
    if matches!(read, Ok(true)) {
        scope_keys(&mut show);
    }
    if matches!(read, Ok(true)) || is_named || latest.is_some() {
        service.store.write(&show)?;
    }
    match read {
        Ok(_) => deliver(service, &mut show, "refreshed").await,
        Err(failure) => service.skip(&show.feed.title, failure),
    }
}

/// Returns whether the feed was replaced.
async fn read_feed(show: &mut Subscription, also_allowed: &[String]) -> Result<bool, Failure> {
    let (allowed, known) = ([&show.allowed[..], also_allowed].concat(), show.version.clone());
    let (url, mut body) = (target::parse(&show.url).map_err(failure)?, Vec::new());
    let request = Request { url: &show.url, allowed: &allowed, limits: Limits::FEED, known };
    let Some((base, version)) = request.send(&mut body).await.map_err(failure)? else {
        return Ok(false);
    };
    show.feed = blocking(move || feed::parse(&body, &url, &base).map_err(failure)).await?;
    show.version = version;
    Ok(true)
}

/// Makes the keys of a feed that was just read unique among all shows. GUIDs such as `1` are not.
fn scope_keys(show: &mut Subscription) {
    for episode in &mut show.feed.episodes {
        episode.key = key(&[&show.key, &episode.key]);
    }
}

/// Uploads the latest episodes. If that works, it removes the older ones that it once uploaded, unless they are partly heard.
async fn deliver(
    service: &mut Service<'_>,
    show: &mut Subscription,
    done: &str,
) -> Result<(), Failure> {
    let cluster = hex::encode(service.cluster.id());
    if show.cluster != cluster {
        (show.cluster, show.delivered) = (cluster, BTreeSet::new());
    }
    let mut held: Vec<Listed> = Vec::new();
    if let Some(known) = service.page("", 0).await?.shows.iter().find(|it| it.key == show.key) {
        held.extend(service.list(&known.id).await?.episodes.into_iter().map(Listed::of));
    }
    let count = usize::from(show.latest.unwrap_or(LATEST_DEFAULT));
    let latest: Vec<_> = show.feed.episodes.iter().take(count).cloned().collect();
    let (mut fetched, mut is_complete) = (0, latest.len() == count);
    for episode in latest.iter().filter(|it| held.iter().all(|own| own.episode.key != it.key)) {
        if show.delivered.contains(&episode.key) || service.unplayable.contains(&episode.key) {
            continue;
        }
        match transfer::fetch(service, show, episode).boxed_local().await {
            Ok(kept) => {
                show.delivered.insert(episode.key.clone());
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
    if service.store.keys()?.contains(key) {
        let _lock = service.store.lock(key, service.output).await?;
        service.store.remove(key)?;
    }
    let ids = Vec::from_iter((!id.starts_with("podcast-")).then(|| id.clone()));
    let removed = service.change(None, ids).await?.removed;
    service.output.show(
        || json!({"id": id, "title": title, "removed": removed}),
        || format!("removed {}", text::clean(title)),
    );
    Ok(())
}
