//! The podcast subscriptions that the cluster keeps.
//!
//! A feed's address is in a record that only nodes can decrypt. Each write of a record names the
//! revision that it replaces, so of two leaders that refresh one feed, only one commits. The node
//! exports subscriptions, because that needs its key.

use std::sync::Arc;

use imbl::OrdMap;
use prost::Message;

use super::episodes::{self, Context};
use super::export::Field;
use super::{Feature, Upkeep};
use crate::answer::Count;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::check_user_name;
use crate::people;
use crate::reject;
use crate::shard::Core;
use crate::shard::answers::Sender;
use crate::wire::log::v1 as log;
use log::change_subscription::Kind;
use log::{StoredSubscription, SubscriptionRecord};

/// The most subscriptions of one person.
const SUBSCRIPTIONS_MAX: usize = 500;
const KEEP_MAX: u32 = 1_000;
/// The most older episodes of one show that may wait to be fetched.
const WANTED_MAX: usize = 100;
/// A record usually has 10 kB.
const RECORD_BYTES_MAX: usize = 256 << 10;
/// No subscription is added once all records have this size. Refreshes may double it.
const ALL_RECORDS_MIB_MAX: usize = 64;

/// The subscriptions, by owner and key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Subscriptions(OrdMap<(String, u64), Arc<StoredSubscription>>);

impl Feature for Subscriptions {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.subscriptions = self.all().map(|one| StoredSubscription::clone(one)).collect();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        for subscription in &snapshot.subscriptions {
            self.insert(subscription.clone());
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten() {
            for subscription in self.of(&User::of(was)) {
                self.0.remove(&(subscription.owner.clone(), subscription.key));
            }
        }
    }

    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Subscriptions {
    /// The subscriptions of all people.
    pub fn all(&self) -> impl Iterator<Item = &Arc<StoredSubscription>> {
        self.0.values()
    }

    /// One person's subscriptions, by key.
    pub fn of(&self, owner: &User) -> Vec<Arc<StoredSubscription>> {
        let own = self.0.range((owner.to_string(), 0)..=(owner.to_string(), u64::MAX));
        own.map(|(_, subscription)| subscription.clone()).collect()
    }

    /// One of a person's subscriptions.
    ///
    /// # Errors
    /// If they have none with this key.
    pub fn find(&self, owner: &User, key: u64) -> Result<&Arc<StoredSubscription>, Rejection> {
        self.0.get(&(owner.to_string(), key)).ok_or_else(|| {
            reject!(
                ItemUnknown::no_subscription,
                "you have no such subscription; `jam podcast list` shows yours"
            )
        })
    }

    /// The ids of the keys that decrypt the records.
    pub fn sealing_keys(&self) -> impl Iterator<Item = u64> {
        self.all().filter_map(|one| Some(one.record.as_ref()?.secret.as_ref()?.key))
    }

    /// Applies a change of one of the sender's subscriptions. Returns how many episodes it has
    /// removed.
    pub(in crate::shard) fn change(
        &mut self,
        cx: &mut dyn Context,
        change: &log::ChangeSubscription,
        sender: &Sender,
    ) -> Result<Count, Rejection> {
        check_user_name(&sender.author).map_err(Malformed::from)?;
        if sender.kind == Some(people::Kind::Guest) {
            return Err(Denial::NeedsAccount.into());
        }

        let owner = User::of(&sender.author);
        match change.kind.as_ref().ok_or(Malformed::Missing("the change of a subscription"))? {
            Kind::Put(new) => self.put(&owner, change.key, new)?,
            Kind::Request(request) => self.request(&owner, change.key, request)?,
            Kind::Remove(_) => {
                if self.0.remove(&(owner.to_string(), change.key)).is_some() {
                    return Ok(episodes::remove_show(cx, change.key, &sender.author));
                }
            }
        }
        Ok(Count(0))
    }

    /// Applies one step of the leader's refresh: a new record, with the episodes that it counts as
    /// fetched or removed.
    pub(in crate::shard) fn update(
        &mut self,
        cx: &mut dyn Context,
        update: &log::UpdateSubscription,
        caller: Option<&log::Caller>,
    ) -> Result<(), Rejection> {
        if caller.is_some() {
            return Err(Denial::NeedsNode.into());
        }

        let user = User::parse(&update.owner).ok_or(Malformed::Missing("the owner"))?;
        let record = checked(update.record.as_ref())?;
        let stored = self.find(&user, update.key).map_err(|_| changed())?;
        if revision(stored) == record.revision {
            return Ok(());
        }
        if revision(stored) != update.if_revision {
            return Err(changed());
        }
        if record.encoded_len() > record_bytes(stored) {
            self.expect_below(2 * ALL_RECORDS_MIB_MAX)?;
        }

        let owner = Author::new(user.id(), cx.name_of(&user));
        if let Some(episode) = &update.episode {
            episodes::keep_fetched(cx, episode, &owner)?;
        }
        if let Some(remove) = &update.remove {
            episodes::remove_episodes(cx, remove, &owner);
        }

        let mut stored = StoredSubscription::clone(stored);
        stored.record = Some(record.clone());
        stored.done = stored.done.max(update.done).min(stored.requested);
        stored.wanted.retain(|key| !update.settled.contains(key));
        self.insert(stored);
        Ok(())
    }

    /// Adds or replaces a subscription, and requests its first refresh.
    fn put(&mut self, owner: &User, key: u64, new: &log::NewSubscription) -> Result<(), Rejection> {
        let record = checked(new.record.as_ref())?;
        expect_keepable(new.keep)?;

        let known = self.find(owner, key).map_or(0, |known| revision(known));
        if known == record.revision {
            return Ok(());
        }
        if known != new.if_revision {
            return Err(changed());
        }
        if known == 0 && self.of(owner).len() >= SUBSCRIPTIONS_MAX {
            return Err(Denial::Full("podcast subscriptions", SUBSCRIPTIONS_MAX).into());
        }
        self.expect_below(ALL_RECORDS_MIB_MAX)?;

        self.insert(StoredSubscription {
            owner: owner.to_string(),
            key,
            record: Some(record.clone()),
            keep: new.keep,
            requested: 1,
            done: 0,
            wanted: Vec::new(),
        });
        Ok(())
    }

    fn request(
        &mut self,
        owner: &User,
        key: u64,
        request: &log::SubscriptionRequest,
    ) -> Result<(), Rejection> {
        let mut stored = StoredSubscription::clone(self.find(owner, key)?);
        stored.keep = request.keep.unwrap_or(stored.keep);
        expect_keepable(stored.keep)?;

        if request.episode != 0 && !stored.wanted.contains(&request.episode) {
            if stored.wanted.len() >= WANTED_MAX {
                return Err(Denial::Full("episodes that wait to be fetched", WANTED_MAX).into());
            }
            stored.wanted.push(request.episode);
        }

        stored.requested += 1;
        self.insert(stored);
        Ok(())
    }

    fn insert(&mut self, subscription: StoredSubscription) {
        self.0.insert((subscription.owner.clone(), subscription.key), Arc::new(subscription));
    }

    fn expect_below(&self, mib: usize) -> Result<(), Denial> {
        let bytes: usize = self.all().map(|subscription| record_bytes(subscription)).sum();
        if bytes >= mib << 20 {
            return Err(Denial::Full("MiB of podcast subscriptions on this server", mib));
        }
        Ok(())
    }
}

fn checked(record: Option<&SubscriptionRecord>) -> Result<&SubscriptionRecord, Rejection> {
    let record = record.filter(|record| record.revision != 0 && record.secret.is_some());
    let record = record.ok_or(Malformed::Missing("the record of a subscription"))?;
    if record.encoded_len() > RECORD_BYTES_MAX {
        return Err(Denial::Full("bytes of one subscription", RECORD_BYTES_MAX).into());
    }
    Ok(record)
}

fn expect_keepable(count: u32) -> Result<(), Denial> {
    if count > KEEP_MAX {
        return Err(Denial::Full("kept episodes of one podcast", KEEP_MAX as usize));
    }
    Ok(())
}

fn revision(subscription: &StoredSubscription) -> u64 {
    subscription.record.as_ref().map_or(0, |record| record.revision)
}

fn record_bytes(subscription: &StoredSubscription) -> usize {
    subscription.record.as_ref().map_or(0, Message::encoded_len)
}

fn changed() -> Rejection {
    reject!(Changed::subscription_changed, "the subscription has just changed; try again")
}
