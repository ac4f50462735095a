//! The running links, and how promptly each one answers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jam_link::Address;
use jam_proto::sync::clock_follower::{Burst, LinkId};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;

use crate::listener::clock::link::Link;

/// A burst is slow if its slowest reply takes this much longer than twice another node's, ns.
const SLOW_MARGIN_NS: i64 = 150_000_000;
/// A node is slow when three of its last eight bursts were.
const SLOW_BURSTS: u32 = 3;
/// How long a node must answer promptly to count as proven. This covers two bursts to a node that
/// is not the source.
const PROVEN_AFTER: Duration = Duration::from_secs(9);

#[derive(Default)]
pub(super) struct Links {
    tasks: JoinSet<()>,
    open: BTreeMap<LinkId, Open>,
    opened: usize,
}

struct Open {
    address: Address,
    task: AbortHandle,
    responsiveness: Responsiveness,
}

/// How a node has answered since it last failed.
#[derive(Clone, Copy, Default)]
pub(super) struct Responsiveness {
    slowest_ns: Option<i64>,
    /// One bit for each of the last eight bursts, which is set if it was slow. The lowest bit is
    /// the newest.
    slow_bursts: u8,
    prompt_since: Option<Instant>,
}

impl Responsiveness {
    pub fn is_slow(self) -> bool {
        self.slow_bursts.count_ones() >= SLOW_BURSTS
    }

    pub fn is_prompt(self) -> bool {
        self.prompt_since.is_some()
    }

    pub fn is_proven(self) -> bool {
        self.prompt_since.is_some_and(|since| since.elapsed() >= PROVEN_AFTER)
    }
}

impl Links {
    /// The link's address, or `None` if the link was closed.
    pub fn address(&self, link: LinkId) -> Option<&Address> {
        self.open.get(&link).map(|open| &open.address)
    }

    pub fn has(&self, address: &Address) -> bool {
        self.open.values().any(|open| open.address == *address)
    }

    pub fn open(&mut self, link: impl FnOnce(LinkId) -> Link) {
        let link = link(LinkId(self.opened));
        self.opened += 1;
        let id = link.id;
        let address = link.address.clone();
        let task = self.tasks.spawn(link.run());
        self.open.insert(id, Open { address, task, responsiveness: Responsiveness::default() });
    }

    pub fn close_except(&mut self, wanted: &BTreeSet<Address>) {
        self.open.retain(|_, open| {
            let is_wanted = wanted.contains(&open.address);
            if !is_wanted {
                open.task.abort();
            }
            is_wanted
        });

        // Frees the tasks that have ended.
        while self.tasks.try_join_next().is_some() {}
    }

    pub fn failed(&mut self, link: LinkId) {
        if let Some(open) = self.open.get_mut(&link) {
            open.responsiveness = Responsiveness::default();
        }
    }

    /// Compares a burst with the last one of the quickest other link.
    pub fn answered(&mut self, link: LinkId, burst: &Burst) -> Responsiveness {
        let others = self.open.iter().filter(|(id, _)| **id != link);
        let other_ns = others.filter_map(|(_, open)| open.responsiveness.slowest_ns).min();
        let Some(Open { responsiveness, .. }) = self.open.get_mut(&link) else {
            return Responsiveness::default();
        };

        responsiveness.slowest_ns =
            burst.probes.iter().map(|probe| probe.back_ns - probe.sent_ns).max();
        let is_slow =
            other_ns.is_some_and(|ns| responsiveness.slowest_ns > Some(SLOW_MARGIN_NS + 2 * ns));

        responsiveness.slow_bursts <<= 1;
        if is_slow {
            responsiveness.slow_bursts |= 1;
            responsiveness.prompt_since = None;
        } else {
            responsiveness.prompt_since.get_or_insert_with(Instant::now);
        }
        *responsiveness
    }

    pub async fn shutdown(mut self) {
        self.tasks.shutdown().await;
    }
}
