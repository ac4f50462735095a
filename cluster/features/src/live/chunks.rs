//! The gRPC services of chunks: `LiveChunks` for senders and listeners, and `LiveRelay` for other
//! nodes.

use std::sync::Arc;

use jam_people::Requester;
use jam_proto::wire::peer::v1::live_relay_server::LiveRelay;
use jam_proto::wire::v1::live_chunks_server::LiveChunks;
use jam_proto::wire::v1::{ChunkList, FetchChunksRequest, PushChunksReply, PushChunksRequest};
use tonic::{Request, Response, Status};

use super::relay::{Fetched, Relay};

type Reply<T> = Result<Response<T>, Status>;

#[derive(Clone)]
pub struct ChunksService(pub Arc<Relay>);

#[tonic::async_trait]
impl LiveChunks for ChunksService {
    async fn push(&self, request: Request<PushChunksRequest>) -> Reply<PushChunksReply> {
        let who = Requester::of(request.extensions());
        self.0.push(&who, request.into_inner()).await?;
        Ok(Response::new(PushChunksReply {}))
    }

    async fn fetch(&self, request: Request<FetchChunksRequest>) -> Reply<ChunkList> {
        let who = Requester::of(request.extensions());
        let asked = request.into_inner();
        let fetched = self.0.fetch(&who, &asked).await?;
        Ok(Response::new(list(fetched)))
    }
}

#[tonic::async_trait]
impl LiveRelay for ChunksService {
    async fn push(&self, request: Request<PushChunksRequest>) -> Reply<PushChunksReply> {
        self.0.take_from_node(request.into_inner())?;
        Ok(Response::new(PushChunksReply {}))
    }

    async fn fetch(&self, request: Request<FetchChunksRequest>) -> Reply<ChunkList> {
        let asked = request.into_inner();
        let fetched = self.0.fetch_for_node(&asked).await?;
        Ok(Response::new(list(fetched)))
    }
}

fn list(fetched: Fetched) -> ChunkList {
    let chunks = fetched.chunks.iter().map(|kept| kept.chunk.clone()).collect();
    let problem_phrase = fetched.problem.phrase.to_wire();
    ChunkList { chunks, problem: fetched.problem.english, problem_phrase }
}
