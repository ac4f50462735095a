//! Wishes: songs that people did not find in the library. A wish list belongs to the host, so it outlasts the room.

use std::cmp::Reverse;
use std::sync::Arc;

use imbl::OrdMap;

use super::export::{Field, Value};
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{RoomCode, check_text, check_user_name};
use crate::level::FeatureLevel;
use crate::rules::Role;
use crate::shard::answers::Answer;
use crate::shard::{Applied, Shard};
use crate::wire::log::v1 as log;
use log::{StoredWish, StoredWishList};

const TEXT_BYTES_MAX: usize = 200;
/// The most wishes on one list.
const WISHES_MAX: usize = 500;
/// The most wishes that a person may have on somebody else's list.
const OWN_WISHES_MAX: usize = 10;
/// The most people that a wish names. Later ones are not recorded.
const NAMES_MAX: usize = 20;
/// The most wishes on all lists together, which take at most 50 MB.
const ALL_WISHES_MAX: usize = 20_000;

/// The wish lists, by host. An empty list stays, so that no id is used twice, and counts as one wish.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct WishLists(OrdMap<String, Arc<StoredWishList>>);

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    /// With the text of the wish.
    Add(&'a log::ChangeParty, &'a str),
    /// With the ids of the wishes.
    Remove(&'a log::ChangeParty, &'a [u64]),
}

impl Feature for WishLists {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::DAILY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Add(..) | Change::Remove(..) => FeatureLevel::DAILY,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, _| {
            let by = &sender.author;
            check_user_name(by).map_err(Malformed::from)?;
            match change {
                Change::Add(party, text) => {
                    check_text("a wish", TEXT_BYTES_MAX, text).map_err(Malformed::from)?;
                    let host = host_for(shard, &party.room, by)?;
                    shard.features.wishes.add(&host, text, by, party.now_unix)
                }
                Change::Remove(party, ids) => {
                    if ids.len() > WISHES_MAX {
                        return Err(Denial::Full("wishes in one request", WISHES_MAX).into());
                    }
                    let host = host_for(shard, &party.room, by)?;
                    Ok(shard.features.wishes.remove(&host, ids, by))
                }
            }
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.wishes = shard.features.wishes.to_wire();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        shard.features.wishes = Self::from_wire(&snapshot.wishes);
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if now.is_forgotten() {
            shard.features.wishes.forget(&User::of(was));
        }
    }

    /// Their own list, with the most wanted first, and what they have wished for.
    fn export(shard: &Shard, user: &User) -> Vec<Field> {
        let name = |person: &String| {
            Value::text(User::parse(person).as_ref().map_or("", |user| shard.name_of(user)))
        };
        let mut list: Vec<_> = shard.wish_list(user).iter().collect();
        list.sort_by_key(|wish| Reverse(wish.by.len().max(1)));
        let list = list.into_iter().map(|wish| {
            Value::record([
                ("id", Value::Unsigned(wish.id)),
                ("text", Value::text(&wish.text)),
                ("by", Value::list(wish.by.iter().map(name))),
                ("added_unix", Value::Signed(wish.added_unix)),
            ])
        });
        let own = shard.wishes_by(user).into_iter().map(|wish| {
            Value::record([
                ("text", Value::text(&wish.text)),
                ("added_unix", Value::Signed(wish.added_unix)),
            ])
        });
        vec![("wish_list", Value::list(list)), ("wishes", Value::list(own))]
    }
}

impl Shard {
    /// A host's wish list, oldest first.
    pub fn wish_list(&self, host: &User) -> &[StoredWish] {
        self.features.wishes.on_list_of(host)
    }

    /// What a person has wished for. Looks at all lists.
    pub fn wishes_by(&self, user: &User) -> Vec<&StoredWish> {
        self.features.wishes.made_by(user)
    }
}

impl WishLists {
    fn on_list_of(&self, host: &User) -> &[StoredWish] {
        self.0.get(&host.to_string()).map(|list| list.wishes.as_slice()).unwrap_or_default()
    }

    fn made_by(&self, user: &User) -> Vec<&StoredWish> {
        let person = user.to_string();
        let all = self.0.values().flat_map(|list| &list.wishes);
        all.filter(|wish| wish.by.contains(&person)).collect()
    }

    /// Answers with the id of the wish.
    fn add(
        &mut self,
        host: &User,
        text: &str,
        by: &Author,
        added_unix: i64,
    ) -> Result<Answer, Rejection> {
        let mut list = self.copy_of(host);
        let person = User::of(by).to_string();
        let known = list.wishes.iter().position(|wish| wish.text.eq_ignore_ascii_case(text));
        if let Some(wish) = known.map(|at| &list.wishes[at])
            && (wish.by.contains(&person) || wish.by.len() >= NAMES_MAX)
        {
            return Ok(Answer::of(wish.id));
        }
        let own = list.wishes.iter().filter(|wish| wish.by.contains(&person)).count();
        if own >= OWN_WISHES_MAX && person != list.host {
            return Err(full(OWN_WISHES_MAX, "wishes from one person"));
        }
        let at = known.unwrap_or(list.wishes.len());
        if known.is_none() {
            self.expect_space(&list)?;
            list.last_id += 1;
            let id = list.last_id;
            let text = text.to_owned();
            list.wishes.push(StoredWish { id, text, by: Vec::new(), added_unix });
        }
        list.wishes[at].by.push(person);
        let answer = Answer::of(list.wishes[at].id);
        self.put(list);
        Ok(answer)
    }

    /// The host removes whole wishes, and others only their own name. Answers with the number of wishes that have changed.
    fn remove(&mut self, host: &User, ids: &[u64], by: &Author) -> Answer {
        let mut list = self.copy_of(host);
        let person = User::of(by).to_string();
        let is_host = person == list.host;
        let mut removed = 0_u64;
        list.wishes.retain_mut(|wish| {
            if !(ids.contains(&wish.id) && (is_host || wish.by.contains(&person))) {
                return true;
            }
            removed += 1;
            wish.by.retain(|other| !is_host && *other != person);
            !wish.by.is_empty()
        });
        if removed > 0 {
            self.put(list);
        }
        Answer::of(removed)
    }

    fn copy_of(&self, host: &User) -> StoredWishList {
        let host = host.to_string();
        let known = self.0.get(&host).map(|list| StoredWishList::clone(list));
        known.unwrap_or(StoredWishList { host, ..Default::default() })
    }

    fn put(&mut self, list: StoredWishList) {
        self.0.insert(list.host.clone(), Arc::new(list));
    }

    fn expect_space(&self, list: &StoredWishList) -> Result<(), Rejection> {
        if list.wishes.len() >= WISHES_MAX {
            return Err(full(WISHES_MAX, "wishes on a list"));
        }
        if self.0.values().map(|it| it.wishes.len().max(1)).sum::<usize>() >= ALL_WISHES_MAX {
            return Err(full(ALL_WISHES_MAX, "wishes on this server"));
        }
        Ok(())
    }

    /// Deletes a person's own list. Their wishes stay without their name, because guests are forgotten when they log out.
    fn forget(&mut self, user: &User) {
        let person = user.to_string();
        self.0.remove(&person);
        for list in self.0.clone().values() {
            if list.wishes.iter().any(|wish| wish.by.contains(&person)) {
                let mut list = StoredWishList::clone(list);
                list.wishes.iter_mut().for_each(|wish| wish.by.retain(|other| *other != person));
                self.put(list);
            }
        }
    }

    fn to_wire(&self) -> Vec<StoredWishList> {
        self.0.values().map(|list| StoredWishList::clone(list)).collect()
    }

    fn from_wire(wire: &[StoredWishList]) -> Self {
        let mut lists = Self::default();
        wire.iter().for_each(|list| lists.put(list.clone()));
        lists
    }
}

/// Whose list a change is for: the owner of the room, or the sender if it names no room.
fn host_for(shard: &Shard, room: &str, by: &Author) -> Result<User, Rejection> {
    if room.is_empty() {
        let is_guest = by.id().is_some_and(|id| shard.is_guest(id));
        if is_guest && shard.wish_list(&User::of(by)).is_empty() {
            return Err(Denial::NeedsAccount.into());
        }
        return Ok(User::of(by));
    }
    let code = &RoomCode::parse(room).map_err(Malformed::from)?;
    shard.expect_role(code, by, Role::Guest)?;
    let message = "this room has no owner who could read a wish";
    let owner = shard.rooms[code].owner().map(User::of);
    owner.ok_or_else(|| Rejection::other(ErrorCode::Invalid, message))
}

fn full(limit: usize, what: &str) -> Rejection {
    let message = format!("the limit of {limit} {what} is reached; ask the host to clear some");
    Rejection::other(ErrorCode::Limit, message)
}
