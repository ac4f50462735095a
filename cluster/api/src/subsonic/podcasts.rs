//! Podcasts: the account's subscriptions, and the shows that `jam` uploads for it. A channel's
//! `url` is only the origin of its feed, because the rest may be a secret.
//!
//! Every episode has a `publishDate` and a `duration`, because some apps crash without them. Where
//! the feed states none they are 0, except that a fetched episode has the date of its arrival.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_features::library::rows;
use jam_proto::library::Item;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::podcasts_server::Podcasts;
use jam_proto::wire::v1::subscriptions_server::Subscriptions;
use jam_subsonic::Element;

use super::call::{Call, Reply};
use super::elements::{as_html, seconds, song};
use super::failure::{Answer, Failure};
use super::view::View;

const NEWEST_DEFAULT: u32 = 20;
/// How many entries of its feed a channel lists.
const ENTRIES_MAX: u32 = 500;
/// An entry that is not fetched has the id `entry-SHOW-KEY`.
const ENTRY_PREFIX: &str = "entry-";

/// An episode, with what it is sorted and grouped by.
struct Listed {
    channel: String,
    published_unix: i64,
    element: Element,
}

#[derive(Default)]
struct Channel {
    subscription: wire::Subscription,
    cover: String,
    episodes: Vec<Listed>,
}

/// Lists all channels, or the one that `id` names. Only then is its feed read for the episodes that
/// are not fetched.
pub(super) async fn channels(call: &Call) -> Reply {
    let id = call.parameters.get("id").map(str::to_owned);
    let has_episodes = call.parameters.flag("includeEpisodes")?.unwrap_or(true);
    let subscriptions = subscriptions(call).await?;

    let mut skipped = Vec::new();
    if has_episodes
        && let Some(named) = subscriptions.iter().find(|it| id.as_ref() == Some(&it.show))
    {
        skipped = not_fetched(call, named).await;
    }

    let build = move |view: &View| -> Answer {
        let mut channels = gather(view, subscriptions);
        if let Some(id) = &id {
            let mut named = channels.remove(id).ok_or_else(|| Failure::not_found("podcast"))?;
            named.episodes.extend(skipped);
            channels = BTreeMap::from([(id.clone(), named)]);
        }

        let mut channels = Vec::from_iter(channels.into_values());
        channels.sort_by_cached_key(|channel| channel.subscription.title.to_lowercase());
        let elements = channels.into_iter().map(|mut channel| {
            if !has_episodes {
                channel.episodes.clear();
            }
            channel.into_element()
        });
        Ok(Element::new().list("channel", elements.collect()).named("podcasts"))
    };
    call.show(Box::new(build)).await
}

pub(super) async fn newest(call: &Call) -> Reply {
    let count = call.parameters.number::<u32>("count")?.unwrap_or(NEWEST_DEFAULT);
    let build = move |view: &View| -> Answer {
        let episodes = own_episodes(view).map(|item| episode(view, item));
        let mut elements = newest_first(episodes.collect());
        elements.truncate(count as usize);
        Ok(Element::new().list("episode", elements).named("newestPodcasts"))
    };
    call.show(Box::new(build)).await
}

pub(super) async fn subscribe(call: &Call) -> Reply {
    let url = call.parameters.required("url")?.to_owned();
    let request = wire::SubscribeRequest { url, ..Default::default() };
    call.services().subscriptions.subscribe(call.request(request)).await?;
    call.done()
}

pub(super) async fn unsubscribe(call: &Call) -> Reply {
    let id = call.parameters.required("id")?;
    let Some(named) = subscriptions(call).await?.into_iter().find(|it| it.show == id) else {
        return remove(call, "podcast").await;
    };

    let request = wire::UnsubscribeRequest { key: named.key, ..Default::default() };
    call.services().subscriptions.unsubscribe(call.request(request)).await?;
    call.done()
}

pub(super) async fn refresh(call: &Call) -> Reply {
    for subscription in subscriptions(call).await? {
        if !subscription.busy && !subscription.lost {
            let request =
                wire::RefreshSubscriptionRequest { key: subscription.key, ..Default::default() };
            call.services().subscriptions.refresh(call.request(request)).await?;
        }
    }
    call.done()
}

/// Asks the leader to fetch an entry. An episode that is fetched already needs nothing.
pub(super) async fn download(call: &Call) -> Reply {
    let id = call.parameters.required("id")?;
    let Some((show, key)) = id.strip_prefix(ENTRY_PREFIX).and_then(|keys| keys.split_once('-'))
    else {
        call.item()?;
        return call.done();
    };

    let request = wire::RefreshSubscriptionRequest {
        key: show.to_owned(),
        episode: key.to_owned(),
        ..Default::default()
    };
    call.services().subscriptions.refresh(call.request(request)).await?;
    call.done()
}

pub(super) async fn delete_episode(call: &Call) -> Reply {
    remove(call, "episode").await
}

/// Removes the caller's episodes that `id` names, singly or by their show.
async fn remove(call: &Call, what: &str) -> Reply {
    let remove = vec![call.parameters.required("id")?.to_owned()];
    let request = wire::ChangeEpisodesRequest { remove, ..Default::default() };
    match call.services().podcasts.change(call.request(request)).await?.into_inner().removed {
        0 => Err(Failure::not_found(what)),
        _ => call.done(),
    }
}

async fn subscriptions(call: &Call) -> Result<Vec<wire::Subscription>, Failure> {
    let request = call.request(wire::ListSubscriptionsRequest::default());
    Ok(call.services().subscriptions.list(request).await?.into_inner().subscriptions)
}

/// The entries that an app can ask the server to fetch. If the feed can't be read there are none,
/// and the stored episodes still play.
async fn not_fetched(call: &Call, subscription: &wire::Subscription) -> Vec<Listed> {
    let key = subscription.key.clone();
    let request = wire::FeedEntriesRequest { key, limit: ENTRIES_MAX, ..Default::default() };
    let page = call.services().subscriptions.entries(call.request(request)).await;
    let entries = page.map(|page| page.into_inner().entries).unwrap_or_default();

    let describe = |entry: wire::FeedEntry| {
        let element = Element::new()
            .text("id", format!("{ENTRY_PREFIX}{}-{}", subscription.key, entry.key))
            .flag("isDir", false)
            .text("title", entry.title)
            .text("status", "skipped")
            .number("duration", seconds(entry.length_ms.into()))
            .time("publishDate", Some(entry.published_unix))
            .text_if_any("description", as_html(&entry.notes));
        Listed::new(subscription.show.clone(), entry.published_unix, element)
    };
    entries.into_iter().filter(|entry| !entry.fetched).map(describe).collect()
}

/// The caller's subscriptions and their other shows, by id.
fn gather(view: &View, subscriptions: Vec<wire::Subscription>) -> BTreeMap<String, Channel> {
    let mut channels = BTreeMap::new();
    for subscription in subscriptions {
        channels.insert(subscription.show.clone(), Channel { subscription, ..Channel::default() });
    }

    for item in own_episodes(view) {
        let listed = episode(view, item);
        let channel = channels.entry(listed.channel.clone()).or_insert_with(|| {
            let title = item.details().album;
            let show = listed.channel.clone();
            Channel {
                subscription: wire::Subscription { show, title, ..Default::default() },
                ..Channel::default()
            }
        });
        if item.details().has_cover {
            channel.cover = item.id.to_string();
        }
        channel.episodes.push(listed);
    }
    channels
}

/// The caller's episodes of podcasts. Books are left out.
fn own_episodes(view: &View) -> impl Iterator<Item = &Item> {
    let owner = view.author();
    let own = view.state.library().spoken().filter(move |item| item.is_episode_of(&owner));
    own.map(|item| &**item).filter(|item| item.details().spoken.is_some_and(|it| !it.book))
}

fn episode(view: &View, item: &Item) -> Listed {
    let spoken = item.details().spoken.unwrap_or_default();
    let date = if spoken.published_unix > 0 { spoken.published_unix } else { item.added_unix };
    let element = song(view, item)
        .text("streamId", item.id.to_string())
        .text("status", "completed")
        .time("publishDate", Some(date))
        .text_if_any("description", as_html(&spoken.notes));
    Listed::new(rows::song(&view.state, item).album_id, spoken.published_unix, element)
}

fn newest_first(mut episodes: Vec<Listed>) -> Vec<Element> {
    episodes.sort_by_key(|listed| Reverse(listed.published_unix));
    episodes.into_iter().map(|listed| listed.element).collect()
}

impl Listed {
    fn new(channel: String, published_unix: i64, element: Element) -> Self {
        let element = element.text("channelId", &channel);
        Self { channel, published_unix, element }
    }
}

impl Channel {
    fn into_element(self) -> Element {
        let wire::Subscription { show, origin, title, busy, problem, .. } = self.subscription;
        let status = match problem.as_str() {
            _ if busy => "downloading",
            "" => "completed",
            _ => "error",
        };

        Element::new()
            .text("id", show)
            .text("url", origin)
            .text("title", title)
            .text("status", status)
            .text_if_any("errorMessage", problem)
            .text_if_any("coverArt", self.cover)
            .list("episode", newest_first(self.episodes))
    }
}
