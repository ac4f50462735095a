//! Clock probes, and what listeners say of themselves.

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

use super::origin;

/// More probes than this in a second are no clock client's. A first sound needs 32.
const PROBES_PER_SECOND_MAX: u32 = 256;
/// A round trip above this says that somebody stood still, not how far away they are.
const RTT_NS_MAX: i64 = 10_000_000_000;

/// The `Time` service.
#[derive(Clone)]
pub struct TimeService {
    /// What is served.
    pub clock: Arc<NodeClock>,
    /// Says who leads.
    pub group: Group,
    /// Where reports go.
    pub presence: Arc<Presence>,
    /// Shows who has fetched sound.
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
        let origin = origin::of_stream(&request, &self.cluster_id);
        let stream = ProbeStream {
            exchange: Exchange::new(self.clone(), Requester::of(request.extensions()), origin),
            probes: request.into_inner(),
            id: StreamId(self.next_stream.fetch_add(1, Relaxed)),
        };
        cpu_share::expect_first_probe();
        // Polled by the connection itself: no task lies between a probe and its stamps.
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

/// One client's stream. Its listener leaves when it ends, however that comes.
struct ProbeStream {
    exchange: Exchange,
    probes: Streaming<TimeProbe>,
    id: StreamId,
}

impl ProbeStream {
    async fn reply(&mut self) -> Result<Option<TimeReply>, Status> {
        let exchange = &mut self.exchange;
        let probe = tokio::select! {
            biased;
            probe = self.probes.message() => probe?,
            _ = exchange.service.stopping.wait_for(|stopping| *stopping) => {
                let stopping = "this node is stopping; another one will lead".to_owned();
                return Err(ApiError::Unavailable(stopping).into());
            }
        };
        let received_ns = exchange.service.clock.raw_ns();
        let Some(probe) = probe else { return Ok(None) };
        exchange.take(probe.immediate, received_ns)?;
        if let Some(mut report) = probe.report
            && let Some(room) = exchange.check(&mut report)?
        {
            let (presence, now) = (&exchange.service.presence, Instant::now());
            presence.report(self.id, &room, &report, exchange.measured, now);
        }
        cpu_share::wait_between_stamps().await;
        Ok(Some(exchange.stamped(probe.seq, received_ns)))
    }
}

impl Drop for ProbeStream {
    fn drop(&mut self) {
        self.exchange.service.presence.end(self.id, Instant::now());
    }
}

/// The probes and reports of one client, by gRPC or by a WebSocket.
pub struct Exchange {
    service: TimeService,
    who: Requester,
    last_sent_ns: Option<i64>,
    /// The log index of the membership and the leader, as the client was sent them last.
    sent: Option<(u64, u64)>,
    leader_address: String,
    /// What this node knows of the client, whatever its reports say.
    pub measured: Measured,
    second: Instant,
    probes_in_second: u32,
}

impl Exchange {
    pub fn new(service: TimeService, who: Requester, origin: Option<Origin>) -> Self {
        let (measured, second) = (Measured { origin, ..Measured::default() }, Instant::now());
        let (sent, leader_address) = (None, String::new());
        Self {
            service,
            who,
            last_sent_ns: None,
            sent,
            leader_address,
            measured,
            second,
            probes_in_second: 0,
        }
    }

    /// A message came at the raw instant `received_ns`. `is_immediate`: it was sent at once on the
    /// last reply.
    pub fn take(&mut self, is_immediate: bool, received_ns: i64) -> Result<(), ApiError> {
        self.limit_rate()?;
        if self.service.group.is_outdated() {
            return Err(edge::refusal());
        }
        self.who.expect_logged_in()?;
        if is_immediate && let Some(sent_ns) = self.last_sent_ns {
            self.round_trip((received_ns - sent_ns).clamp(0, RTT_NS_MAX));
        }
        Ok(())
    }

    /// The reply to a probe.
    pub fn stamped(&mut self, seq: u64, received_ns: i64) -> TimeReply {
        let service = &self.service;
        let (status, membership) = service.group.brief_status();
        let leader = status.leader.unwrap_or(0);
        let (before, mut members) = (self.sent.replace((membership, leader)), Vec::new());
        if before != self.sent {
            members = service.group.status().members;
            let member = members.iter().find(|member| member.id == leader);
            self.leader_address = member.map(|it| it.addresses.clients.clone()).unwrap_or_default();
            if before.is_some_and(|(sent, _)| sent == membership) {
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
        // Both by the map of one instant, and the last thing that is done.
        let sent_ns = clock.raw_ns();
        (reply.received, reply.sent) = clock.span(received_ns, sent_ns);
        self.last_sent_ns = Some(sent_ns);
        reply
    }

    /// Smoothed as TCP smooths its own (RFC 6298): one slow probe is no slow listener.
    fn round_trip(&mut self, rtt_ns: i64) {
        self.measured.rtt_ns = match self.measured.rtt_ns {
            0 => rtt_ns,
            smoothed => smoothed + (rtt_ns - smoothed) / 8,
        };
    }

    /// Puts the true name and room into a report. Returns its room, if the report counts.
    pub fn check(&mut self, report: &mut ListenerReport) -> Result<Option<RoomCode>, ApiError> {
        let room = self.who.room(&report.room)?;
        report.room = room.to_string();
        if let Some(author) = self.who.listener()? {
            (report.user, self.measured.person) = (author.to_string(), author.id());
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
            return Err(ApiError::Limit(format!(
                "more than {PROBES_PER_SECOND_MAX} clock probes in a second on one stream"
            )));
        }
        Ok(())
    }
}
