//! Random years of a cluster, in which any machine may sleep, be lost, or have a wrong date.
//!
//! `YEARS_SEEDS` chooses the seeds, as `0..200`.

use std::collections::BTreeMap;

use jam_certs::Pair;
use rand::prelude::*;

use super::{IDENTITY, expect_voters, three};
use crate::calls::wait;
use crate::managed::Machine;

const STEPS: usize = 6;

struct Household {
    /// By node id.
    machines: BTreeMap<u64, Machine>,
    flags: Vec<&'static str>,
    /// How far the true date is from the test's own.
    days: i32,
    edits: u64,
    random: StdRng,
}

#[test]
fn any_machine_can_be_lost_in_any_year() {
    let seeds = std::env::var("YEARS_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let (first, end) = seeds.split_once("..").expect("YEARS_SEEDS is like 0..200");
    for seed in first.parse().expect(first)..end.parse().expect(end) {
        println!("seed {seed}");
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(true).build().expect("a runtime");
        runtime.block_on(Box::pin(live(seed)));
    }
}

async fn live(seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let flags = Vec::from_iter(random.random_bool(0.5).then_some("--personal"));
    let machines = (1..).zip(three(&flags).await).collect();
    let mut household = Household { machines, flags, days: 0, edits: 0, random };

    for _ in 0..STEPS {
        let node = *household.machines.keys().choose(&mut household.random).expect("a machine");
        let step = household.random.random_range(0..5);
        println!("step {step} on node {node}");
        match step {
            0 | 1 => household.replace(node).await,
            2 => household.restart_at_wrong_date(node).await,
            3 => household.let_time_pass().await,
            _ => household.move_ports(node).await,
        }
        household.expect_whole().await;
    }
}

impl Household {
    fn any(&mut self) -> &Machine {
        let running = self.machines.values().filter(|machine| machine.is_running());
        running.choose(&mut self.random).expect("a running machine")
    }

    /// The machine dies, and the others may restart before it is replaced.
    async fn replace(&mut self, node: u64) {
        let next = self.machines.keys().max().expect("a machine") + 1;
        drop(self.machines.remove(&node));
        self.edit().await;
        self.any().admin(&format!("cluster remove {node}")).await;

        if self.random.random_bool(0.3) {
            for machine in self.machines.values_mut() {
                machine.start(&self.flags).await;
            }
            self.edit().await;
        }

        let token = self.any().token().await;
        let mut newcomer = self.any().neighbor();
        newcomer.shift_date(self.days);
        newcomer.start(&[&self.flags[..], &["--join", &token]].concat()).await;
        self.machines.insert(next, newcomer);
    }

    /// The machine starts without a clock, is needed for the quorum, and then gets the right date.
    async fn restart_at_wrong_date(&mut self, node: u64) {
        let error = *[-50 * 365, -40, 20 * 365].choose(&mut self.random).expect("an error");
        let other = *self.machines.keys().find(|other| **other != node).expect("another");
        let machine = self.machines.get_mut(&node).expect("a machine");
        machine.kill();
        machine.shift_date(error);
        machine.start(&self.flags).await;
        self.expect_whole().await;

        self.machines.get_mut(&other).expect("a machine").kill();
        self.edit().await;
        self.machines[&node].shift_date(-error);
        self.machines.get_mut(&other).expect("a machine").start(&self.flags).await;

        let machine = &self.machines[&node];
        wait("a certificate of the right date", async || {
            let pem = machine.read(IDENTITY).into_bytes();
            Pair::parse(&pem, &pem, machine.date()).ok()
        })
        .await;
    }

    /// All machines are off for months or years.
    async fn let_time_pass(&mut self) {
        let days = self.random.random_range(40..4000);
        self.days += days;
        for machine in self.machines.values_mut() {
            machine.kill();
            machine.shift_date(days);
        }
        for machine in self.machines.values_mut() {
            machine.start(&self.flags).await;
        }
    }

    async fn move_ports(&mut self, node: u64) {
        let machine = self.machines.get_mut(&node).expect("a machine");
        machine.kill();
        machine.change_ports();
        machine.start(&self.flags).await;
    }

    async fn edit(&mut self) {
        self.edits += 1;
        let command = format!("cluster settings guests {}", 100 + self.edits);
        self.any().admin(&command).await;
    }

    /// All machines vote, and each has the last edit.
    async fn expect_whole(&mut self) {
        self.edit().await;
        let ids = Vec::from_iter(self.machines.keys().copied());
        let guests = (100 + self.edits).to_string();
        for machine in self.machines.values() {
            expect_voters(machine, &ids).await;
            wait("the last edit", async || {
                let shown = machine.admin("cluster settings guests").await.to_string();
                shown.contains(&guests).then_some(())
            })
            .await;
        }
    }
}
