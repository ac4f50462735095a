//! Songs that people missed in the library. A wish list belongs to the host, so it outlasts the room.

use std::sync::Arc;

use imbl::OrdMap;

use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{RoomCode, check_text};
use crate::rules::Role;
use crate::shard::Shard;
use crate::shard::answers::Answer;
use crate::wire::log::v1::{StoredWish, StoredWishList};

const TEXT_BYTES_MAX: usize = 200;
/// On one list.
const WISHES_MAX: usize = 500;
/// On somebody else's list.
const OWN_WISHES_MAX: usize = 10;
/// A wish names the first so many people who made it.
const NAMES_MAX: usize = 20;
/// On all lists; at most 50 MB.
const ALL_WISHES_MAX: usize = 20_000;

/// By host. An empty list stays, so that no id is used twice, and counts as one wish.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct WishLists(OrdMap<String, Arc<StoredWishList>>);

impl Shard {
    /// A host's wish list, oldest first.
    pub fn wish_list(&self, host: &User) -> &[StoredWish] {
        self.wishes.0.get(&host.to_string()).map(|list| list.wishes.as_slice()).unwrap_or_default()
    }

    /// What a person has wished for. Looks at all lists.
    pub fn wishes_by(&self, user: &User) -> Vec<&StoredWish> {
        let person = user.to_string();
        let all = self.wishes.0.values();
        all.flat_map(|list| &list.wishes).filter(|wish| wish.by.contains(&person)).collect()
    }

    pub(super) fn add_wish(
        &mut self,
        room: &str,
        text: &str,
        by: &Author,
        added_unix: i64,
    ) -> Result<Answer, Rejection> {
        check_text("a wish", TEXT_BYTES_MAX, text).map_err(Malformed::from)?;
        let mut list = self.wish_list_for(room, by)?;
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
            self.wishes.expect_space(&list)?;
            list.last_id += 1;
            let id = list.last_id;
            let text = text.to_owned();
            list.wishes.push(StoredWish { id, text, by: Vec::new(), added_unix });
        }
        list.wishes[at].by.push(person);
        let answer = Answer::of(list.wishes[at].id);
        self.wishes.put(list);
        Ok(answer)
    }

    pub(super) fn remove_wishes(
        &mut self,
        room: &str,
        ids: &[u64],
        by: &Author,
    ) -> Result<Answer, Rejection> {
        if ids.len() > WISHES_MAX {
            return Err(Denial::Full("wishes in one request", WISHES_MAX).into());
        }
        let mut list = self.wish_list_for(room, by)?;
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
            self.wishes.put(list);
        }
        Ok(Answer::of(removed))
    }

    /// A copy of the list of a room's owner, or without a room of one's own.
    fn wish_list_for(&self, room: &str, by: &Author) -> Result<StoredWishList, Rejection> {
        let host = if room.is_empty() {
            let is_guest = by.id().is_some_and(|id| self.is_guest(id));
            if is_guest && self.wish_list(&User::of(by)).is_empty() {
                return Err(Denial::NeedsAccount.into());
            }
            by
        } else {
            let code = &RoomCode::parse(room).map_err(Malformed::from)?;
            self.expect_role(code, by, Role::Guest)?;
            let message = "this room has no owner who could read a wish";
            self.rooms[code].owner().ok_or_else(|| Rejection::other(ErrorCode::Invalid, message))?
        };
        let host = User::of(host).to_string();
        let known = self.wishes.0.get(&host).map(|list| StoredWishList::clone(list));
        Ok(known.unwrap_or(StoredWishList { host, ..Default::default() }))
    }
}

impl WishLists {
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

    /// Their own list goes. Their wishes stay without their name, since guests are forgotten when they log out.
    pub fn forget(&mut self, user: &User) {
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

    pub fn to_wire(&self) -> Vec<StoredWishList> {
        self.0.values().map(|list| StoredWishList::clone(list)).collect()
    }

    pub fn from_wire(wire: &[StoredWishList]) -> Self {
        let mut lists = Self::default();
        wire.iter().for_each(|list| lists.put(list.clone()));
        lists
    }
}

fn full(limit: usize, what: &str) -> Rejection {
    let message = format!("the limit of {limit} {what} is reached; ask the host to clear some");
    Rejection::other(ErrorCode::Limit, message)
}
