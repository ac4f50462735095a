//! Tells the leader of this node's pages. A page talks to one node only, and the leader must count it: for the idle pause, for
//! votes, for the lead, and for who is here. The answer says who else listens.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::peer::v1::{PageReport, PagesReply, PagesRequest};
use jam_proto::wire::v1::ListenerReport;
use tokio::time::{Instant, sleep, timeout_at};

use super::feeds::Feeds;
use crate::api::MESSAGE_BYTES_MAX;
use crate::api::rooms::RoomsService;
use crate::error::api_error::ApiError;
use crate::group::forward::{Leader, RequestKind};
use crate::net::peers::judge;
use crate::time::presence::Measured;

const EVERY: Duration = Duration::from_secs(1);
/// A page reports each second. One that has stopped is not told of any more.
const REPORT_KEPT: Duration = Duration::from_secs(3);
/// So many pages, and as many rooms, go in one call: a few hundred kilobytes.
const IN_ONE_CALL: usize = 1_000;

/// The last report of each page.
#[derive(Default)]
pub struct Relay(Mutex<Pages>);

#[derive(Default)]
struct Pages {
    reports: BTreeMap<u64, (PageReport, Instant)>,
    /// Since the leader was last told.
    gone: Vec<u64>,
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
        self.relay.lock().reports.insert(self.id, (report, Instant::now()));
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

    /// Runs for as long as the node does. What does not reach the leader is made good a second later.
    pub async fn run(&self, rooms: &RoomsService, feeds: &Feeds) {
        let mut leader_rtt = Duration::ZERO;
        loop {
            sleep(EVERY).await;
            let (mut pages, mut gone) = self.take(leader_rtt);
            let (mut wanted, mut guests) = (feeds.rooms(), rooms.presence.local_guests());
            while !(pages.is_empty() && gone.is_empty() && wanted.is_empty() && guests.is_empty()) {
                let codes = last(&mut wanted);
                let request = PagesRequest {
                    cluster_id: rooms.cluster_id.clone().into(),
                    pages: last(&mut pages),
                    gone: last(&mut gone),
                    guests: last(&mut guests).iter().map(|id| id.to_wire().into()).collect(),
                    rooms: codes.iter().map(|code| code.as_str().to_owned()).collect(),
                };
                match tell(rooms, &request).await {
                    Ok((reply, rtt)) => {
                        // The call's own work is in it, so a shorter one is nearer to the truth.
                        leader_rtt = rtt.min(leader_rtt + (rtt.saturating_sub(leader_rtt)) / 4);
                        hand_out(feeds, &codes, reply);
                    }
                    Err(error) => {
                        tracing::debug!(%error, "could not report this node's web listeners to the leader");
                        break;
                    }
                }
            }
        }
    }

    /// The fresh reports, with the way to the leader added to their round trips, and the pages that have left.
    fn take(&self, leader_rtt: Duration) -> (Vec<PageReport>, Vec<u64>) {
        let mut pages = self.lock();
        let fresh = pages.reports.values().filter(|(_, at)| at.elapsed() < REPORT_KEPT);
        let reports = fresh.map(|(report, _)| PageReport {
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

/// Takes as many as go in one call.
fn last<T>(all: &mut Vec<T>) -> Vec<T> {
    all.split_off(all.len().saturating_sub(IN_ONE_CALL))
}

/// The leader's answer, and the round trip to it.
async fn tell(
    rooms: &RoomsService,
    request: &PagesRequest,
) -> Result<(PagesReply, Duration), ApiError> {
    let deadline = Instant::now() + EVERY;
    let attempt = |leader| async {
        let Leader::There(way) = leader else {
            return Ok((rooms.hear_pages(request)?, Duration::ZERO));
        };
        let mut client =
            ForwardClient::new(way.channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let (began, call) = (Instant::now(), rooms.forwarder.links().request(request.clone()));
        let reply =
            timeout_at(deadline, client.pages(call)).await.map_err(|_| ApiError::Unknown)?;
        Ok((reply.map_err(|status| judge(&status))?.into_inner(), began.elapsed()))
    };
    rooms.forwarder.at_leader(RequestKind::Read, deadline, attempt).await
}

fn hand_out(feeds: &Feeds, codes: &[RoomCode], reply: PagesReply) {
    for (code, listeners) in codes.iter().zip(&reply.rooms) {
        feeds.tell_listeners(code, listeners);
    }
}
