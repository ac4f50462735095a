//! Starts the list of a weekly time, as its owner's *Play* would.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::author::Author;
use jam_proto::convert::cut_tag;
use jam_proto::ids::RoomCode;
use jam_proto::library::{ItemId, Selection};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ChangeOrder, StoredMix, change_order};
use jam_proto::wire::v1::{QueueRequest, WeeklyTime};

use super::music::ScheduledMusic;
use crate::library::queueing::{Start, parse_id};

/// What differs between two starts of the same list.
#[derive(Default)]
struct Draw {
    mix: Option<StoredMix>,
    seed: String,
}

impl ScheduledMusic {
    /// The title of a time's list. Fails if `by` could not start it now.
    pub(super) async fn list_title(
        &self,
        code: &RoomCode,
        by: &Author,
        time: &WeeklyTime,
    ) -> Result<String, ApiError> {
        let start = self.plan_list(code, by, time, Draw::default()).await?;
        let title = cut_tag(start.reply.title);
        Ok(if title.trim().is_empty() { time.list.clone() } else { title })
    }

    /// Copies the first song, and commits the operation that `op` makes of the list's start. `seed`
    /// decides a shuffle. A `mix` replaces the time's list.
    pub(super) async fn start_list(
        &self,
        code: &RoomCode,
        by: &Author,
        time: &WeeklyTime,
        mix: Option<StoredMix>,
        seed: String,
        op: impl Fn(Option<ChangeOrder>) -> Op + Send + Sync,
    ) -> Result<(), ApiError> {
        let title_phrase = mix.as_ref().map(|mix| mix.title_phrase.clone());
        let start = self.plan_list(code, by, time, Draw { mix, seed }).await?;
        let wait = self.queueing.waits.resume(&self.queueing.sources, None);
        let wrapped = move |kind: &Kind| match kind {
            Kind::ChangeOrder(list) => {
                let mut list = list.clone();
                // A mix is planned as chosen songs, whose title has no phrase.
                if let Some(change_order::Kind::StartList(start)) = &mut list.kind
                    && let (Some(plan), Some(phrase)) = (&mut start.plan, &title_phrase)
                {
                    plan.title_phrase.clone_from(phrase);
                }
                op(Some(list))
            }
            _ => op(None),
        };
        self.queueing.begin(wrapped, start, wait).await.map(drop)
    }

    /// Plans the start as a request of `by` to play the list now.
    async fn plan_list(
        &self,
        code: &RoomCode,
        by: &Author,
        time: &WeeklyTime,
        Draw { mix, seed }: Draw,
    ) -> Result<Start, ApiError> {
        let state = self.queueing.changes.group.read(Shard::clone);
        let viewer = state.view().personal_viewer(by.id(), Some(code));
        let mut request = QueueRequest {
            room: code.to_string(),
            when: "now".to_owned(),
            shuffle: time.shuffle,
            request: seed,
            user: by.name().to_owned(),
            ..QueueRequest::default()
        };

        if let Some(mix) = mix {
            let visible = mix.items.into_iter().map(ItemId);
            let visible = visible.filter(|id| state.item_for(&viewer, *id).is_ok());
            request.ids = visible.map(|id| id.to_string()).collect();
            request.title = cut_tag(mix.title);
        } else {
            match parse_id(&time.list)? {
                Selection::Track(_) => {
                    return Err(refuse!(
                        Invalid::not_schedulable,
                        "a schedule plays from the library; add this song to it first"
                    ));
                }
                // As a list of one, a song replaces what the room has played before.
                Selection::Song(id) => {
                    request.title = cut_tag(state.view().item_for(&viewer, id)?.details().title);
                    request.ids.push(time.list.clone());
                }
                _ => request.id.clone_from(&time.list),
            }
        }

        let members = self.queueing.members.clone();
        let now_unix = self.queueing.changes.people.now_unix();
        self.queueing
            .changes
            .compute(move || Start::of(&state, &members, &viewer, &request, now_unix))
            .await?
    }
}
