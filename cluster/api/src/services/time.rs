//! The `Time` service: clock probes, and the reports that listeners send with them.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures_util::{Stream, stream};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::edge;
use jam_engine::group::shard::Group;
use jam_engine::metrics::Metrics;
use jam_engine::task::cpu_share;
use jam_engine::time::clock::NodeClock;
use jam_engine::time::presence::{Measured, Presence, StreamId};
use jam_people::Requester;
use jam_proto::ids::{Origin, RoomCode, check_text, check_user_name, device_label};
use jam_proto::limits::USER_NAME_BYTES_MAX;
use jam_proto::wire::v1::time_server::Time;
use jam_proto::wire::v1::{ListenerReport, TimeProbe, TimeReply};
use jam_songs::receipts::Receipts;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use super::{NO_LEADER, origin};

/// No real clock client sends more probes than this in a second. The first sound needs 32.
const PROBES_PER_SECOND_MAX: u32 = 256;
/// A longer round trip means that one side was stalled, and says nothing about the distance.
const RTT_NS_MAX: i64 = 10_000_000_000;
/// A new sample moves the smoothed round trip by its difference divided by this (RFC 6298).
const RTT_SMOOTHING_DIVISOR: i64 = 8;

/// The `Time` service.
#[derive(Clone)]
pub struct TimeService {
    /// The clock whose time is served.
    pub clock: Arc<NodeClock>,
    /// The Raft group, which knows the leader and the members.
    pub group: Group,
    /// Receives the reports of listeners.
    pub presence: Arc<Presence>,
    /// Verifies the receipts by which listeners prove that they have fetched audio.
    pub receipts: Receipts,
    /// Counts probes.
    pub metrics: Arc<Metrics>,
    /// This cluster's id.
    pub cluster_id: Vec<u8>,
    /// True once the node stops.
    pub stopping: watch::Receiver<bool>,
    /// The number of the next stream.
    pub next_stream: Arc<AtomicU64>,
}

#[tonic::async_trait]
impl Time for TimeService {
    type SyncStream = Pin<Box<dyn Stream<Item = Result<TimeReply, Status>> + Send>>;

    async fn sync(
        &self,
        request: Request<Streaming<TimeProbe>>,
    ) -> Result<Response<Self::SyncStream>, Status> {
        let origin = origin::of_request(&request, &self.cluster_id);
        let stream = ProbeStream {
            exchange: Exchange::new(self.clone(), Requester::of(request.extensions()), origin),
            probes: request.into_inner(),
            id: StreamId(self.next_stream.fetch_add(1, Relaxed)),
        };
        cpu_share::expect_first_probe();

        // The connection polls this stream itself, so no task switch comes between a probe and its
        // timestamps.
        let replies = stream::unfold(Some(stream), |stream| async {
            let mut stream = stream?;
            match stream.reply().await {
                Ok(Some(reply)) => Some((Ok(reply), Some(stream))),
                Ok(None) => None,
                Err(status) => Some((Err(status), None)),
            }
        });
        Ok(Response::new(Box::pin(replies)))
    }
}

/// One client's stream of probes. When it ends for any reason, its listener leaves the room.
struct ProbeStream {
    exchange: Exchange,
    probes: Streaming<TimeProbe>,
    id: StreamId,
}

impl ProbeStream {
    /// Waits for the next probe, and returns its reply. Returns `None` once the client has ended
    /// the stream.
    async fn reply(&mut self) -> Result<Option<TimeReply>, Status> {
        let exchange = &mut self.exchange;
        let probe = tokio::select! {
            biased;
            probe = self.probes.message() => probe?,
            // The result is ignored: a closed channel also means that the node is stopping.
            _ = exchange.service.stopping.wait_for(|stopping| *stopping) => {
                let stopping = "this node is stopping; another one will lead".to_owned();
                return Err(ApiError::Unavailable(stopping).into());
            }
        };

        let received_ns = exchange.service.clock.raw_ns();
        let Some(probe) = probe else { return Ok(None) };
        exchange.admit_probe(probe.immediate, received_ns)?;
        if let Some(mut report) = probe.report
            && let Some(room) = exchange.check_report(&mut report)?
        {
            let now = Instant::now();
            exchange.service.presence.report(self.id, &room, &report, exchange.measured, now);
        }

        cpu_share::wait_between_stamps().await;
        Ok(Some(exchange.stamped_reply(probe.seq, received_ns)))
    }
}

impl Drop for ProbeStream {
    fn drop(&mut self) {
        self.exchange.service.presence.end(self.id, Instant::now());
    }
}

/// The state of the probes and reports of one client, by gRPC or by a WebSocket.
pub struct Exchange {
    service: TimeService,
    who: Requester,
    /// The raw clock's reading when the last reply was sent.
    last_sent_ns: Option<i64>,
    /// The membership and the leader of the last reply.
    last_view: Option<ClusterView>,
    leader_address: String,
    /// What this node knows of the client, whatever its reports say.
    pub measured: Measured,
    /// The start of the second in which probes are being counted.
    second: Instant,
    probes_in_second: u32,
}

/// Identifies what a reply has said about the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
struct ClusterView {
    /// The log index of the membership.
    membership: u64,
    leader: u64,
}

impl Exchange {
    pub fn new(service: TimeService, who: Requester, origin: Option<Origin>) -> Self {
        Self {
            service,
            who,
            last_sent_ns: None,
            last_view: None,
            leader_address: String::new(),
            measured: Measured { origin, ..Measured::default() },
            second: Instant::now(),
            probes_in_second: 0,
        }
    }

    /// Checks that the client may send a message.
    pub fn admit_message(&mut self) -> Result<(), ApiError> {
        self.limit_rate()?;
        if self.service.group.is_outdated() {
            return Err(edge::refusal());
        }
        self.who.expect_logged_in()?;
        Ok(())
    }

    /// Admits a probe, which has arrived at the raw instant `received_ns`. If `is_immediate`, it
    /// was sent at once on the last reply, and so measures the round trip.
    pub fn admit_probe(&mut self, is_immediate: bool, received_ns: i64) -> Result<(), ApiError> {
        self.admit_message()?;
        if is_immediate && let Some(sent_ns) = self.last_sent_ns {
            self.record_round_trip((received_ns - sent_ns).clamp(0, RTT_NS_MAX));
        }
        Ok(())
    }

    /// Returns the reply to a probe, with its timestamps.
    pub fn stamped_reply(&mut self, seq: u64, received_ns: i64) -> TimeReply {
        let service = &self.service;
        let (status, membership) = service.group.brief_status();
        let leader = status.leader.unwrap_or(NO_LEADER);

        // The members are looked up only after a change, and sent only if the membership has
        // changed.
        let view = ClusterView { membership, leader };
        let previous = self.last_view.replace(view);
        let mut members = Vec::new();
        if previous != Some(view) {
            members = service.group.status().members;
            let leading = members.iter().find(|member| member.id == leader);
            self.leader_address =
                leading.map(|member| member.addresses.clients.clone()).unwrap_or_default();
            if previous.is_some_and(|previous| previous.membership == membership) {
                members.clear();
            }
        }

        let clock = &service.clock;
        service.metrics.probes.fetch_add(1, Relaxed);
        let leads = status.leads_with_lease && clock.leads_in() == Some(status.term);
        let mut reply = TimeReply {
            seq,
            received: 0,
            sent: 0,
            cluster_id: service.cluster_id.clone(),
            node: status.id,
            term: if service.group.is_edge() { clock.bound_term() } else { status.term },
            epoch: clock.epoch(),
            error_bound_ns: clock.error_bound_ns(),
            leads,
            leader,
            leader_address: self.leader_address.clone(),
            commit_index: if leads { status.committed } else { 0 },
            set_raw_ns: clock.set_raw_ns(),
            is_in_outage: clock.is_in_outage(),
            member_ids: members.iter().map(|member| member.id).collect(),
            members: members.into_iter().map(|member| member.addresses.clients).collect(),
        };

        // The timestamps are taken last, and both are converted with the same map to shared time.
        let sent_ns = clock.raw_ns();
        (reply.received, reply.sent) = clock.span(received_ns, sent_ns);
        self.last_sent_ns = Some(sent_ns);
        reply
    }

    /// Smooths the round trip as TCP does, so that one slow probe does not make a slow listener.
    fn record_round_trip(&mut self, rtt_ns: i64) {
        self.measured.rtt_ns = match self.measured.rtt_ns {
            0 => rtt_ns,
            smoothed => smoothed + (rtt_ns - smoothed) / RTT_SMOOTHING_DIVISOR,
        };
    }

    /// Validates a report, and puts the verified name and room into it. Returns its room if the
    /// report counts.
    pub fn check_report(
        &mut self,
        report: &mut ListenerReport,
    ) -> Result<Option<RoomCode>, ApiError> {
        let room = self.who.room(&report.room)?;
        report.room = room.to_string();
        if let Some(author) = self.who.listener()? {
            report.user = author.to_string();
            self.measured.person = author.id();
        }

        check_user_name(&report.user)?;
        report.device = device_label(&report.device);
        check_text("a listener's state", USER_NAME_BYTES_MAX, &report.state)?;

        let service = &self.service;
        self.measured.has_sound |= service.receipts.is_good(&report.receipt, service.clock.now());

        // A node that is behind may not know the room yet; the next report comes in a second.
        let is_known = service.group.read(|shard| shard.room(&room).is_some());
        Ok((is_known && self.who.may_enter(&room)).then_some(room))
    }

    fn limit_rate(&mut self) -> Result<(), ApiError> {
        if self.second.elapsed() >= Duration::from_secs(1) {
            self.second = Instant::now();
            self.probes_in_second = 0;
        }

        self.probes_in_second += 1;
        if self.probes_in_second > PROBES_PER_SECOND_MAX {
            return Err(ApiError::oversized(format!(
                "more than {PROBES_PER_SECOND_MAX} clock probes in a second on one stream"
            )));
        }
        Ok(())
    }
}
