//! Chooses one automatic song for a room, copies it to the nodes, and queues it.

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::library::{ItemId, Viewer};
use jam_proto::phrase;
use jam_proto::room::Room;
use jam_proto::shard::{Answer, Shard};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{Caller, PickSong, StartStation};
use jam_recommend::{Model, Taste};

use super::reasons::{Basis, in_words};
use super::{Recommender, is_candidate, tastes};
use crate::changes::operation;
use crate::library::details::hash;
use crate::library::queueing::{is_temporary, not_queued};

/// How many songs are tried for one pick. The last attempt takes one that has a copy.
const ATTEMPTS_MAX: usize = 8;
/// How many queue entries count as recent, besides the room's history.
const QUEUED_MAX: usize = 100;

/// What one pick is chosen by.
pub(super) struct Criteria {
    /// Songs that are tried first, before the model's.
    pub openers: Vec<u32>,
    pub start: Option<StartStation>,
    room: String,
    picks: u64,
    viewer: Viewer,
    taste: Taste,
    basis: Basis,
    /// The songs that the room has lately skipped, played or queued, oldest first.
    recent: Vec<u32>,
    /// Whether a song waits behind the current one.
    has_next: bool,
}

/// What a room has played and queued, oldest first.
pub(super) fn recent_entries(room: &Room, now: SharedTime) -> Vec<Entry> {
    let at = now.max(room.last_effective());
    [room.history_at(at), room.queue_head_at(at, QUEUED_MAX)].concat()
}

impl Criteria {
    /// Collects the criteria for a room's next pick. The room's skips count against the taste, and
    /// its recent songs are noted so that they are not repeated.
    pub fn new(
        state: &Shard,
        room: &Room,
        now: SharedTime,
        viewer: Viewer,
        mut taste: Taste,
        basis: Basis,
    ) -> Self {
        let radio = state.library().radio().room(room.code()).cloned().unwrap_or_default();
        tastes::add_skips(state, &mut taste, &radio.skipped);

        let played = tastes::songs_of(state, recent_entries(room, now).iter());
        // A removed pick is not in the history, and must not come right back.
        let removed = radio.skipped.iter().map(|id| id.0).filter(|id| !played.contains(id));
        let recent = removed.chain(played.iter().copied()).collect();
        let has_next = room.queue_len_at(now.max(room.last_effective())) > 1;

        Self {
            openers: Vec::new(),
            start: None,
            room: room.code().to_string(),
            picks: radio.picks,
            viewer,
            taste,
            basis,
            recent,
            has_next,
        }
    }

    /// Chooses a song that has not `failed`. With `needs_copy`, it must have a copy already.
    fn choose(
        &self,
        model: &Model,
        state: &Shard,
        failed: &[u32],
        needs_copy: bool,
    ) -> Option<PickSong> {
        let item = |id| state.library().item(ItemId(id));
        let allowed = |id: u32| {
            is_candidate(state, &self.viewer, id)
                && !failed.contains(&id)
                && (!needs_copy || item(id).is_some_and(|item| state.copy_of(item).is_some()))
        };

        // A retry chooses the same song, and so finds the copy that the first attempt began.
        let random = hash(&[self.room.as_bytes(), &self.picks.to_le_bytes()]);
        let openers: Vec<u32> = self.openers.iter().copied().filter(|id| allowed(*id)).collect();
        let (item, reason) = if openers.is_empty() {
            let pick = model.pick(&self.taste, &self.recent, random, &allowed)?;
            // During an outage, a repeat is postponed while another song waits. New songs may be
            // back in seconds, as when another node takes over their folder.
            let has_outage =
                needs_copy || state.library().sources().any(|(_, source)| !source.is_online);
            if has_outage
                && self.has_next
                && self.start.is_none()
                && self.recent.contains(&pick.song)
            {
                return None;
            }
            (pick.song, in_words(item(pick.song)?, pick.reason, self.basis))
        } else {
            (openers[random as usize % openers.len()], phrase!(pick_first, "The radio starts here"))
        };

        Some(PickSong {
            room: self.room.clone(),
            picks: self.picks,
            item,
            reason_phrase: reason.phrase.to_stored(),
            reason: reason.english,
            start: self.start.clone(),
        })
    }
}

impl Recommender {
    /// Picks a song and queues it. Returns `None` if the room may play no song of the library, or
    /// the pick is postponed.
    pub(super) async fn queue_pick(
        &self,
        caller: Option<Caller>,
        criteria: Criteria,
    ) -> Result<Option<(Answer, ItemId)>, ApiError> {
        let changes = &self.queueing.changes;
        let criteria = Arc::new(criteria);
        let mut failed = Vec::new();
        let mut failure = None;

        for attempt in 1..=ATTEMPTS_MAX {
            let needs_copy = attempt == ATTEMPTS_MAX || failure.as_ref().is_some_and(is_temporary);
            let criteria = criteria.clone();
            let without = failed.clone();
            let choosing = self.with_model(move |model, state| {
                criteria.choose(model, state, &without, needs_copy)
            });
            let Some(pick) = choosing.await? else { break };
            let item = ItemId(pick.item);
            let op = operation(caller.clone(), Kind::PickSong(pick));

            // The dry run comes first, so that somebody who may not start a radio causes no copy.
            let copied = match changes.try_out(changes.group.read(Shard::clone), op.clone()) {
                Ok(_) => Ok(()),
                Err(error) => match error.code() {
                    ErrorCode::NotCopied => self.queueing.sources.copy(item).await.map(drop),
                    ErrorCode::TooShort | ErrorCode::Restricted => Err(error),
                    _ => return Err(error),
                },
            };
            match copied {
                Ok(()) => {
                    let answer = self.queueing.propose(op, item).await?;
                    return Ok(Some((answer, item)));
                }
                Err(error) => failure = Some(error),
            }
            failed.push(item.0);
        }

        match failure {
            Some(error) => Err(not_queued(error)),
            None => Ok(None),
        }
    }
}
