//! The `Plays` service. Queries run on a clone of the state, off the threads that serve clients.

mod reader;
mod report;
pub mod retention;
mod royalties;
mod stats;
mod tally;
mod uploads;

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::ids::TrackId;
use jam_proto::phrase::Phrased;
use jam_proto::shard::{Answer, Shard};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::plays_change::Kind;
use jam_proto::wire::log::v1::{Caller, PlaysChange, RecordPlays};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::plays_server::Plays;
use jam_songs::blobs::Blobs;
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status};

use crate::changes::{Changes, NO_CALLER, author};
use reader::Reader;
use uploads::UploadTags;

const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
/// How many queries may run at once. Each may look at every play.
const QUERIES_MAX: usize = 2;

type Reply<T> = Result<Response<T>, Status>;

pub struct PlaysService {
    changes: Changes,
    queries: Semaphore,
    uploads: UploadTags,
}

impl PlaysService {
    pub fn new(changes: Changes, blobs: Arc<Blobs>) -> Self {
        Self { changes, queries: Semaphore::new(QUERIES_MAX), uploads: UploadTags::new(blobs) }
    }

    /// Answers a query as its caller. `user` picks the name of a caller without a login from the
    /// request.
    async fn query<Asked: Send + 'static, T: Send + 'static>(
        &self,
        request: Request<Asked>,
        user: fn(&Asked) -> &str,
        answer: impl FnOnce(&Reader, &Asked) -> Result<T, ApiError> + Send + 'static,
    ) -> Reply<T> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let user = author(&who, user(&asked))?;
        let state = self.changes.read().await;
        let operates = who.operates(&state);
        let reader =
            Reader { viewer: state.viewer(user.id(), operates, None), state, user, operates };

        let _permit = self.queries.acquire().await;
        let reply = self.changes.compute(move || answer(&reader, &asked)).await??;
        Ok(Response::new(reply))
    }

    /// Records a batch of plays. It costs the leader one operation of a group commit, and no read.
    async fn commit(
        &self,
        who: Requester,
        asked: wire::RecordPlaysRequest,
    ) -> Result<(), ApiError> {
        let changes = &self.changes;
        let wire::RecordPlaysRequest { room, mut spans, user } = asked;
        let mut person = author(&who, &user)?;
        let mut caller = changes.caller(&who, &user, "")?;
        let code = who.room(&room)?;
        match who.credit_borrower(&code, &mut spans)? {
            Some(borrower) => {
                caller.borrower = borrower.id().map(|id| id.to_wire()).unwrap_or_default();
                person = borrower;
            }
            None => who.expect_enter(&code).await?,
        }

        let is_kept = |state: &Shard| state.plays().privacy(&person).history;
        // With the history off, not even the log may hold the plays. This node may be behind, so it
        // catches up before it drops them.
        if !changes.group.read(is_kept) && !is_kept(&changes.current().await?) {
            return Ok(());
        }

        for span in &spans {
            // Text that is not hex becomes an empty id, which is refused.
            let track = TrackId::from_wire(&hex::decode(&span.track).unwrap_or_default())?;
            let commit = |tags| self.propose(operation(NO_CALLER, Kind::Describe(tags)));
            if who.may_hear(track)
                && let Err(error) = self.uploads.describe(changes, track, commit).await
            {
                tracing::debug!(%error, "could not store the tags of an upload");
            }
        }

        let room = code.to_string();
        let record = Kind::Record(RecordPlays { room, spans, now_unix: changes.people.now_unix() });
        self.propose(operation(Some(caller), record)).await
    }

    async fn propose(&self, op: Op) -> Result<(), ApiError> {
        let outcome = self.changes.forwarder.propose(op, COMMIT_TIMEOUT).await?;
        Answer::from_outcome(&outcome).ok_or_else(|| ApiError::strange(&outcome))??;
        Ok(())
    }
}

#[tonic::async_trait]
impl Plays for PlaysService {
    async fn record(
        &self,
        request: Request<wire::RecordPlaysRequest>,
    ) -> Reply<wire::RecordPlaysReply> {
        let who = Requester::of(request.extensions());
        let person = who.person();
        self.commit(who, request.into_inner()).await?;
        let notice = self.changes.group.read(|state| state.scrobbling().phrased_notice(person?));
        let Phrased { english: notice, phrase } = notice.unwrap_or_default();
        Ok(Response::new(wire::RecordPlaysReply { notice, notice_phrase: phrase.to_wire() }))
    }

    async fn recent(&self, request: Request<wire::RecentPlaysRequest>) -> Reply<wire::PlayList> {
        self.query(request, |asked| &asked.user, Reader::recent).await
    }

    async fn stats(&self, request: Request<wire::PlayStatsRequest>) -> Reply<wire::PlayStats> {
        self.query(request, |asked| &asked.user, Reader::stats).await
    }

    async fn privacy(
        &self,
        request: Request<wire::PrivacyRequest>,
    ) -> Reply<wire::PrivacySettings> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let person = author(&who, &asked.user)?;
        if asked.history.or(asked.listening_now).is_some() {
            let caller = self.changes.caller(&who, &asked.user, "")?;
            let change = Kind::Privacy(wire::PrivacyRequest { user: String::new(), ..asked });
            self.changes.commit(operation(Some(caller), change)).await?;
        }

        let state = self.changes.read().await;
        Ok(Response::new(state.plays().privacy(&person)))
    }

    async fn listening_now(
        &self,
        request: Request<wire::ListeningNowRequest>,
    ) -> Reply<wire::ListeningNowReply> {
        Requester::of(request.extensions()).account()?;
        let now = self.changes.clock.now();
        self.query(request, |_| "", move |reader, _| Ok(reader.listening_now(now))).await
    }

    async fn report(&self, request: Request<wire::PlayReportRequest>) -> Reply<wire::PlayReport> {
        // A report may be the basis of a payment, so it never comes from a node that is behind.
        self.changes.current().await?;
        self.query(request, |asked| &asked.user, Reader::report).await
    }

    async fn export(&self, request: Request<wire::ExportPlaysRequest>) -> Reply<wire::PlayReport> {
        self.query(request, |asked| &asked.user, |reader, asked| Ok(reader.export(asked.offset)))
            .await
    }
}

pub(crate) fn operation(caller: Option<Caller>, kind: Kind) -> Op {
    Op::Plays(Box::new(PlaysChange { caller, kind: Some(kind) }))
}
