//! Where the user stopped in downloaded episodes, on this device and as the cluster last knew it.
//!
//! If both have moved on, the further position wins. That needs no clock, and loses no progress.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::error_code::ErrorKind;
use jam_proto::wire::v1::podcasts_client::PodcastsClient;
use jam_proto::wire::v1::{ListEpisodesRequest, SetPositionRequest};
use serde::{Deserialize, Serialize};

use super::ledger::{Contact, failure};
use super::lists::Lists;
use super::store::Store;
use crate::error::Failure;

/// The position in an episode that was heard to its end.
pub const FINISHED_MS: u32 = u32::MAX;
const FILE: &str = "positions";

/// The position in each episode, by its id. Music has none.
#[derive(Default, Serialize, Deserialize)]
pub struct Positions(BTreeMap<String, Position>);

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Position {
    here_ms: u32,
    /// The cluster's position at the last exchange.
    known_ms: u32,
}

impl Positions {
    pub fn read(store: &Store) -> Result<Self, Failure> {
        store.read(FILE)
    }

    /// Where an episode resumes on this device.
    pub fn ms_of(&self, id: &str) -> Option<u32> {
        self.0.get(id).map(|position| position.here_ms)
    }

    /// Records how far an episode was heard. [`Self::save`] makes that durable.
    pub fn set(&mut self, id: &str, here_ms: u32) {
        if let Some(position) = self.0.get_mut(id) {
            position.here_ms = here_ms;
        }
    }

    /// Saves how far an episode was heard.
    pub fn save(store: &Store, id: &str, here_ms: u32) -> Result<(), Failure> {
        Self::edit(store, |positions| positions.set(id, here_ms))
    }

    /// Takes the positions of the lists that were just read, and forgets those that no list needs.
    /// Unreported positions stay as they are.
    pub fn learn(store: &Store, lists: &Lists) -> Result<(), Failure> {
        let listed: BTreeSet<&str> = lists.songs().map(|song| song.id.as_str()).collect();

        Self::edit(store, |Self(all)| {
            all.retain(|id, position| position.is_unreported() || listed.contains(id.as_str()));
            for song in lists.songs() {
                let Some(progress) = song.progress else { continue };
                if all.get(&song.id).is_some_and(Position::is_unreported) {
                    continue;
                }

                let known_ms = if progress.finished { FINISHED_MS } else { progress.position_ms };
                all.insert(song.id.clone(), Position { here_ms: known_ms, known_ms });
            }
        })
    }

    /// Sends the positions that have changed on this device. Cancel safe.
    pub(super) async fn report(store: &Store, contact: &Contact) -> Result<(), Failure> {
        let Self(all) = Self::read(store)?;
        for (id, sent) in all.into_iter().filter(|(_, position)| position.is_unreported()) {
            let agreed_ms = match sent.exchange(&id, contact).await {
                Ok(agreed_ms) => agreed_ms,
                // The episode is gone, and must not hold up the others.
                Err(failure) if failure.code().kind() == ErrorKind::Refused => sent.here_ms,
                Err(failure) => return Err(failure),
            };

            Self::edit(store, |Self(all)| {
                let Some(position) = all.get_mut(&id) else { return };
                position.known_ms = agreed_ms;
                // A player may have moved on meanwhile.
                if position.here_ms == sent.here_ms {
                    position.here_ms = agreed_ms;
                }
            })?;
        }
        Ok(())
    }

    /// Reads, changes and writes the positions under their lock.
    fn edit(store: &Store, change: impl FnOnce(&mut Self)) -> Result<(), Failure> {
        let lock = store.lock_file(FILE)?;
        lock.lock().map_err(|error| store.failure(error))?;

        let mut positions = Self::read(store)?;
        change(&mut positions);
        store.write(FILE, &positions)
    }
}

impl Position {
    fn is_unreported(&self) -> bool {
        self.here_ms != self.known_ms
    }

    /// Gives the cluster this position, unless another device has gone further. Returns the one
    /// that the cluster has afterwards.
    async fn exchange(self, id: &str, contact: &Contact) -> Result<u32, Failure> {
        let mut client = contact.node.service(PodcastsClient::new);
        let user = &contact.user;

        let asked =
            ListEpisodesRequest { id: id.to_owned(), user: user.clone(), offset: 0, limit: 1 };
        let listed = client.list(asked).await.map_err(failure)?.into_inner();
        let Some(episode) = listed.episodes.first() else { return Ok(self.here_ms) };
        let stored_ms = if episode.finished { FINISHED_MS } else { episode.position_ms };
        if stored_ms != self.known_ms && stored_ms >= self.here_ms {
            return Ok(stored_ms);
        }

        let position_ms = self.here_ms;
        let set =
            SetPositionRequest { id: id.to_owned(), position_ms, clear: false, user: user.clone() };
        client.set_position(set).await.map_err(failure)?;
        Ok(position_ms)
    }
}
