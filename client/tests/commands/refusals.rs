//! A leader that answers clock probes, but refuses every report.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use jam_link::{Address, Bearer};
use jam_listener::listener::clock::{Clock, ClockConfig};
use jam_listener::net::connection::Dialer;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::Reporter;
use jam_proto::error_code::ErrorCode;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::time_server::{Time, TimeServer};
use jam_proto::wire::v1::{ListenerReport, TimeProbe, TimeReply};
use jam_world::World;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status, Streaming};

struct Leader {
    refusals: mpsc::Sender<()>,
}

#[tonic::async_trait]
impl Time for Leader {
    type SyncStream = BoxStream<'static, Result<TimeReply, Status>>;

    async fn sync(
        &self,
        request: Request<Streaming<TimeProbe>>,
    ) -> Result<Response<Self::SyncStream>, Status> {
        let (refusals, machine) = (self.refusals.clone(), World::real().clock);
        let replies = request.into_inner().map(move |probe| {
            let TimeProbe { seq, report, .. } = probe?;
            if report.is_some() && refusals.try_send(()).is_ok() {
                return Err(ErrorCode::Invalid.status("the report is refused"));
            }
            let now = Flicks::from_nanos(machine.raw_ns()).0;
            let reply = TimeReply { seq, received: now, sent: now, ..TimeReply::default() };
            Ok(TimeReply { node: 1, leader: 1, term: 1, epoch: 1, leads: true, ..reply })
        });
        Ok(Response::new(replies.boxed()))
    }
}

#[tokio::test]
async fn a_refused_report_is_retried_with_backoff() {
    let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = socket.local_addr().expect("bound").to_string();
    let (refusals, mut refused) = mpsc::channel(64);
    let server =
        tonic::transport::Server::builder().add_service(TimeServer::new(Leader { refusals }));
    let incoming = TcpListenerStream::new(socket)
        .map(|stream| stream.and_then(|stream| stream.set_nodelay(true).map(|()| stream)));
    tokio::spawn(server.serve_with_incoming(incoming));
    let dialer = Dialer::new(World::real(), Bearer::default());
    let began = Instant::now();
    let _clock = Clock::start(ClockConfig {
        nodes: NodeDirectory::new(dialer, vec![Address::parse(&address).expect("an address")]),
        cluster: Vec::new(),
        view: Arc::default(),
        sounding: Arc::default(),
        report: watch::channel(Some(ListenerReport::default())).1,
        commits: Arc::default(),
        reporter: Reporter::new().0,
    })
    .expect("it starts");
    for _ in 0..7 {
        refused.recv().await.expect("it tries again");
    }
    // A lower bound, which a busy machine can't break.
    assert!(began.elapsed() > Duration::from_secs(1));
}
