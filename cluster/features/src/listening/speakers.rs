//! The `Speakers` service.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::people::Denial;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::speakers_change::Kind;
use jam_proto::wire::v1::speakers_server::Speakers;
use jam_proto::wire::v1::{self as wire, SpeakerList};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::bridges::BridgesService;
use super::heartbeats::{Liveness, operation};
use crate::library::changes::Changes;

/// How long a watch waits for a change. The next call is the speaker's heartbeat.
const HOLD: Duration = Duration::from_secs(2);

type Reply<T> = Result<Response<T>, Status>;

pub struct SpeakersService {
    pub changes: Changes,
    pub liveness: Arc<Liveness>,
    pub bridges: Arc<BridgesService>,
    /// The revision of all speakers, as this node has applied it.
    pub revision: watch::Receiver<u64>,
    pub stopping: watch::Receiver<bool>,
}

impl SpeakersService {
    async fn change<T>(&self, request: Request<T>, kind: fn(T) -> Kind) -> Reply<SpeakerList> {
        let who = Requester::of(request.extensions());
        let (person, kind) = (who.account()?, kind(request.into_inner()));
        let id = match &kind {
            Kind::Send(send) => &send.request,
            Kind::Adjust(adjust) => &adjust.request,
            _ => "",
        };
        let caller = self.changes.caller(&who, "", id)?;
        // A hand-off has no time for a trial, which takes another round trip.
        let is_urgent = matches!(&kind, Kind::Take(take) if self.is_listed(person, &take.speaker));
        let may_silence = match &kind {
            Kind::Detach(_) => true,
            Kind::Adjust(adjust) => adjust.stop,
            // It may move to another room.
            Kind::Attach(attach) => self.is_listed(person, &attach.speaker),
            _ => false,
        };
        let is_bridged = may_silence && self.bridges.plays_personal_room(person).await;
        let op = operation(Some(caller), kind, is_bridged);
        match is_urgent {
            true => self.changes.propose(op).await?,
            false => self.changes.commit(op).await?,
        };
        Ok(Response::new(self.changes.group.read(|state| state.speaker_list(person))))
    }

    fn is_listed(&self, person: PersonId, id: &str) -> bool {
        let has =
            |state: &Shard| state.speakers().of(person).is_some_and(|it| it.get(id).is_some());
        self.changes.group.read(has)
    }
}

#[tonic::async_trait]
impl Speakers for SpeakersService {
    async fn personal_room(
        &self,
        request: Request<wire::PersonalRoomRequest>,
    ) -> Reply<wire::PersonalRoomReply> {
        let person = Requester::of(request.extensions()).account()?;
        if self.changes.read().await.personal_room(person).is_none() {
            let open = |_| Kind::OpenRoom(RoomCode::from_random(rand::random()).to_string());
            self.change(request, open).await?;
        }
        let state = self.changes.group.read(Shard::clone);
        let room = state.personal_room(person).ok_or(ApiError::from(Denial::RoomClosed))?;
        let (room, name) = (room.code().to_string(), room.name().to_owned());
        Ok(Response::new(wire::PersonalRoomReply { room, name }))
    }

    async fn list(&self, request: Request<wire::ListSpeakersRequest>) -> Reply<SpeakerList> {
        let person = Requester::of(request.extensions()).account()?;
        Ok(Response::new(self.changes.read().await.speaker_list(person)))
    }

    async fn watch(&self, request: Request<wire::WatchSpeakersRequest>) -> Reply<SpeakerList> {
        let person = Requester::of(request.extensions()).account()?;
        let (asked, group) = (request.into_inner(), &self.changes.group);
        if !group.contact().is_live() {
            return Err(ApiError::NoLeader.into());
        }
        if self.is_listed(person, &asked.speaker) {
            self.liveness.note(person, asked.speaker.clone());
        }
        let (mut revision, mut stopping) = (self.revision.clone(), self.stopping.clone());
        let is_newer = |state: &Shard| match state.speakers().of(person) {
            Some(account) => account.revision > asked.revision,
            None => !asked.speaker.is_empty() && state.speakers().revision() > asked.revision,
        };
        let changed = async { while !group.read(is_newer) && revision.changed().await.is_ok() {} };
        tokio::select! {
            biased;
            _ = stopping.wait_for(|is_stopping| *is_stopping) => {
                Err(ApiError::Unavailable("this node is stopping; try another one".into()).into())
            }
            _ = timeout_at(Instant::now() + HOLD, changed) => {
                Ok(Response::new(group.read(|state| state.speaker_list(person))))
            }
        }
    }

    async fn attach(&self, request: Request<wire::AttachSpeakerRequest>) -> Reply<SpeakerList> {
        self.change(request, Kind::Attach).await
    }

    async fn detach(&self, request: Request<wire::DetachSpeakerRequest>) -> Reply<SpeakerList> {
        self.change(request, |asked| Kind::Detach(asked.speaker)).await
    }

    async fn send(&self, request: Request<wire::SendSoundRequest>) -> Reply<SpeakerList> {
        self.change(request, Kind::Send).await
    }

    async fn take(&self, request: Request<wire::TakeSoundRequest>) -> Reply<SpeakerList> {
        self.change(request, Kind::Take).await
    }

    async fn adjust(&self, request: Request<wire::AdjustSpeakerRequest>) -> Reply<SpeakerList> {
        self.change(request, Kind::Adjust).await
    }

    async fn set_cap(&self, request: Request<wire::SpeakerCap>) -> Reply<wire::SpeakerCap> {
        let caller = self.changes.caller(&Requester::of(request.extensions()), "", "")?;
        let asked = request.into_inner();
        self.changes.commit(operation(Some(caller), Kind::SetCap(asked.cap), false)).await?;
        Ok(Response::new(asked))
    }
}
