//! The episodes that the catalog has of one subscription.

use std::sync::Arc;

use jam_podcasts::feed::Episode;
use jam_podcasts::subscription::Held;
use jam_proto::author::{Author, User};
use jam_proto::library::{Group, GroupKind, Item};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::StoredSubscription;

use crate::library::details::spoken::{album_key, key_text};

pub(super) struct Shelf {
    pub owner: Author,
    /// It includes the episodes that were removed, whose items stay with their positions.
    episodes: Vec<StoredEpisode>,
}

pub(super) struct StoredEpisode {
    pub item: Arc<Item>,
    pub key: String,
    pub title: String,
    /// Whether the owner has heard a part of it, but not its end.
    is_started: bool,
    /// Whether no node has its audio any more.
    is_lost: bool,
    /// In hex. Empty without audio.
    track: String,
    published_unix: i64,
}

impl Shelf {
    pub fn of(state: &Shard, subscription: &StoredSubscription) -> Self {
        let owner = owner_of(state, subscription);
        let library = state.library();

        let describe = |item: &Arc<Item>| {
            let details = item.details();
            let spoken = details.spoken?;
            let position = library.positions().position_in(state.core(), &owner, item);
            Some(StoredEpisode {
                item: item.clone(),
                key: key_text(spoken.key),
                title: details.title,
                is_started: position.is_some_and(|at| !at.finished && at.position_ms > 0),
                is_lost: item.track.is_some_and(|track| state.is_lost(&track)),
                track: state.copy_of(item).map(|track| track.to_string()).unwrap_or_default(),
                published_unix: spoken.published_unix,
            })
        };
        let episodes =
            library.items_in(show_of(state, subscription)).filter_map(describe).collect();
        Self { owner, episodes }
    }

    /// The episodes that the owner has now.
    pub fn held(&self) -> impl Iterator<Item = &StoredEpisode> {
        self.episodes.iter().filter(|stored| stored.item.is_episode_of(&self.owner))
    }

    pub fn holds(&self, key: &str) -> bool {
        self.held().any(|stored| stored.key == key)
    }

    /// The keys of the owner's episodes whose audio is lost, as after a restore without songs.
    pub fn lost(&self) -> Vec<String> {
        self.held().filter(|stored| stored.is_lost).map(|stored| stored.key.clone()).collect()
    }

    /// Whether the owner has had episodes, and has none now.
    pub fn is_emptied(&self) -> bool {
        !self.episodes.is_empty() && self.held().next().is_none()
    }

    /// The date of an episode that the owner has, or has had.
    pub fn published_unix(&self, key: &str) -> Option<i64> {
        self.episodes.iter().find(|stored| stored.key == key).map(|stored| stored.published_unix)
    }

    /// The episodes that the owner has now, in the order of their arrival.
    pub fn as_held(&self) -> Vec<Held<'_>> {
        let mut held = Vec::from_iter(self.held());
        held.sort_by_key(|stored| stored.item.id);
        let described = held.into_iter().map(|stored| Held {
            key: &stored.key,
            track: &stored.track,
            published_unix: stored.published_unix,
            is_started: stored.is_started,
        });
        described.collect()
    }

    /// What the entries of a feed are compared with, so that they get the keys of their items.
    pub fn as_entries(&self) -> Vec<Episode> {
        let entry = |stored: &StoredEpisode| Episode {
            key: stored.key.clone(),
            title: stored.title.clone(),
            published_unix: stored.published_unix,
            ..Episode::default()
        };
        self.episodes.iter().map(entry).collect()
    }
}

/// The album that holds a subscription's episodes.
pub(super) fn show_of(state: &Shard, subscription: &StoredSubscription) -> Group {
    let key = album_key(&owner_of(state, subscription), subscription.key);
    Group { kind: GroupKind::Album, key }
}

fn owner_of(state: &Shard, subscription: &StoredSubscription) -> Author {
    let user = User::parse(&subscription.owner);
    user.map(|user| Author::new(user.id(), state.name_of(&user))).unwrap_or_default()
}
