//! A node's side of shared time: its real clock, and what the tasks of `cluster/engine/src/time` do
//! with it.

use std::sync::Arc;

use jam_engine::time::awake::Awake;
use jam_engine::time::clock::{Learned, NodeClock};
use jam_engine::time::saved::Saved;
use jam_proto::sync::clock_follower::{Burst, LeaderClock};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::TimeReply;

use crate::time::machine::Machine;

/// A node's view of the Raft term and leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    pub term: u64,
    pub leader: Option<usize>,
}

/// What became of a node's saved map while it was down.
#[derive(Clone, Copy, Debug)]
pub enum File {
    Kept,
    Lost,
    /// The file was replaced by an earlier copy.
    Old,
    /// This bit is flipped, modulo the length of the file.
    Rotten(u64),
}

/// The number of saves between two kept copies.
const COPY_EVERY: u32 = 10;

/// A node.
pub struct Node {
    pub id: u64,
    pub machine: Arc<Machine>,
    pub clock: NodeClock,
    /// The estimate of the leader's clock.
    pub known: LeaderClock,
    pub status: Standing,
    /// Whether it holds the leader's lease.
    pub leased: bool,
    /// How many leaders' entries it has applied.
    pub heard: usize,
    /// Identifies the boot. It changes when the machine reboots.
    boot: u32,
    /// The contents of its clock file.
    saved: Vec<u8>,
    /// An earlier copy of that file, and the number of saves since.
    copy: (Vec<u8>, u32),
    /// Whether its clocks were frozen and it has measured nothing since. Its stated bound is then
    /// wrong.
    pub stood_still: bool,
    /// The epoch and the value of the last clock reading.
    read: Option<(u64, SharedTime)>,
}

impl Node {
    pub fn new(id: u64, machine: Arc<Machine>) -> Self {
        let now = Awake::look(machine.as_ref());
        Self {
            id,
            clock: NodeClock::resume(machine.clone(), None, &boot_id(0), now),
            machine,
            known: LeaderClock::default(),
            status: Standing::default(),
            leased: false,
            heard: 0,
            boot: 0,
            saved: Vec::new(),
            copy: (Vec::new(), 0),
            stood_still: false,
            read: None,
        }
    }

    /// `ClockSaver::save`.
    pub fn saves(&mut self) {
        self.copy.1 += 1;
        if self.copy.1 >= COPY_EVERY {
            self.copy = (self.saved.clone(), 0);
        }
        let now = Awake::look(self.machine.as_ref());
        self.saved = self.clock.to_save(&boot_id(self.boot), now).to_text().expect("it is text");
    }

    /// Starts a new process. After a reboot, the saved file belongs to another boot.
    pub fn starts(&mut self, rebooted: bool, fate: File) {
        self.boot += u32::from(rebooted);
        match fate {
            File::Lost => self.saved.clear(),
            File::Old => self.saved.clone_from(&self.copy.0),
            File::Rotten(bit) if !self.saved.is_empty() => {
                let at = bit as usize % (self.saved.len() * 8);
                self.saved[at / 8] ^= 1 << (at % 8);
            }
            File::Kept | File::Rotten(_) => {}
        }
        let (saved, now) = (Saved::parse(&self.saved).ok(), Awake::look(self.machine.as_ref()));
        let (machine, boot_id) = (self.machine.clone(), boot_id(self.boot));
        self.clock = NodeClock::resume(machine, saved.as_ref(), &boot_id, now);
        self.known = LeaderClock::default();
        self.status = Standing::default();
        (self.leased, self.read) = (false, None);
    }

    /// Answers a probe as `api/time.rs` does.
    pub fn replies(&self, received_ns: i64) -> TimeReply {
        let (term, clock) = (self.status.term, &self.clock);
        let mut reply = TimeReply {
            node: self.id,
            term,
            epoch: clock.epoch(),
            error_bound_ns: clock.error_bound_ns(),
            leads: self.leased && clock.leads_in() == Some(term),
            set_raw_ns: clock.set_raw_ns(),
            ..TimeReply::default()
        };
        (reply.received, reply.sent) = clock.span(received_ns, clock.raw_ns());
        reply
    }

    /// Applies a burst of probes to the leader. Returns whether it reveals that the clocks were
    /// frozen.
    pub fn learns(&mut self, burst: &Burst) -> bool {
        let follows = self.clock.epoch() == burst.source().epoch;
        let contradicted = self.clock.learn(burst, &mut self.known) == Learned::StoodStill;
        self.stood_still &= follows && !contradicted;
        contradicted
    }

    /// Returns the previous reading of the clock, if it is from the same epoch, and the current
    /// one.
    pub fn reads(&mut self) -> (Option<SharedTime>, SharedTime) {
        let (epoch, now) = (self.clock.epoch(), self.clock.now());
        let before = self.read.replace((epoch, now));
        (before.filter(|(of, _)| *of == epoch && epoch > 0).map(|(_, shared)| shared), now)
    }
}

fn boot_id(boot: u32) -> String {
    format!("boot {boot}")
}
