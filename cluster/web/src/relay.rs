//! Reports this node's pages to the leader. A page talks to one node only, and the leader must
//! count it for the idle pause, for votes, for the lead time and for the list of listeners. The
//! answer says who else listens.
//!
//! An edge counts its pages itself, beside its other listeners, and sends the leader summaries of
//! them all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_api::services::rooms::RoomsService;
use jam_engine::error::api_error::ApiError;
use jam_engine::task::poll;
use jam_engine::time::presence::{Measured, Outbox};
use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::{PageReport, PagesReply, PagesRequest, RoomListeners};
use jam_proto::wire::v1::ListenerReport;
use tokio::time::Instant;

use super::feeds::Feeds;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A page reports each second. One that has stopped for this long is left out.
const REPORT_KEPT: Duration = Duration::from_secs(3);
/// The most pages, and the most rooms, in one call. That is a few hundred kilobytes.
const ITEMS_PER_CALL: usize = 1_000;

/// The last report of each page.
#[derive(Default)]
pub struct Relay(Mutex<Pages>);

#[derive(Default)]
struct Pages {
    reports: BTreeMap<u64, LastReport>,
    /// The pages that have left since the last report to the leader.
    gone: Vec<u64>,
}

struct LastReport {
    report: PageReport,
    received_at: Instant,
}

/// One page. It leaves when this is dropped.
pub struct RelayedPage<'a> {
    relay: &'a Relay,
    id: u64,
}

impl RelayedPage<'_> {
    pub fn report(&self, report: ListenerReport, measured: Measured) {
        let report = PageReport {
            page: self.id,
            report: Some(report),
            origin: measured.origin.map(|origin| origin.to_wire()).unwrap_or_default().into(),
            person: measured.person.map(|person| person.to_wire()).unwrap_or_default().into(),
            has_sound: measured.has_sound,
            rtt_ns: measured.rtt_ns,
        };
        let last = LastReport { report, received_at: Instant::now() };
        self.relay.lock().reports.insert(self.id, last);
    }
}

impl Drop for RelayedPage<'_> {
    fn drop(&mut self) {
        let mut pages = self.relay.lock();
        if pages.reports.remove(&self.id).is_some() {
            pages.gone.push(self.id);
        }
    }
}

impl Relay {
    pub fn add_page(&self) -> RelayedPage<'_> {
        RelayedPage { relay: self, id: rand::random() }
    }

    /// Runs for as long as the node does. A report that does not reach the leader is replaced by
    /// the next one, a second later.
    pub async fn run(&self, rooms: &RoomsService, feeds: &Feeds) {
        let outbox = Outbox::new(rooms.group.status().id);
        let mut link = LeaderLink { rooms, rtt: Duration::ZERO, outbox, known: BTreeMap::new() };

        loop {
            poll::pause(REPORT_INTERVAL).await;
            let wanted: BTreeSet<_> = feeds.rooms().into_iter().chain(rooms.here.rooms()).collect();
            link.known.retain(|code, _| wanted.contains(code));
            if let Err(error) = link.round(self, Vec::from_iter(wanted)).await {
                tracing::debug!(%error, "could not report this node's listeners to the leader");
            }

            for (code, listeners) in &link.known {
                feeds.tell_listeners(code, listeners);
                rooms.here.publish(code, listeners);
            }
        }
    }

    /// The fresh reports, with the round trip to the leader added to their own, and the pages that
    /// have left.
    fn take(&self, leader_rtt: Duration) -> (Vec<PageReport>, Vec<u64>) {
        let mut pages = self.lock();
        let fresh = pages.reports.values().filter(|last| last.received_at.elapsed() < REPORT_KEPT);
        let reports = fresh.map(|LastReport { report, .. }| PageReport {
            rtt_ns: report.rtt_ns + leader_rtt.as_nanos() as i64,
            ..report.clone()
        });
        (reports.collect(), std::mem::take(&mut pages.gone))
    }

    fn lock(&self) -> MutexGuard<'_, Pages> {
        // Nothing that holds it can panic half-way through a change.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Takes as many items from the end as fit in one call.
fn take_for_call<T>(all: &mut Vec<T>) -> Vec<T> {
    all.split_off(all.len().saturating_sub(ITEMS_PER_CALL))
}

/// What this node and the leader know of each other's listeners.
struct LeaderLink<'a> {
    rooms: &'a RoomsService,
    rtt: Duration,
    outbox: Outbox,
    /// The leader's last page for each room that is watched here.
    known: BTreeMap<RoomCode, RoomListeners>,
}

impl LeaderLink<'_> {
    /// Reports this node's listeners, and updates the pages of the `wanted` rooms.
    async fn round(&mut self, relay: &Relay, mut wanted: Vec<RoomCode>) -> Result<(), ApiError> {
        if self.rooms.group.is_edge() {
            self.send_summaries(relay).await?;
        } else {
            self.send_pages(relay).await?;
        }

        while !wanted.is_empty() {
            let codes = take_for_call(&mut wanted);
            let version = |code: &RoomCode| self.known.get(code).map_or(0, |it| it.version);
            let versions = codes.iter().map(version).collect();
            let rooms = codes.iter().map(RoomCode::to_string).collect();
            let reply = self.call(PagesRequest { rooms, versions, ..Default::default() }).await?;

            for (code, page) in codes.into_iter().zip(reply.rooms) {
                let known = self.known.entry(code).or_default();
                if page.version == 0 || page.version != known.version {
                    *known = page;
                }
            }
        }
        Ok(())
    }

    async fn send_pages(&mut self, relay: &Relay) -> Result<(), ApiError> {
        let (mut pages, mut gone) = relay.take(self.rtt);
        let mut guests = self.rooms.presence.local_guests();
        while !(pages.is_empty() && gone.is_empty() && guests.is_empty()) {
            let request = PagesRequest {
                pages: take_for_call(&mut pages),
                gone: take_for_call(&mut gone),
                guests: take_for_call(&mut guests).iter().map(|id| id.to_wire().into()).collect(),
                ..PagesRequest::default()
            };
            self.call(request).await?;
        }
        Ok(())
    }

    async fn send_summaries(&mut self, relay: &Relay) -> Result<(), ApiError> {
        let (pages, gone) = relay.take(Duration::ZERO);
        self.rooms.record_pages(&PagesRequest { pages, gone, ..PagesRequest::default() })?;
        self.outbox.fill(&self.rooms.presence, self.rtt);
        while let Some(report) = self.outbox.front() {
            let request = PagesRequest { edge: Some(report), ..PagesRequest::default() };
            if self.call(request).await?.start_over {
                self.outbox = Outbox::new(self.rooms.group.status().id);
                self.outbox.fill(&self.rooms.presence, self.rtt);
            } else {
                self.outbox.acknowledge();
            }
        }
        Ok(())
    }

    async fn call(&mut self, request: PagesRequest) -> Result<PagesReply, ApiError> {
        let (reply, rtt) = self.rooms.exchange_presence(request).await?;
        // A sample includes the work of the call, so the estimate falls at once and rises slowly.
        self.rtt = rtt.min(self.rtt + rtt.saturating_sub(self.rtt) / 4);
        Ok(reply)
    }
}
