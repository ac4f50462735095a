//! The `Schedule` service: a room's weekly times, its announcements, and the text on its wall.

mod alarm;
mod calendar;
mod follow;
mod list;
pub mod music;
pub mod run;
mod view;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::Requester;
use jam_proto::answer::Id;
use jam_proto::author::{Author, User};
use jam_proto::command::Rejection;
use jam_proto::ids::RoomCode;
use jam_proto::library::Selection;
use jam_proto::playlists::LIKES;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::change_schedule::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{Caller, ChangeSchedule, SaveClip, SnoozeAlarm, library_change};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::schedule_server::Schedule;
use tonic::{Request, Response, Status};

use self::music::ScheduledMusic;
use crate::changes::operation;
use crate::library::queueing::Queueing;

type Reply<T> = Result<Response<T>, Status>;

pub struct ScheduleService {
    pub queueing: Queueing,
    pub music: ScheduledMusic,
}

/// The caller of a change, and the room whose schedule it changes.
struct Edit {
    caller: Caller,
    by: Author,
    code: RoomCode,
}

impl Edit {
    fn operation(&self, kind: Kind, now_unix: i64) -> Op {
        let change = ChangeSchedule { room: self.code.to_string(), now_unix, kind: Some(kind) };
        operation(Some(self.caller.clone()), library_change::Kind::ChangeSchedule(change))
    }
}

#[tonic::async_trait]
impl Schedule for ScheduleService {
    async fn show(&self, request: Request<wire::ShowScheduleRequest>) -> Reply<wire::RoomSchedule> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let code = RoomCode::parse(&asked.room).map_err(ApiError::from)?;
        let state = self.queueing.changes.read().await;
        let reader = author(&who, &asked.user)?;
        let schedule = self.view(&state, &code, &reader).await?;
        Ok(Response::new(schedule))
    }

    async fn save_time(
        &self,
        request: Request<wire::SaveTimeRequest>,
    ) -> Reply<wire::ScheduleReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let edit = self.begin(&who, &asked.room, &asked.user, asked.request).await?;
        let mut time = asked.time.unwrap_or_default();
        // The library may have changed since the first attempt, whose answer a repeated request
        // must get.
        if self.queueing.changes.group.read(|state| state.answer_to(&edit.caller)).is_none() {
            self.resolve(&edit, &mut time).await?;
        }
        self.commit(edit, Kind::SaveTime(time)).await
    }

    async fn announce(
        &self,
        request: Request<wire::AnnounceRequest>,
    ) -> Reply<wire::ScheduleReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let edit = self.begin(&who, &asked.room, &asked.user, asked.request).await?;
        let track = hex::decode(&asked.track)
            .map_err(|_| ApiError::bad_request("a track is named by 64 hex digits"))?;
        let title = asked.title.trim().to_owned();
        let clip = SaveClip { track, title, every_minutes: asked.every_minutes, next: asked.next };
        self.commit(edit, Kind::SaveClip(clip)).await
    }

    async fn remove(
        &self,
        request: Request<wire::UnscheduleRequest>,
    ) -> Reply<wire::ScheduleReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let edit = self.begin(&who, &asked.room, &asked.user, asked.request).await?;
        self.commit(edit, Kind::Remove(asked.id)).await
    }

    async fn dismiss(
        &self,
        request: Request<wire::DismissMissesRequest>,
    ) -> Reply<wire::ScheduleReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let edit = self.begin(&who, &asked.room, &asked.user, asked.request).await?;
        self.commit(edit, Kind::Dismiss(asked.through)).await
    }

    async fn stop_alarm(
        &self,
        request: Request<wire::StopAlarmRequest>,
    ) -> Reply<wire::AlarmReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        self.change_alarm(&who, asked.request, Kind::StopAlarm(asked.time)).await
    }

    async fn snooze_alarm(
        &self,
        request: Request<wire::SnoozeAlarmRequest>,
    ) -> Reply<wire::AlarmReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let snooze = SnoozeAlarm { time: asked.time, minutes: asked.minutes };
        self.change_alarm(&who, asked.request, Kind::SnoozeAlarm(snooze)).await
    }

    async fn set_wall_text(
        &self,
        request: Request<wire::WallTextRequest>,
    ) -> Reply<wire::ScheduleReply> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let edit = self.begin(&who, &asked.room, &asked.user, asked.request).await?;
        let text = asked.text.split_whitespace().collect::<Vec<_>>().join(" ");
        self.commit(edit, Kind::WallText(text)).await
    }
}

impl ScheduleService {
    /// Identifies the caller of a change, and catches up with the log.
    async fn begin(
        &self,
        who: &Requester,
        room: &str,
        user: &str,
        mut request: String,
    ) -> Result<Edit, ApiError> {
        // The change needs a request id, because this node may itself repeat the proposal.
        if request.is_empty() {
            request = hex::encode(rand::random::<[u8; 16]>());
        }

        let caller = self.queueing.changes.caller(who, user, &request)?;
        self.queueing.changes.people.catch_up().await?;
        Ok(Edit { caller, by: author(who, user)?, code: RoomCode::parse(room)? })
    }

    /// Checks and completes what `apply` cannot: the zone and the list.
    async fn resolve(&self, edit: &Edit, time: &mut wire::WeeklyTime) -> Result<(), ApiError> {
        let state = self.queueing.changes.group.read(Shard::clone);
        state.schedules().may_schedule(state.core(), &edit.code, &edit.by)?;
        time.zone = calendar::zone_name(&time.zone)?;

        if time.id != 0 && time.list.is_empty() && !time.list_title.is_empty() {
            time.list = former_owners_music(&state, &edit.code, time.id)?;
        }
        if time.list == LIKES {
            let likes = state.playlists().likes_of(&User::of(&edit.by));
            let likes = likes.ok_or_else(|| Rejection::item_unknown(&"liked songs"))?;
            time.list = likes.id.to_string();
        }

        // A time can be turned off even after its list is gone.
        let has_title = time.off && !time.list_title.is_empty();
        if !time.list.is_empty() && !has_title {
            self.music.resolve(&edit.code, &edit.by, time).await?;
        }
        Ok(())
    }

    /// Commits a change of a room's schedule, and replies with the schedule as it is afterwards.
    async fn commit(&self, edit: Edit, kind: Kind) -> Reply<wire::ScheduleReply> {
        let changes = &self.queueing.changes;
        let answer = changes.commit(edit.operation(kind, changes.people.now_unix())).await?;
        let Id(id) = answer.decode();

        // The change was made, so the reply is a success even if the schedule can't be shown.
        let state = changes.group.read(Shard::clone);
        let schedule = self.view(&state, &edit.code, &edit.by).await.ok();
        Ok(Response::new(wire::ScheduleReply { id, schedule }))
    }
}

/// The music of a time that a new owner takes over. They were shown only its title.
fn former_owners_music(state: &Shard, code: &RoomCode, id: u64) -> Result<String, ApiError> {
    let stored = state.schedules().schedule(code).into_iter().flat_map(|schedule| &schedule.times);
    let time = stored.filter_map(|stored| stored.time.as_ref()).find(|time| time.id == id);
    let list = time.map(|time| time.list.as_str()).unwrap_or_default();

    // The id of a playlist is also its link, and each person numbers their own stations.
    let is_of_library = Selection::parse(list)
        .is_some_and(|selection| !matches!(selection, Selection::Playlist(_)));
    if is_of_library || list == wire::WeeklyTime::DAILY_MIX {
        return Ok(list.to_owned());
    }
    Err(refuse!(
        Invalid::former_owners_music,
        "this time plays the former owner's own music; remove it, and set a new one"
    ))
}

fn author(who: &Requester, user: &str) -> Result<Author, ApiError> {
    Ok(who.author()?.unwrap_or_else(|| Author::from(user)))
}
