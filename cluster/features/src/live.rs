//! Live sound in a node: the `Live` service, the [relay] of its chunks, and the leader's [watchdog].

pub mod chunks;
pub mod relay;
pub mod watchdog;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::ids::RoomCode;
use jam_proto::level::FeatureLevel;
use jam_proto::live::{Kind, NAME_BYTES_MAX};
use jam_proto::wire::log::v1::change_live::Kind as Change;
use jam_proto::wire::log::v1::{ChangeLive, StartLive, library_change};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_server::Live;
use tonic::{Request, Response, Status};

use self::relay::Relay;
use crate::library::changes::{Changes, operation};

type Reply<T> = Result<Response<T>, Status>;

pub struct LiveService {
    pub changes: Changes,
    pub relay: Arc<Relay>,
}

#[tonic::async_trait]
impl Live for LiveService {
    async fn start(&self, request: Request<wire::StartLiveRequest>) -> Reply<wire::StartLiveReply> {
        let who = Requester::of(request.extensions());
        let stream = start(&self.changes, &who, request.into_inner()).await?;
        Ok(Response::new(wire::StartLiveReply { stream }))
    }

    async fn end(&self, request: Request<wire::EndLiveRequest>) -> Reply<wire::EndLiveReply> {
        let who = Requester::of(request.extensions());
        let wire::EndLiveRequest { room, stream, user, request } = request.into_inner();
        let change = ChangeLive { room, stream, kind: Some(Change::End(true)) };
        let ended = commit(&self.changes, &who, &user, request, change).await? > 0;
        Ok(Response::new(wire::EndLiveReply { ended }))
    }

    async fn show(&self, request: Request<wire::ShowLiveRequest>) -> Reply<wire::ShowLiveReply> {
        let who = Requester::of(request.extensions());
        let code = RoomCode::parse(&request.into_inner().room).map_err(ApiError::from)?;
        who.expect_enter(&code).await?;
        let room = self.changes.group.read(|state| state.room(&code).cloned());
        let room = room.ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;
        let Some(live) = room.live() else { return Ok(Response::new(Default::default())) };
        Ok(Response::new(self.relay.show(&code, live).await))
    }
}

/// Starts live sound for a caller, and returns its stream.
pub async fn start(
    changes: &Changes,
    who: &Requester,
    asked: wire::StartLiveRequest,
) -> Result<u64, ApiError> {
    let wire::StartLiveRequest { room, kind, name, url, delay_ms, user, request } = asked;
    let name = if name.trim().is_empty() { default_name(&url).to_owned() } else { name };
    // The log refuses an unknown kind.
    let delay_ms = match (delay_ms, Kind::parse(&kind)) {
        (0, Some(kind)) => kind.default_delay_ms(&[]),
        _ => delay_ms,
    };
    let start = Change::Start(StartLive { kind, name, url, delay_ms });
    commit(changes, who, &user, request, ChangeLive { room, stream: 0, kind: Some(start) }).await
}

/// The host of a station. Every member sees the name, and the rest of a URL may hold a password.
fn default_name(url: &str) -> &str {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    // A password with a `/` that was not escaped would pass for the host.
    let is_ambiguous = rest[authority.len()..].contains('@');
    match authority.rsplit('@').next() {
        Some(host) if !is_ambiguous && (1..=NAME_BYTES_MAX).contains(&host.len()) => host,
        _ => "Live sound",
    }
}

async fn commit(
    changes: &Changes,
    who: &Requester,
    user: &str,
    mut request: String,
    change: ChangeLive,
) -> Result<u64, ApiError> {
    // This node may itself repeat the proposal.
    if request.is_empty() {
        request = hex::encode(rand::random::<[u8; 16]>());
    }
    let caller = changes.caller(who, user, &request)?;
    let needed = FeatureLevel::LIVE;
    let in_force = changes.current().await?.level();
    if in_force < needed {
        return Err(ApiError::LevelNeeded { command: "live", needed, in_force });
    }
    let op = operation(Some(caller), library_change::Kind::ChangeLive(change));
    Ok(changes.commit(op).await?.value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_name_has_no_secret_of_the_url() {
        for (url, name) in [
            ("https://radio.example:8000/jazz?key=secret", "radio.example:8000"),
            ("http://ann:secret@radio.example/", "radio.example"),
            ("http://ann:sec/ret@radio.example/", "Live sound"),
            ("", "Live sound"),
        ] {
            assert_eq!(default_name(url), name);
        }
    }
}
