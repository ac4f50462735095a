//! Tracks which guests are connected, so that none of them is evicted. Each node counts its own and
//! reports them to the leader every second.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_proto::ids::PersonId;
use tokio::time::Instant;

use super::Presence;
use super::room::release;

/// A guest counts as connected for this long after the last report, which covers a move to another
/// node.
const GRACE: Duration = Duration::from_secs(30);
/// The longest time that [`Presence::was_connected`] can look back.
const REMEMBERED: Duration = Duration::from_secs(3600);

#[derive(Debug, Default)]
pub(super) struct Guests {
    /// The number of streams that each guest has open at this node.
    local: BTreeMap<PersonId, usize>,
    /// When a node last reported each guest.
    reported: BTreeMap<PersonId, Instant>,
    /// The number of edges that each guest is connected to. Edges report only changes.
    at_edges: BTreeMap<PersonId, u32>,
}

impl Guests {
    pub(super) fn arrive_at_edge(&mut self, guest: PersonId) {
        *self.at_edges.entry(guest).or_default() += 1;
    }

    pub(super) fn leave_edge(&mut self, guest: PersonId, now: Instant) {
        release(&mut self.at_edges, guest);
        self.reported.insert(guest, now);
    }

    pub(super) fn sweep(&mut self, now: Instant) {
        self.reported.retain(|_, at| now < *at + REMEMBERED);
    }
}

/// Keeps a guest connected until it is dropped.
pub struct Connected {
    presence: Arc<Presence>,
    guest: PersonId,
}

impl Drop for Connected {
    fn drop(&mut self) {
        let local = &mut self.presence.lock().guests.local;
        if let Some(streams @ 2..) = local.remove(&self.guest) {
            local.insert(self.guest, streams - 1);
        }
    }
}

impl Presence {
    pub fn connect(self: &Arc<Self>, guest: PersonId) -> Connected {
        *self.lock().guests.local.entry(guest).or_default() += 1;
        Connected { presence: self.clone(), guest }
    }

    pub fn local_guests(&self) -> Vec<PersonId> {
        self.lock().guests.local.keys().copied().collect()
    }

    pub fn report_guest(&self, guest: PersonId, now: Instant) {
        self.lock().guests.reported.insert(guest, now);
    }

    /// Whether a guest is known to be connected to no node. On a new leader it is false until the
    /// nodes have had time to report.
    pub fn is_idle(&self, guest: PersonId, now: Instant) -> bool {
        let is_known = self.lock().known_from.is_none_or(|known_from| known_from <= now);
        is_known && !self.was_connected(guest, GRACE, now)
    }

    pub fn was_connected(&self, guest: PersonId, within: Duration, now: Instant) -> bool {
        let guests = &self.lock().guests;
        guests.local.contains_key(&guest)
            || guests.at_edges.contains_key(&guest)
            || guests.reported.get(&guest).is_some_and(|at| now < *at + within)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guest_is_idle_only_when_no_node_has_a_connection() {
        let presence = Arc::<Presence>::default();
        let now = Instant::now();
        let guests = [1, 2, 3].map(|byte| PersonId([byte; 16]));
        let idle = |now| guests.map(|guest| presence.is_idle(guest, now));
        let first = presence.connect(guests[0]);
        let second = presence.connect(guests[0]);
        presence.report_guest(guests[1], now);
        drop(first);
        assert_eq!(idle(now), [false, false, true]);
        drop(second);
        presence.drop_silent(now + GRACE);
        assert_eq!(idle(now + GRACE), [true; 3]);
        presence.begin_leading(Vec::new(), now + GRACE);
        assert_eq!(idle(now + GRACE), [false; 3], "a new leader waits for reports");
    }
}
