//! Applies changes of playlists and likes.
//!
//! Each change answers with its revision. `create` and `save_smart` also answer with the playlist's id, and the others with an [`Edited`].

mod access;
mod entries;
mod imports;
mod inbox;
mod invitations;
mod likes;
mod mirrors;
mod play_queue;
mod ratings;
mod settings;
mod smart;
mod trash;

use std::sync::Arc;

use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::library::{PlaylistId, Viewer};
use crate::people;
use crate::playlists::{Mark, PLAYLISTS_MAX, Playlists, RECORDS_MAX, User};
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;
use log::playlist_change::Kind;

/// What a change of a playlist or of the likes did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Edited {
    /// The entries or marks that it added, removed or moved.
    pub count: u32,
    /// The first of the added entries, or 0.
    pub first_entry: u32,
}

/// Who changes which playlist, and when.
#[derive(Clone)]
struct Edit {
    id: PlaylistId,
    user: User,
    viewer: Viewer,
    now_unix: i64,
}

impl Edited {
    /// Decodes the answer to any change but `create`.
    pub fn from_answer(answer: Answer) -> Self {
        Self { count: answer.value as u32, first_entry: (answer.value >> 32) as u32 }
    }
}

impl Shard {
    /// Everybody's playlists, likes and follows.
    pub fn playlists(&self) -> &Playlists {
        &self.playlists
    }

    pub(in crate::shard) fn change_playlists(
        &mut self,
        change: &log::PlaylistChange,
        times: Times,
    ) -> Applied {
        self.answer_once(change.caller.as_ref(), times, |shard, sender, applied| {
            let edit = Edit {
                id: PlaylistId(change.playlist),
                user: match &change.kind {
                    Some(Kind::Mirror(_)) => mirrors::owner(),
                    _ => expect_named(sender)?,
                },
                viewer: shard.viewer(sender.author.id(), sender.operates, None),
                now_unix: change.now_unix,
            };
            let kind = change.kind.as_ref().ok_or(Malformed::Missing("the change"))?;
            shard.playlists.revision += 1;
            let value = match kind {
                Kind::Create(create) => shard.create_playlist(create, &edit).map(|()| edit.id.0),
                Kind::Configure(settings) => shard.configure_playlist(settings, &edit).map(|()| 0),
                Kind::SaveSmart(save) => shard.save_smart_playlist(save, &edit).map(|()| edit.id.0),
                Kind::Delete(_) => shard.delete_playlist(&edit, times.aged).map(|()| 0),
                Kind::Restore(_) => shard.restore_playlist(&edit).map(|()| 0),
                Kind::Erase(_) => shard.erase_playlist(&edit).map(|()| 0),
                Kind::SavePlayQueue(queue) => shard.save_play_queue(queue, &edit.user).map(|()| 0),
                Kind::Add(add) => shard
                    .add_entries(add, &edit)
                    .map(|it| (u64::from(it.first_entry) << 32) | u64::from(it.count)),
                Kind::Remove(remove) => shard.remove_entries(remove, &edit),
                Kind::Move(reorder) => shard.move_entries(reorder, &edit),
                Kind::Like(likes) => shard.set_likes(likes, &edit),
                Kind::Rate(set) => shard.rate(set, &edit).map(|()| 0),
                Kind::ImportRatings(batch) => shard.import_ratings(batch, &edit),
                Kind::Mirror(mirror) => shard.mirror_playlist(mirror, &edit).map(|()| 0),
                Kind::Social(social) => {
                    shard.change_social(social, &edit, times, applied).map(|()| 0)
                }
            };
            if let Ok(value) = &value {
                shard.record_entry_edit(kind, *value as u32, &edit);
            }
            // Apps save their queue every few seconds, which must wake no watcher.
            shard.playlists.revision -=
                u64::from(value.is_err() || matches!(kind, Kind::SavePlayQueue(_)));
            let answer = Answer { revision: shard.playlists.revision, value: value? };

            shard.trim_trash(&edit, matches!(kind, Kind::SaveSmart(_)));
            Ok(answer)
        })
    }

    /// Restores the playlists from a snapshot. The library must have been restored already.
    pub(in crate::shard) fn read_playlists(
        &mut self,
        wire: &log::PlaylistsSnapshot,
    ) -> Result<(), Malformed> {
        self.playlists = Playlists::from_wire(wire)?;
        for list in self.playlists.clone().iter() {
            list.entries
                .iter()
                .for_each(|entry| self.count_entry(list.id, &list.owner, entry.item));
        }
        let trash = self.playlists.trash.all.clone();
        trash.lists.values().for_each(|deleted| self.hold_songs_of(&deleted.list));
        Ok(())
    }

    /// Deletes a person's playlists, likes, ratings, follows and inbox. What they added to others' playlists stays, without their name.
    pub(in crate::shard) fn forget_in_playlists(&mut self, person: &Author) {
        let user = User::of(person);
        self.playlists.put_play_queue(&user, Arc::default());
        self.playlists.forget_inbox(&user);
        let own = self.playlists.collections.get(&user).cloned();
        let followed = Mark::Person(user.clone());
        if own.is_none() && self.playlists.followers(followed.clone()).next().is_none() {
            return;
        }
        self.playlists.revision += 1;
        self.playlists.drop_followers(&followed);
        self.forget_in_trash(&user);
        let own = own.unwrap_or_default();
        own.edited.iter().for_each(|id| self.playlists.remove_editor(*id, &user));
        own.owned.iter().chain(&own.likes).for_each(|id| self.drop_playlist(*id));
        for mark in own.marks.keys() {
            self.playlists.unmark(&user, mark);
        }
        for list in self.playlists.clone().iter() {
            if let Some(at) = list.contributors.iter().position(|it| it.as_ref() == Some(&user)) {
                Arc::make_mut(&mut self.playlists.list_mut(list.id).contributors)[at] = None;
            }
        }
        self.playlists.records -= own.ratings.records();
        self.playlists.collections.remove(&user);
    }

    /// Whether the cluster has space for so many more entries, marks or editors, and for collections of these people.
    fn expect_records<'a>(
        &self,
        more: usize,
        people: impl IntoIterator<Item = &'a User>,
    ) -> Result<(), Rejection> {
        let all = &self.playlists;
        let new = people.into_iter().filter(|user| !all.collections.contains_key(*user)).count();
        expect_at_most(
            all.collections.len() + new,
            PLAYLISTS_MAX,
            "people with playlists or likes",
        )?;
        expect_at_most(all.records + more, RECORDS_MAX, "playlist entries and likes in the cluster")
    }
}

fn expect_named(sender: &Sender) -> Result<User, Rejection> {
    if sender.kind == Some(people::Kind::Guest) {
        let message =
            "playlists and likes need an account; run `jam register`, or ask the host for one";
        return Err(Rejection::other(ErrorCode::Forbidden, message));
    }
    if sender.author.is_empty() {
        return Err(invalid("playlists and likes belong to a person; log in, or pass --user NAME"));
    }
    Ok(User::of(&sender.author))
}

fn expect_at_most(count: usize, limit: usize, what: &'static str) -> Result<(), Rejection> {
    if count > limit { Err(Denial::Full(what, limit).into()) } else { Ok(()) }
}

fn invalid(message: impl Into<String>) -> Rejection {
    Rejection::other(ErrorCode::Invalid, message)
}
