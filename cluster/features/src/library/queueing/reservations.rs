//! Counts the songs that are copied for a guest as waiting songs, until they are queued. The dry
//! run of a request sees only the queue, so any number of copies would otherwise pass the room's
//! limit.
//!
//! Each node counts by itself.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::author::Author;
use jam_proto::command::Rejection;
use jam_proto::denial::Denial;
use jam_proto::ids::RoomCode;
use jam_proto::library::{ItemId, ItemState};
use jam_proto::phrase;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use tokio::time::Instant;

use super::{Begun, Queueing, Start, Wait};

/// A song that is never queued stops counting after about the time that it would have played.
const RESERVATION_LIFETIME: Duration = Duration::from_secs(300);

/// The songs that are copied for people with a limit, and are not queued yet.
#[derive(Default)]
pub struct Reservations(Mutex<Vec<Reservation>>);

struct Reservation {
    adder: Adder,
    item: ItemId,
    asked_at: Instant,
}

/// The person who adds a song, and the room that they add it to.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Adder {
    user: Author,
    room: RoomCode,
}

impl Queueing {
    /// As [`Self::begin`]. The first song counts against the adder's limit while it is copied.
    pub(super) async fn begin_for(
        &self,
        adder: &Adder,
        op: impl Fn(&Kind) -> Op + Send + Sync,
        start: Start,
        wait: Wait<'_>,
    ) -> Result<Begun, ApiError> {
        let Some(item) = start.attempts.first().map(|attempt| attempt.item) else {
            return self.begin(op, start, wait).await;
        };
        if self.changes.group.read(|state| needs_copy(state, item)) {
            self.reserve(adder, item)?;
        }

        let begun = self.begin(op, start, wait).await;
        if !matches!(begun, Ok(Begun::Copying { .. })) {
            self.reservations.release(adder, item);
        }
        begun
    }

    /// Counts a song that is about to be copied, or refuses it if earlier copies fill the limit.
    pub(super) fn reserve(&self, adder: &Adder, item: ItemId) -> Result<(), ApiError> {
        let state = self.changes.group.read(Shard::clone);
        // The adder's reservations end when their song is queued, or is reserved again.
        let is_settled = |earlier: &Reservation| {
            earlier.adder == *adder
                && (earlier.item == item || adder.has_queued(&state, earlier.item))
        };
        let mut all = self.reservations.lock();
        all.retain(|earlier| {
            earlier.asked_at.elapsed() < RESERVATION_LIFETIME && !is_settled(earlier)
        });

        let reserved = all.iter().filter(|earlier| earlier.adder == *adder).count();
        match state.check_waiting(&adder.user, &adder.room, reserved, self.changes.clock.now()) {
            // The room's limit applies to the adder, and is not reached.
            Ok(true) => {
                all.push(Reservation { adder: adder.clone(), item, asked_at: Instant::now() });
                Ok(())
            }
            Err(denial @ Denial::TooManyWaiting(limit)) if reserved > 0 => {
                let message = phrase!(
                    too_many_waiting,
                    "a guest may have {count} waiting here, with the songs that were copied for \
                     them; add those first, or try again in a few minutes",
                    count = limit
                );
                Err(Rejection::phrased(denial.code(), message).into())
            }
            // No limit applies, or the request's own dry run reports the refusal.
            Ok(false) | Err(_) => Ok(()),
        }
    }
}

impl Reservations {
    pub(super) fn release(&self, adder: &Adder, item: ItemId) {
        self.lock().retain(|reservation| reservation.item != item || reservation.adder != *adder);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Reservation>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Adder {
    /// `user` is the name of somebody without a login.
    pub(super) fn new(requester: &Requester, user: &str, room: &str) -> Result<Self, ApiError> {
        let user = requester.author()?.unwrap_or_else(|| Author::from(user));
        Ok(Self { user, room: RoomCode::parse(room)? })
    }

    /// Whether they have added the song to the room, as a request or as an entry that may have
    /// played.
    fn has_queued(&self, state: &Shard, item: ItemId) -> bool {
        let Some(track) = state.library().item(item).and_then(|item| item.current_track()) else {
            return false;
        };
        let Some(room) = state.room(&self.room) else { return false };

        let order = state.orders().stored_order(&self.room);
        let mut requests = order.into_iter().flat_map(|order| &order.requests);
        let is_requested = requests
            .any(|row| row.by == self.user && (row.item == Some(item) || row.track == Some(track)));
        is_requested || room.added_by(&self.user).any(|entry| entry.track == track)
    }
}

pub(super) fn needs_copy(state: &Shard, item: ItemId) -> bool {
    state.library().item(item).is_some_and(|item| state.state_of(item) != ItemState::Copied)
}
