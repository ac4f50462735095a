//! Clock probes, answered by a node on loopback.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use jam_link::{Options, ProbeStream, channel};
use jam_proto::sync::clock_follower::Train;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::time_server::{Time, TimeServer};
use jam_proto::wire::v1::{TimeProbe, TimeReply};
use jam_world::World;
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::Server;
use tonic::{Request, Response, Status, Streaming};

use super::address;

/// Far more than an answer takes: it only ends a test that hangs.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A node whose replies have sequence numbers of at most 2, so that the third one is wrong.
struct Node;

#[tonic::async_trait]
impl Time for Node {
    type SyncStream = BoxStream<'static, Result<TimeReply, Status>>;

    async fn sync(
        &self,
        probes: Request<Streaming<TimeProbe>>,
    ) -> Result<Response<Self::SyncStream>, Status> {
        let reply = |probe: Result<TimeProbe, Status>| {
            Ok(TimeReply { seq: probe?.seq.min(2), received: 5, sent: 7, ..TimeReply::default() })
        };
        Ok(Response::new(probes.into_inner().map(reply).boxed()))
    }
}

async fn open(world: &World) -> ProbeStream {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let node = address(&listener.local_addr().expect("its address").to_string());
    let server = Server::builder().add_service(TimeServer::new(Node));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));

    let mut client = TimeClient::new(channel(world, &node, Options::default()));
    let sync = |probes| async move { client.sync(probes).await };
    ProbeStream::open(world.clock.clone(), sync).await.expect("a stream")
}

#[tokio::test]
async fn each_probe_of_a_train_has_its_own_stamps() {
    let train = Train { probes: 2, spacing: Duration::ZERO };
    let answers = open(&World::real()).await.train(train, TIMEOUT).await.expect("answers");
    let [(first, one), (second, other)] = &answers[..] else { panic!("{answers:?}") };
    assert_eq!((one.seq, other.seq), (1, 2));
    assert!(first.sent_ns < second.sent_ns && second.sent_ns <= second.back_ns, "{answers:?}");
}

#[tokio::test]
async fn each_probe_has_its_own_answer() {
    let world = World::real();
    let mut probes = open(&world).await;
    let mut back_ns = world.clock.raw_ns();

    for seq in 1..=2 {
        let answered = probes.exchange(TimeProbe::default(), TIMEOUT).await;
        let (probe, reply) = answered.expect("an answer");
        assert_eq!((reply.seq, probe.received.0, probe.replied.0), (seq, 5, 7));
        assert!(back_ns <= probe.sent_ns && probe.sent_ns <= probe.back_ns, "{probe:?}");
        back_ns = probe.back_ns;
    }

    let refused = probes.exchange(TimeProbe::default(), TIMEOUT).await.expect_err("the second's");
    assert_eq!(refused.message(), "the node answered another probe");
}
