//! The `Commands` service, which streams many commands of one client in one call. That saves the
//! headers of each command, and sends all answers that are ready in one write.

use std::sync::Arc;

use futures_util::stream::{self, Empty};
use futures_util::{Stream, StreamExt};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain;
use jam_engine::net::responses::{Message, attach, framed_all};
use jam_engine::net::send_budget::{SendBudget, Share};
use jam_engine::task::request;
use jam_people::Requester;
use jam_proto::wire::v1::commands_server::Commands;
use jam_proto::wire::v1::submit_answer::Kind;
use jam_proto::wire::v1::{SubmitAnswer, SubmitError, SubmitReply, SubmitRequest};
use prost::Message as _;
use tonic::{Request, Response, Status, Streaming};

use super::rooms::RoomsService;

/// The limit on the commands of one stream that are in flight at a time.
const IN_FLIGHT_MAX: usize = 256;
/// The cost of a command in the budget of its connection, in addition to its own bytes. With it,
/// all streams of a connection together have no more commands in flight than its 512 calls could.
const COMMAND_BYTES: usize = 16 << 10;

/// The `Commands` service.
pub struct CommandsService {
    pub rooms: Arc<RoomsService>,
}

#[tonic::async_trait]
impl Commands for CommandsService {
    /// The real messages are attached to this empty stream ([`jam_engine::net::responses`]).
    type SubmitStream = Empty<Result<SubmitAnswer, Status>>;

    async fn submit(
        &self,
        request: Request<Streaming<SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let rooms = self.rooms.clone();
        let budget = rooms.budget_of(&request);
        let request_id = request::current();
        let who = Requester::of(request.extensions());

        let mut intake = rooms.intake.clone();
        let intake_closed = async move { drop(drain::closed(&mut intake).await) };
        let requests =
            within_budget(request.into_inner(), budget.clone()).take_until(intake_closed);

        let answers = requests.map(move |request| {
            let rooms = rooms.clone();
            let who = who.clone();
            request::scope(request_id, async move {
                let (request, _share) = request?;
                let applied = rooms.apply(&who, request).await;
                Ok(answer(applied))
            })
        });

        let batches = answers.buffered(IN_FLIGHT_MAX).ready_chunks(IN_FLIGHT_MAX);
        let messages = batches.flat_map(|batch| stream::iter(encode_batch(batch)));
        Ok(attach(stream::empty(), budget, messages))
    }
}

/// Yields each request once the budget of its connection has room for it, together with its share
/// of that budget.
fn within_budget(
    requests: Streaming<SubmitRequest>,
    budget: Arc<SendBudget>,
) -> impl Stream<Item = Result<(SubmitRequest, Share), Status>> {
    requests.then(move |request| {
        let budget = budget.clone();
        async move {
            let request = request?;
            let share = budget.source(COMMAND_BYTES + request.encoded_len()).await;
            Ok((request, share))
        }
    })
}

fn answer(applied: Result<SubmitReply, ApiError>) -> SubmitAnswer {
    let kind = match applied {
        Ok(reply) => Kind::Reply(reply),
        Err(error) => Kind::Error(SubmitError {
            code: error.code().to_string(),
            message: error.to_string(),
            wait_ms: error.wait_ms().unwrap_or(0),
        }),
    };
    SubmitAnswer { kind: Some(kind) }
}

/// Encodes a batch of answers as one piece. If a request could not be read, its error follows the
/// answers before it, and ends the stream.
fn encode_batch(batch: Vec<Result<SubmitAnswer, Status>>) -> Vec<Result<Message, Status>> {
    let answers = framed_all(batch.iter().map_while(|answer| answer.as_ref().ok()));

    let mut messages = Vec::new();
    if !answers.is_empty() {
        messages.push(Ok(Message::ready(answers)));
    }
    if let Some(error) = batch.into_iter().find_map(Result::err) {
        messages.push(Err(error));
    }
    messages
}
