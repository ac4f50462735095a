//! The credential that a client presents, and the check of its rights.

use std::sync::Arc;

use axum::extract::Request;
use axum::response::Response;
use futures_util::future::join;
use http::{HeaderValue, Version, header};
use jam_engine::error::api_error::ApiError;
use jam_people::tokens::{self, LastToken};
use jam_people::{Directory, Requester};
use jam_proto::error_code::METADATA_KEY;
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::people::rights::{Need, Principal};
use jam_proto::people::secrets::{ADMIN_TOKEN_PREFIX, API_TOKEN_PREFIX};
use jam_proto::people::{Denial, Kind};
use jam_proto::speakers::Speakers;

use super::api_token;
use super::token::{bearer, presented};
use crate::calls::Call;
use crate::config::origins::allow_any_origin;
use crate::server::{ShareOwner, Tasks};
use crate::services::http::parse_track;

/// The calls that a borrowed speaker needs in order to play. In every other call, its login has
/// only its owner's rights.
const BORROWED_CALLS: [&str; 6] = [
    "/jam.v1.LiveChunks/Fetch",
    "/jam.v1.Plays/Record",
    "/jam.v1.Rooms/Watch",
    "/jam.v1.Segments/Manifests",
    "/jam.v1.Segments/Segment",
    "/jam.v1.Time/Sync",
];

/// This call does not wait for its audit record: a machine that is about to sleep may lose its
/// network sooner than its disk syncs the audit log.
const LEAVE_CALL: &str = "/jam.v1.Failover/Leave";

/// The credential of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Credential {
    /// A token that many share, or nothing.
    Shared,
    /// An access token, an API token, or the admin token.
    Own(Principal),
    /// A signed URL of the requested track.
    SignedUrl { track: TrackId, secs_left: i64 },
}

impl Credential {
    /// Finds and verifies the credential of a request. `last_token` is the token that was last
    /// verified on its connection. `is_local` says whether it comes from this machine, or through
    /// the port for operators.
    pub(super) fn of(
        people: Option<&Arc<Directory>>,
        request: &Request,
        call: &Call,
        last_token: &LastToken,
        is_local: bool,
    ) -> Result<Self, ApiError> {
        // A missing directory is an error only if there is something to verify.
        let people = people.ok_or(Denial::Behind);

        let signature = request.uri().query().and_then(|query| query.strip_prefix("token="));
        if let Some(signature) = signature
            && let Some(track) = track_of(request)
        {
            let people = people?;
            let track = track?;
            let secs_left = people.check_address(signature.as_bytes(), track)?;
            return Ok(Self::SignedUrl { track, secs_left });
        }

        if let Some(query) = request.uri().query()
            && let Some(ticket) = query.split('&').find_map(|pair| pair.strip_prefix("ticket="))
            && let Some(song) = song_at(request.uri().path())
        {
            return people?.song_listener(ticket, &song).map(Self::Own);
        }

        let Some(header) = presented(request.headers()) else { return Ok(Self::Shared) };
        if let (Ok(people), Some(known)) = (&people, last_token.recall(header))
            && people.still_trusts(&known)
        {
            return people.identify(known).map(Self::Own);
        }

        match bearer(header) {
            Some(token) if token.starts_with(tokens::PREFIX.as_bytes()) => {
                let people = people?;
                let verified = people.verify(token)?;
                // Over HTTP/1 the same header buffer never comes twice, and caching the header
                // would keep that buffer alive.
                if request.version() == Version::HTTP_2 {
                    last_token.keep(header, verified);
                }
                people.identify(verified).map(Self::Own)
            }
            Some(token) if token.starts_with(API_TOKEN_PREFIX.as_bytes()) => {
                api_token::expect_open(call)?;
                people?.identify_api_token(token).map(Self::Own)
            }
            Some(token) if token.starts_with(ADMIN_TOKEN_PREFIX.as_bytes()) => {
                if is_local && people?.is_admin_token(token) {
                    return Ok(Self::Own(Principal::Admin));
                }
                let rule = "an admin token is valid only at its own node, over loopback or at --admin-listen";
                Err(ApiError::bad_caller(rule))
            }
            _ => Ok(Self::Shared),
        }
    }

    /// Charges a logged-in client's work to its device, and to its account or, for a guest, to
    /// their invite. The work for a signed URL is charged to its track.
    pub(super) fn charge(self, people: &Directory, tasks: &Tasks) {
        if let Self::SignedUrl { track, .. } = self {
            tasks.charge_to_track(track);
        }

        let Self::Own(Principal::Person(claims)) = self else { return };
        tasks.log_in(claims.device, || {
            let invite = people.group.read(|shard| {
                let guest = shard
                    .people()
                    .get(claims.person)
                    .filter(|person| person.kind == Kind::Guest)?;
                Some(guest.rooms.values().next()?.invite)
            });
            invite.map_or(ShareOwner::Person(claims.person), ShareOwner::Invite)
        });
    }

    /// Checks the client's rights, and passes the request to `next` with its [`Requester`]. Without
    /// `people`, nothing is checked.
    pub(super) async fn serve<F: Future<Output = Response>>(
        self,
        people: Option<&Arc<Directory>>,
        call: Call,
        mut request: Request,
        next: impl FnOnce(Request) -> F,
    ) -> Result<Response, ApiError> {
        let need = call.need();
        let (people, principal) = match (people, self) {
            (Some(people), Self::Own(principal)) => (people, principal),
            (Some(people), Self::Shared) if need == Need::Operate => {
                (people, Principal::Unverified)
            }
            (Some(people), Self::Shared) => {
                let who = Requester::new(people.clone(), Principal::Unverified);
                request.extensions_mut().insert(who);
                return Ok(next(request).await);
            }
            (_, Self::SignedUrl { secs_left, .. }) => {
                let response = next(request).await;
                return Ok(allow_shared_caching(response, secs_left));
            }
            _ => return Ok(next(request).await),
        };
        people.allows(&principal, need)?;

        let mut who = Requester::new(people.clone(), principal);
        let speaker = request.headers().get(Speakers::HEADER).and_then(|run| run.to_str().ok());
        if let Some(run) = speaker
            && BORROWED_CALLS.contains(&call.name())
        {
            who = who.with_speaker(run);
        }

        if need == Need::Operate {
            // Boxed, so that the futures of all other calls stay small.
            return Box::pin(operate(people, principal, who, call, request, next)).await;
        }
        if let Some(track) = track_of(&request) {
            who.expect_hear(track?).await?;
        }
        request.extensions_mut().insert(who);
        Ok(next(request).await)
    }
}

/// Serves a call that changes the cluster. Its rights are checked against the newest state, and it
/// is written to the audit log.
async fn operate<F: Future<Output = Response>>(
    people: &Directory,
    principal: Principal,
    who: Requester,
    call: Call,
    mut request: Request,
    next: impl FnOnce(Request) -> F,
) -> Result<Response, ApiError> {
    if principal != Principal::Admin && call.needs_quorum {
        people.catch_up().await?;
        people.allows(&principal, Need::Operate)?;
    }

    let record = people.record(who.actor(), call.name());
    let audit_request = people.audit.write(&record, "asked");
    request.extensions_mut().insert(who);
    let response = if principal == Principal::Admin && call.name() == LEAVE_CALL {
        let ((), response) = join(audit_request, next(request)).await;
        response
    } else {
        audit_request.await;
        next(request).await
    };

    let headers = response.headers();
    let error = headers.get(METADATA_KEY).or(headers.get("grpc-status"));
    let outcome = error.and_then(|code| code.to_str().ok()).unwrap_or("ok").to_owned();
    people.audit.write(&record, &outcome).await;
    Ok(response)
}

/// The id that a ticket must name to open a path.
fn song_at(path: &str) -> Option<String> {
    if let Some(song) = path.strip_prefix("/web/sound/") {
        return Some(song.to_owned());
    }
    let track = parse_track(path.strip_prefix("/audio/")?)?;
    Some(Selection::Track(track).to_string())
}

/// The track that a request below `/audio/` asks for. A name in any other spelling is an error,
/// even if the router would decode it.
fn track_of(request: &Request) -> Option<Result<TrackId, Denial>> {
    let name = request.uri().path().strip_prefix("/audio/")?.split('/').next()?;
    Some(parse_track(name).ok_or(Denial::TrackGone))
}

/// Lets a shared cache keep an immutable response for the `secs` that its signed URL remains valid.
fn allow_shared_caching(mut response: Response, secs: i64) -> Response {
    if let Some(rule) = response.headers_mut().get_mut(header::CACHE_CONTROL)
        && rule.as_bytes().ends_with(b"immutable")
        && let Ok(public) = HeaderValue::try_from(format!("public, max-age={secs}, immutable"))
    {
        *rule = public;
        allow_any_origin(response.headers_mut());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_calls_of_a_borrowed_speaker_exist() {
        for name in BORROWED_CALLS {
            assert_eq!(Call::of(name).name(), name);
        }
    }
}
