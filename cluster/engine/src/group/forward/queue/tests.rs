//! Tests the queues over an in-memory connection, against a leader that answers some proposals and
//! leaves others pending.

use std::io;
use std::net::SocketAddr;

use futures_util::future::{BoxFuture, join_all, ready};
use futures_util::{FutureExt, StreamExt, stream};
use jam_link::{Address, Options};
use jam_proto::ids::{Origin, SessionId};
use jam_proto::wire::log::v1::RoomCommand;
use jam_proto::wire::peer::v1::forward_server::{Forward, ForwardServer};
use jam_proto::wire::peer::v1::{
    BarrierReply, BarrierRequest, PagesReply, PagesRequest, ProposeReply, RoomStatusReply,
    RoomStatusRequest,
};
use jam_world::{Listener, Net, Stream, World};
use tokio::io::{DuplexStream, duplex};
use tonic::transport::Server;
use tonic::{Request, Response, Status};

use super::*;
use crate::net::credential::Credential;

/// The origin and the session whose proposals are never answered.
const GREEDY: u8 = 1;

struct Leader;

#[tonic::async_trait]
impl Forward for Leader {
    async fn propose(
        &self,
        request: Request<ProposeRequest>,
    ) -> Result<Response<ProposeReply>, Status> {
        let proposals = request.into_inner().proposals;
        let is_greedy = |proposal: &Proposal| {
            let op = proposal.entry.as_ref().and_then(|entry| entry.op.as_ref());
            matches!(op, Some(Op::Command(command)) if command.session == [GREEDY; 16])
        };
        if proposals.iter().any(is_greedy) {
            std::future::pending::<()>().await;
        }
        let answers = proposals.iter().map(|_| answer::to_wire(Ok(Outcome::Nothing)));
        Ok(Response::new(ProposeReply { answers: answers.collect() }))
    }

    async fn barrier(&self, _: Request<BarrierRequest>) -> Result<Response<BarrierReply>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }

    async fn status(
        &self,
        _: Request<RoomStatusRequest>,
    ) -> Result<Response<RoomStatusReply>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }

    async fn pages(&self, _: Request<PagesRequest>) -> Result<Response<PagesReply>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }
}

/// A network that provides exactly one connection.
#[derive(Debug)]
struct OneConnection(Mutex<Option<DuplexStream>>);

impl Net for OneConnection {
    fn dial(&self, _: String) -> BoxFuture<'static, io::Result<Stream>> {
        let stream = self.0.lock().expect("no panic").take();
        let stream = stream.map(|stream| Box::new(stream) as Stream);
        ready(stream.ok_or_else(|| io::Error::other("there is one connection"))).boxed()
    }

    fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        ready(Err(io::ErrorKind::Unsupported.into())).boxed()
    }
}

#[tokio::test(start_paused = true)]
async fn an_origin_does_not_wait_for_the_proposals_of_another() {
    let (here, there) = duplex(64 << 10);
    let incoming = stream::iter([Ok::<_, io::Error>(there)]).chain(stream::pending());
    let server = Server::builder().add_service(ForwardServer::new(Leader));
    tokio::spawn(server.serve_with_incoming(incoming));
    let world = World { net: Arc::new(OneConnection(Mutex::new(Some(here)))), ..World::real() };
    let address = Address::parse("leader:1").expect("an address");
    let channel = jam_link::channel(&world, &address, Options::default());

    let credential = Credential::new(None, None).expect("none is needed");
    let queues =
        ForwardQueues::new(Arc::new(NodeChannels::new(&World::real(), credential)), vec![1]);
    let propose = |from: u8| {
        let session = SessionId([from; 16]);
        let command = RoomCommand { session: session.to_wire(), ..RoomCommand::default() };
        let sender = Sender::Client(Origin([from; 8]), session);
        let endpoint = LeaderEndpoint { address: "leader".to_owned(), channel: channel.clone() };
        let deadline = Instant::now() + Duration::from_secs(30);
        queues.propose(endpoint, sender, Op::Command(command), deadline)
    };
    let greedy = join_all((0..10).map(|_| propose(GREEDY)));
    tokio::select! {
        biased;
        _ = greedy => panic!("the greedy proposals stay pending"),
        answer = propose(2) => assert_eq!(answer, Ok(Outcome::Nothing)),
    }
    assert_eq!(queues.queues.lock().expect("no panic").len(), 2);
    assert_eq!(propose(3).await, Ok(Outcome::Nothing));
    assert_eq!(queues.queues.lock().expect("no panic").len(), 1, "idle queues are removed");
}
