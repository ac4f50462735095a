//! The faults of the network's links. Faults overlap, so a link is repaired only when the last of
//! its faults has healed.

use std::collections::{BTreeMap, BTreeSet};

/// The links between the hosts of a simulation.
#[derive(Default)]
pub struct Links {
    hosts: Vec<String>,
    /// For each sender and receiver, the faults that cut this direction.
    cut: BTreeMap<(String, String), BTreeSet<u64>>,
    /// For each pair of hosts, sorted by name, the faults that delay their messages.
    held: BTreeMap<(String, String), BTreeSet<u64>>,
}

impl Links {
    /// Adds a host whose links have no faults.
    pub fn add(&mut self, host: &str) {
        self.hosts.push(host.to_owned());
    }

    /// Drops the messages in one direction.
    pub fn cut(&mut self, sim: &turmoil::Sim<'_>, fault: u64, from: &str, to: &str) {
        let faults = self.cut.entry((from.to_owned(), to.to_owned())).or_default();
        if faults.insert(fault) && faults.len() == 1 {
            sim.partition_oneway(from, to);
        }
    }

    /// Cuts a host off from all others.
    pub fn isolate(&mut self, sim: &turmoil::Sim<'_>, fault: u64, host: &str) {
        for other in self.hosts.clone() {
            if other != host {
                self.cut(sim, fault, host, &other);
                self.cut(sim, fault, &other, host);
            }
        }
    }

    /// Delays the messages between two hosts until the fault heals.
    pub fn hold(&mut self, sim: &turmoil::Sim<'_>, fault: u64, one: &str, other: &str) {
        let (first, second) = if one < other { (one, other) } else { (other, one) };
        let faults = self.held.entry((first.to_owned(), second.to_owned())).or_default();
        if faults.insert(fault) && faults.len() == 1 {
            sim.hold(one, other);
        }
    }

    /// Delays all messages from and to a host.
    pub fn hold_all(&mut self, sim: &turmoil::Sim<'_>, fault: u64, host: &str) {
        for other in self.hosts.clone() {
            if other != host {
                self.hold(sim, fault, host, &other);
            }
        }
    }

    /// Repairs the links that only this fault affected.
    pub fn heal(&mut self, sim: &turmoil::Sim<'_>, fault: u64) {
        for ((from, to), faults) in &mut self.cut {
            if faults.remove(&fault) && faults.is_empty() {
                sim.repair_oneway(from.as_str(), to.as_str());
            }
        }

        for ((one, other), faults) in &mut self.held {
            if faults.remove(&fault) && faults.is_empty() {
                sim.release(one.as_str(), other.as_str());
                // turmoil's `release` also repairs cuts, so those that remain are applied again.
                for (from, to) in [(one, other), (other, one)] {
                    let cut = self.cut.get(&(from.clone(), to.clone()));
                    if cut.is_some_and(|faults| !faults.is_empty()) {
                        sim.partition_oneway(from.as_str(), to.as_str());
                    }
                }
            }
        }
    }
}
