//! The leader keeps half an hour of each cursor copied and queued, while the cluster is at feature
//! level 11.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Cursor, ItemId, ItemState, Member, Selection, in_play_order};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Refill;
use jam_proto::wire::log::v1::library_change::Kind;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;

use crate::changes::{NO_CALLER, operation};
use crate::library::queueing::{Queueing, is_temporary};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause before a cursor that can't go on is tried again.
const BACKOFF: Duration = Duration::from_secs(2);
/// How many songs one pass through a selection yields.
const PICKS: usize = 16;

/// Refills each cursor in a task of its own, so that a slow source holds up no other room.
pub struct RefillCursors {
    queueing: Queueing,
    tasks: JoinSet<()>,
    running: BTreeMap<(RoomCode, EntryId), AbortHandle>,
}

impl RefillCursors {
    pub fn new(queueing: Queueing) -> Self {
        Self { queueing, tasks: JoinSet::new(), running: BTreeMap::new() }
    }
}

impl Job for RefillCursors {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn clean_up(&mut self) {
        while self.tasks.try_join_next().is_some() {}
        self.running.retain(|_, task| !task.is_finished());
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        let now = leader.clock.now();
        if state.level() >= FeatureLevel::LISTS {
            return;
        }

        for (code, cursor) in state.library().cursors() {
            if state.room(code).is_some_and(|room| cursor.needs_refill(room, now)) {
                self.running.entry((code.clone(), cursor.id)).or_insert_with(|| {
                    let filling = Filling {
                        queueing: self.queueing.clone(),
                        room: code.clone(),
                        cursor: cursor.id,
                    };
                    self.tasks.spawn(filling.run())
                });
            }
        }
    }
}

/// One round of refills for one cursor.
struct Filling {
    queueing: Queueing,
    room: RoomCode,
    cursor: EntryId,
}

/// What a cursor can do next. Each refill still lacks its room and its cursor.
struct Picks {
    next: Vec<Refill>,
    /// A song that has a copy, as the fallback for a shuffle whose source does not answer.
    copied: Option<Refill>,
}

impl Filling {
    async fn run(self) {
        if let Err(error) = self.fill().await {
            tracing::debug!(%error, "could not refill a queue");
            sleep(BACKOFF).await;
        }
    }

    /// Queues the cursor's next songs, if any are due. If one fails, a song that is already copied
    /// is queued instead, if there is one.
    async fn fill(&self) -> Result<(), ApiError> {
        let Some((state, cursor)) = self.due() else { return Ok(()) };
        let room = self.room.clone();
        let picks =
            self.queueing.changes.compute(move || Picks::of(&state, &room, &cursor)).await?;
        if picks.next.is_empty() {
            return Err(ApiError::Unavailable("no song is available".to_owned()));
        }

        for refill in picks.next {
            if let Err(error) = self.take(refill).await {
                let fallback = picks.copied.ok_or(error)?;
                return self.take(fallback).await;
            }
        }
        Ok(())
    }

    /// Returns the state and the cursor if the cursor needs more songs.
    fn due(&self) -> Option<(Shard, Cursor)> {
        let changes = &self.queueing.changes;
        let state = changes.group.read(Shard::clone);
        let cursors = &state.library().room(&self.room)?.cursors;
        let cursor = cursors.iter().find(|cursor| cursor.id == self.cursor)?.clone();
        let is_due = cursor.needs_refill(state.room(&self.room)?, changes.clock.now());
        is_due.then_some((state, cursor))
    }

    /// Commits one refill if the cursor still needs songs, and copies its song first if necessary.
    /// A refill with item 0 skips the song.
    async fn take(&self, refill: Refill) -> Result<(), ApiError> {
        let Some((state, cursor)) = self.due() else { return Ok(()) };
        let Queueing { changes, sources, .. } = &self.queueing;
        let mut refill = Refill {
            room: self.room.to_string(),
            cursor: self.cursor.0,
            taken: cursor.taken(),
            ..refill
        };

        let trial = operation(NO_CALLER, Kind::Refill(refill.clone()));
        if let Err(refusal) = changes.try_out(state, trial) {
            match refusal.code() {
                ErrorCode::NotCopied => match sources.copy(ItemId(refill.item)).await {
                    Ok(_) => {}
                    Err(error) if is_temporary(&error) => return Err(error),
                    Err(error) => {
                        tracing::warn!(song = %ItemId(refill.item), %error, "skipping a song that can't be copied");
                        refill.item = 0;
                    }
                },
                ErrorCode::TooShort | ErrorCode::ItemUnknown | ErrorCode::Restricted => {
                    refill.item = 0
                }
                // The person who started it may no longer add songs.
                ErrorCode::NotAllowed | ErrorCode::NotMember => refill.ends = true,
                _ => return Err(refusal),
            }
        }

        changes.commit(operation(NO_CALLER, Kind::Refill(refill))).await.map(drop)
    }
}

impl Picks {
    /// Chooses the next playable songs that the cursor has not taken, or ends the cursor if none is
    /// left. Only a shuffle gets a copied song as a fallback.
    fn of(state: &Shard, room: &RoomCode, cursor: &Cursor) -> Self {
        let selection = Selection::parse(&cursor.plan.selection);
        let is_shuffled = cursor.plan.seed != 0;
        let viewer = state.view().personal_viewer(cursor.by.id(), Some(room));
        let members =
            selection.map(|selection| state.members_to_play(&viewer, selection, is_shuffled));
        let mut left = in_play_order(&cursor.plan, members.unwrap_or_default());
        left.retain(|member| !cursor.has_taken(member));

        // The whole library never ends: a scan may still find songs.
        if left.is_empty() && selection != Some(Selection::Library) {
            return Self { next: vec![Refill { ends: true, ..Refill::default() }], copied: None };
        }

        let refill = |member: &Member<'_>| Refill {
            member: member.key,
            item: member.item.id.0,
            ..Refill::default()
        };
        let playable = left.iter().filter(|member| state.state_of(member.item).is_playable());
        let copied = left
            .iter()
            .rfind(|member| is_shuffled && state.state_of(member.item) == ItemState::Copied);
        Self { next: playable.take(PICKS).map(refill).collect(), copied: copied.map(refill) }
    }
}
