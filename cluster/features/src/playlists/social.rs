//! The `Social` service. Its answers are derived from follows, playlists, plays and the catalog
//! when they are asked for.

mod arrivals;
mod export;
mod inbox;
mod people;
mod popular;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::ids::RoomCode;
use jam_proto::library::{PlaylistId, Selection};
use jam_proto::people::Denial;
use jam_proto::playlists::User;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1 as wire;
use log::social_change::Kind;
use tokio::sync::Semaphore;
use tonic::{Request, Response};

pub use self::export::export;
use super::edits::{Change, ForLog};
use super::reader::Reader;
use super::{PlaylistService, Reply};

/// How many queries may run at once. Each may look at every song or play.
const QUERIES_MAX: usize = 2;

pub struct SocialService {
    playlists: Arc<PlaylistService>,
    queries: Arc<Semaphore>,
}

impl SocialService {
    pub fn new(playlists: Arc<PlaylistService>) -> Self {
        Self { playlists, queries: Arc::new(Semaphore::new(QUERIES_MAX)) }
    }

    /// Answers a query of an account, off the threads that serve clients. `answer` also gets the
    /// Unix time.
    async fn query<Asked: Send + 'static, T: Send + 'static>(
        &self,
        request: Request<Asked>,
        answer: fn(&Reader, Asked, i64) -> Result<T, ApiError>,
    ) -> Reply<T> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        expect_account(&who)?;
        let changes = &self.playlists.changes;
        let state = changes.read().await;
        let reader = Reader::new(state, &self.playlists.smart, &who, "");

        let permit = self.queries.clone().acquire_owned().await;
        let now_unix = changes.world.clock.unix_secs();
        let work = move || {
            // The work holds the permit, since it goes on if the caller disconnects.
            let _permit = permit;
            answer(&reader, asked, now_unix)
        };
        let reply = changes.compute(work).await??;
        Ok(Response::new(reply))
    }

    async fn change(&self, request: Request<Kind>) -> Reply<wire::SocialReply> {
        let who = Requester::of(request.extensions());
        expect_account(&who)?;
        self.playlists.commit(who, Box::new(request.into_inner())).await?;
        Ok(Response::new(wire::SocialReply {}))
    }
}

#[tonic::async_trait]
impl wire::social_server::Social for SocialService {
    async fn people(&self, request: Request<wire::FindPeopleRequest>) -> Reply<wire::PersonCards> {
        self.query(request, people::find).await
    }

    async fn profile(&self, request: Request<wire::ProfileRequest>) -> Reply<wire::PersonProfile> {
        self.query(request, |reader, asked, _| people::profile(reader, &asked.person)).await
    }

    async fn popular(&self, request: Request<wire::PopularRequest>) -> Reply<wire::PopularMusic> {
        self.query(request, |reader, asked, now| Ok(popular::rank(reader, asked.limit, now))).await
    }

    async fn inbox(&self, request: Request<wire::InboxRequest>) -> Reply<wire::InboxPage> {
        self.query(request, |reader, asked, now| Ok(inbox::page(reader, &asked.version, now))).await
    }

    async fn mark_read(&self, request: Request<wire::InboxPosition>) -> Reply<wire::SocialReply> {
        self.change(request.map(Kind::MarkRead)).await
    }

    async fn invite(&self, request: Request<wire::InvitationRequest>) -> Reply<wire::SocialReply> {
        self.change(request.map(Kind::Invite)).await
    }

    async fn answer(&self, request: Request<wire::InboxAnswerRequest>) -> Reply<wire::SocialReply> {
        self.change(request.map(Kind::Answer)).await
    }

    async fn restrict(
        &self,
        request: Request<wire::RestrictPersonRequest>,
    ) -> Reply<wire::SocialReply> {
        self.change(request.map(Kind::Restrict)).await
    }
}

impl Change for Kind {
    fn sender(&self) -> (&str, &str) {
        let request = match self {
            Self::MarkRead(_) => "",
            Self::Invite(asked) => asked.request.as_str(),
            Self::Answer(asked) => asked.request.as_str(),
            Self::Restrict(asked) => asked.request.as_str(),
        };
        ("", request)
    }

    fn for_log(self: Box<Self>, reader: &Reader, _: SharedTime) -> ForLog {
        let mut kind = *self;
        match &mut kind {
            Self::Invite(asked) => {
                asked.person = reader.person(&asked.person)?.to_string();
                asked.target = target(&asked.target)?;
            }
            // A follower may have no login, so an id is taken as it is.
            Self::Restrict(asked) if User::parse(&asked.person).is_none() => {
                asked.person = reader.person(&asked.person)?.to_string();
            }
            _ => {}
        }

        let change = log::SocialChange { kind: Some(kind) };
        Ok((PlaylistId(0), log::playlist_change::Kind::Social(change)))
    }
}

/// Normalizes a room's code or a playlist's id, so that invitations can be compared.
fn target(text: &str) -> Result<String, ApiError> {
    match (Selection::parse(text), RoomCode::parse(text)) {
        (Some(Selection::Playlist(id)), _) => Ok(id.to_string()),
        (_, Ok(code)) => Ok(code.to_string()),
        _ => Err(ApiError::bad_request("the target must be a room's code or a playlist's id")),
    }
}

/// A link to a stored person, with their current name.
fn link(reader: &Reader, id: &str) -> wire::Link {
    let name = User::parse(id).map(|user| reader.state.name_of(&user).to_owned());
    wire::Link { id: id.to_owned(), name: name.unwrap_or_default() }
}

fn expect_account(who: &Requester) -> Result<(), ApiError> {
    who.person().ok_or(Denial::NeedsLogin)?;
    if who.is_guest()? { Err(Denial::NeedsAccount.into()) } else { Ok(()) }
}
