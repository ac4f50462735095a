//! Live sound in a node: the `Live` service, the [relay] of its chunks, and the leader's
//! [watchdog].

pub mod chunks;
pub mod relay;
pub(crate) mod station_client;
pub mod watchdog;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_fetch::{Fetcher, address};
use jam_people::Requester;
use jam_proto::author::User;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::live::Kind;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::wire::log::v1::change_live::Kind as Change;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{Caller, ChangeLive, PlayClip, StartLive, library_change};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_server::Live;
use tonic::{Request, Response, Status};

use self::relay::Relay;
use self::station_client::probe;
use crate::changes::{Changes, operation};
use crate::fetching::refusal;

type Reply<T> = Result<Response<T>, Status>;

pub struct LiveService {
    pub changes: Changes,
    pub fetcher: Fetcher,
    pub relay: Arc<Relay>,
}

#[tonic::async_trait]
impl Live for LiveService {
    async fn start(&self, request: Request<wire::StartLiveRequest>) -> Reply<wire::StartLiveReply> {
        let who = Requester::of(request.extensions());
        let stream = start(&self.changes, &self.fetcher, &who, request.into_inner()).await?;
        Ok(Response::new(wire::StartLiveReply { stream }))
    }

    async fn end(&self, request: Request<wire::EndLiveRequest>) -> Reply<wire::EndLiveReply> {
        let who = Requester::of(request.extensions());
        let wire::EndLiveRequest { room, stream, user, request } = request.into_inner();
        let change =
            ChangeLive { room, stream, kind: Some(Change::End(true)), ..Default::default() };

        let caller = caller(&self.changes, &who, &user, request).await?;
        let answer = self.changes.commit(live_operation(caller, change)).await?;
        let ended = answer.decode::<Option<EntryId>>().is_some();
        Ok(Response::new(wire::EndLiveReply { ended }))
    }

    async fn announce(
        &self,
        request: Request<wire::AnnounceNowRequest>,
    ) -> Reply<wire::AnnounceNowReply> {
        let who = Requester::of(request.extensions());
        let wire::AnnounceNowRequest { room, track, title, user, request } = request.into_inner();
        let track = hex::decode(&track)
            .map_err(|_| ApiError::bad_request("a track is named by 64 hex digits"))?;
        let clip = PlayClip { track, title: title.trim().to_owned() };
        let change = ChangeLive { room, kind: Some(Change::PlayClip(clip)), ..Default::default() };

        let caller = caller(&self.changes, &who, &user, request).await?;
        self.changes.commit(live_operation(caller, change)).await?;
        Ok(Response::new(wire::AnnounceNowReply {}))
    }

    async fn show(&self, request: Request<wire::ShowLiveRequest>) -> Reply<wire::ShowLiveReply> {
        let who = Requester::of(request.extensions());
        let code = RoomCode::parse(&request.into_inner().room).map_err(ApiError::from)?;
        who.expect_enter(&code).await?;
        let room = self.changes.group.read(|state| state.room(&code).cloned());
        let room = room.ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;

        let Some(live) = room.live() else { return Ok(Response::new(Default::default())) };
        let shown = self.relay.show(&code, live).await;
        Ok(Response::new(shown))
    }
}

/// Starts live sound for a caller, and returns its stream. A station is tried first, so one that
/// can't be played changes nothing.
async fn start(
    changes: &Changes,
    fetcher: &Fetcher,
    who: &Requester,
    asked: wire::StartLiveRequest,
) -> Result<u64, ApiError> {
    let wire::StartLiveRequest { room, kind, name, url, delay_ms, user, request } = asked;
    let is_named = !name.trim().is_empty();
    let name = if is_named { name } else { "Live sound".to_owned() };
    // The log refuses an unknown kind.
    let known_kind = Kind::parse(&kind);
    let delay_ms = match (delay_ms, known_kind) {
        (0, Some(kind)) => kind.default_delay_ms(&[]),
        _ => delay_ms,
    };
    let mut start = StartLive { kind, name, url, delay_ms };

    let caller = caller(changes, who, &user, request).await?;
    let operation_for = |start: StartLive| {
        let change = ChangeLive {
            room: room.clone(),
            kind: Some(Change::Start(start)),
            ..Default::default()
        };
        live_operation(caller.clone(), change)
    };

    let state = changes.current().await?;
    let is_repeat = state.answer_to(&caller).is_some();
    if known_kind == Some(Kind::Station) && !is_repeat {
        let user = User::new(who.person(), &user);
        let saved = state.stations().stations_of(&user).to_vec();

        // Only somebody who may start the station makes this node fetch it.
        let trial = operation_for(start.clone());
        let own_changes = changes.clone();
        changes.compute(move || own_changes.try_out(state, trial)).await??;

        let url = address::parse(&start.url).map_err(refusal)?;
        let announced = probe::name(fetcher, &url).await.map_err(unplayable)?;
        if !is_named {
            start.name = match saved.into_iter().find(|station| station.url == url.as_str()) {
                Some(station) => station.name,
                None => probe::name_or_host(&announced, &url),
            };
        }
    }

    let answer = changes.commit(operation_for(start)).await?;
    Ok(answer.decode::<EntryId>().0)
}

pub(crate) fn unplayable(why: Phrased) -> ApiError {
    let message = phrase!(station_unplayable, "the station can't be played: {why}");
    ApiError::phrased(ErrorCode::FetchFailed, message.because(why))
}

/// Counts the request against the caller's limit, and catches up with the log.
pub(crate) async fn caller(
    changes: &Changes,
    who: &Requester,
    user: &str,
    mut request: String,
) -> Result<Caller, ApiError> {
    // The change needs a request id, because this node may itself repeat the proposal.
    if request.is_empty() {
        request = hex::encode(rand::random::<[u8; 16]>());
    }
    let caller = changes.caller(who, user, &request)?;

    changes.people.catch_up().await?;
    Ok(caller)
}

fn live_operation(caller: Caller, change: ChangeLive) -> Op {
    operation(Some(caller), library_change::Kind::ChangeLive(change))
}
