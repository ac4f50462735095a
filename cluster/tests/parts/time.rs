//! A simulation of shared time. It runs the real clocks of three nodes and two listeners over
//! thousands of seeds, in a true time that no simulated machine can read.
//!
//! Crystals are up to 100 ppm off and wander. Paths are asymmetric, with heavy-tailed queues and
//! periods of congestion. Leaders hand over, die, pause and are cut off, and processes restart with
//! their saved maps. Only the outcomes of Raft are modelled. There are no threads, sleeps or tasks,
//! but the decisions are made by production code: a node's `NodeClock`, and
//! `jam_proto::sync::clock_follower` for nodes and clients.
//!
//! To rerun a failing seed alone, use `JAM_TIME_SEED=<seed> cargo nextest run --workspace --test
//! parts time::`.

mod checker;
mod draws;
mod exchange;
mod faults;
mod group;
mod listener;
mod machine;
mod node;
mod path;
mod site;
mod statistics;

use draws::Draws;
use path::Network;
use site::{SECOND, Site};
use statistics::Statistics;

/// The number of seeds for each kind of network.
const SEEDS: u64 = 120;
const SEEDS_LONG: u64 = 700;
/// The number of violations that are printed.
const FAULTS_MAX: usize = 20;

fn run(seed: u64, network: Network) -> (Statistics, Vec<String>) {
    let mut site = Site::new(seed, network);
    let secs = Draws::new(seed, 99).within(60.0, 120.0) as i64;
    site.run_until(secs * SECOND);
    (site.checker.statistics, site.checker.faults)
}

/// Runs all seeds on one kind of network. The invariants must always hold, and the stated error
/// bounds must cover the true errors.
fn check_seeds(network: Network, seeds: u64) {
    let one = std::env::var("JAM_TIME_SEED").ok().and_then(|seed| seed.parse::<u64>().ok());
    let mut statistics = Statistics::default();
    let mut faults = Vec::new();
    for seed in one.map_or(1..=seeds, |seed| seed..=seed) {
        let (of_seed, found) = run(seed, network);
        for (name, _) in of_seed.stated().iter().filter(|(_, stated)| stated.in_bound() < 1.0) {
            eprintln!("{network:?}: seed {seed}: some of {name} are outside their bounds");
        }
        statistics.add(&of_seed);
        faults.extend(found.into_iter().map(|fault| format!("seed {seed} {fault}")));
    }
    eprintln!("{network:?}:\n{statistics}");
    let first = &faults[..faults.len().min(FAULTS_MAX)];
    assert!(faults.is_empty(), "{} faults: {first:#?}", faults.len());
    if one.is_none() {
        assert_coverage(&statistics, seeds);
    }
}

fn assert_coverage(statistics: &Statistics, seeds: u64) {
    assert!(
        statistics.stamps > 100 * seeds
            && statistics.restarts > seeds / 4
            && statistics.pauses > seeds / 4
    );
    assert!(statistics.continued > seeds, "few leaders went on with time");
    assert!(statistics.adopted > seeds / 50, "few leaders went on with another node's time");
    assert!(
        statistics.caught > seeds / 50 && statistics.contradicted > seeds / 50,
        "few machines stood still"
    );
    for (name, coverage) in [
        ("followers' filters", &statistics.follower_filters),
        ("listeners' filters", &statistics.listener_filters),
    ] {
        let within = coverage.in_sigmas(2);
        assert!(within >= 0.95, "{name}: {within} are within two sigmas");
    }
    for (name, coverage) in statistics.stated() {
        let within = coverage.in_bound();
        assert!(within >= 0.999, "{name}: {within} are within their bounds");
    }
}

#[test]
fn clocks_stay_within_their_bounds_on_a_lan() {
    check_seeds(Network::Near, SEEDS);
}

#[test]
fn clocks_stay_within_their_bounds_across_a_country() {
    check_seeds(Network::Far, SEEDS);
}

#[test]
fn clocks_stay_within_their_bounds_with_long_queues() {
    check_seeds(Network::Wild, SEEDS);
}

#[test]
#[ignore = "takes minutes"]
fn every_network_with_many_seeds() {
    for network in [Network::Near, Network::Far, Network::Wild] {
        check_seeds(network, SEEDS_LONG);
    }
}

#[test]
fn the_same_seed_gives_the_same_history() {
    let (first, again) = (run(7, Network::Wild), run(7, Network::Wild));
    assert_eq!(first, again);
    assert_ne!(first, run(8, Network::Wild));
}
