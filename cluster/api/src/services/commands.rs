//! Many commands of one client in one call: no headers for each, and one write for all answers that
//! are ready.

use std::sync::Arc;

use futures_util::stream::{self, Empty};
use futures_util::{Stream, StreamExt};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain;
use jam_engine::net::responses::{Message, attach, framed_all};
use jam_engine::net::send_budget::{Line, Share};
use jam_engine::task::request;
use jam_people::Requester;
use jam_proto::wire::v1::commands_server::Commands;
use jam_proto::wire::v1::submit_answer::Kind;
use jam_proto::wire::v1::{SubmitAnswer, SubmitError, SubmitReply, SubmitRequest};
use prost::Message as _;
use tonic::{Request, Response, Status, Streaming};

use super::rooms::RoomsService;

/// Commands of one stream that are under way at a time.
const IN_FLIGHT_MAX: usize = 256;
/// What a command counts for in the budgets of its connection, besides its own bytes. So all
/// streams of a connection have no more under way than its 512 calls could.
const COMMAND_BYTES: usize = 16 << 10;

/// The `Commands` service.
pub struct CommandsService(pub Arc<RoomsService>);

#[tonic::async_trait]
impl Commands for CommandsService {
    /// What is really sent is attached ([`jam_engine::net::responses`]).
    type SubmitStream = Empty<Result<SubmitAnswer, Status>>;

    async fn submit(
        &self,
        request: Request<Streaming<SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let (rooms, line, id) = (self.0.clone(), self.0.line_of(&request), request::current());
        let who = Requester::of(request.extensions());
        let mut intake = rooms.intake.clone();
        let stops = async move { drop(drain::closed(&mut intake).await) };
        let requests = within_budget(request.into_inner(), line.clone()).take_until(stops);
        let answers = requests.map(move |request| {
            let (rooms, who) = (rooms.clone(), who.clone());
            request::scope(id, async move {
                let (request, _share) = request?;
                Ok(answer(rooms.apply(&who, request, false).await))
            })
        });
        let ready = answers.buffered(IN_FLIGHT_MAX).ready_chunks(IN_FLIGHT_MAX);
        Ok(attach(stream::empty(), line, ready.flat_map(|ready| stream::iter(together(ready)))))
    }
}

/// Each request, once its connection has room for it.
fn within_budget(
    requests: Streaming<SubmitRequest>,
    line: Arc<Line>,
) -> impl Stream<Item = Result<(SubmitRequest, Share), Status>> {
    requests.then(move |request| {
        let line = line.clone();
        async move {
            let request = request?;
            let share = line.source(COMMAND_BYTES + request.encoded_len()).await;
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

/// The answers in one piece. A request that could not be read ends the stream behind them.
fn together(ready: Vec<Result<SubmitAnswer, Status>>) -> Vec<Result<Message, Status>> {
    let answers = framed_all(ready.iter().map_while(|answer| answer.as_ref().ok()));
    let piece = (!answers.is_empty()).then(|| Ok(Message::ready(answers)));
    piece.into_iter().chain(ready.into_iter().find_map(Result::err).map(Err)).collect()
}
