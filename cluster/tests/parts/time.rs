//! Shared time, simulated: three nodes' real clocks and two listeners', over thousands of seeds and
//! in true time that nobody in the site can read.
//!
//! Crystals are up to 100 ppm off and wander; paths are slower one way than the other, with queues
//! of heavy tails and hard times of their own; leaders hand over, die, stand still and are cut off;
//! processes come back with their saved maps. Raft is played by its outcomes only. There are no
//! threads, no sleeping and no tasks, but what decides is what nodes and clients run: a node's
//! `NodeClock`, and `jam_proto::sync::clock_follower` for both.
//!
//! A seed that fails is run again alone by `JAM_TIME_SEED=<seed> cargo nextest run --workspace
//! --test parts time::`.

mod draws;
mod exchange;
mod figures;
mod group;
mod judge;
mod listener;
mod machine;
mod node;
mod path;
mod site;
mod troubles;

use draws::Draws;
use figures::Figures;
use path::Network;
use site::{SECOND, Site};

/// Of each kind of network.
const SEEDS: u64 = 120;
const SEEDS_LONG: u64 = 700;
/// Faults that are written out.
const FAULTS_MAX: usize = 20;

fn run(seed: u64, network: Network) -> (Figures, Vec<String>) {
    let mut site = Site::new(seed, network);
    let secs = Draws::new(seed, 99).within(60.0, 120.0) as i64;
    site.runs_until(secs * SECOND);
    (site.judge.figures, site.judge.faults)
}

/// All seeds of a kind of network: what has to hold always does, and what is stated covers what is
/// true.
fn judge(network: Network, seeds: u64) {
    let one = std::env::var("JAM_TIME_SEED").ok().and_then(|seed| seed.parse::<u64>().ok());
    let mut figures = Figures::default();
    let mut faults = Vec::new();
    for seed in one.map_or(1..=seeds, |seed| seed..=seed) {
        let (of_seed, found) = run(seed, network);
        for (name, _) in of_seed.stated().iter().filter(|(_, stated)| stated.in_bound() < 1.0) {
            eprintln!("{network:?}: seed {seed}: some of {name} are outside their bounds");
        }
        figures.add(&of_seed);
        faults.extend(found.into_iter().map(|fault| format!("seed {seed} {fault}")));
    }
    eprintln!("{network:?}:\n{figures}");
    let first = &faults[..faults.len().min(FAULTS_MAX)];
    assert!(faults.is_empty(), "{} faults: {first:#?}", faults.len());
    if one.is_none() {
        covers(&figures, seeds);
    }
}

fn covers(figures: &Figures, seeds: u64) {
    assert!(
        figures.stamps > 100 * seeds && figures.restarts > seeds / 4 && figures.pauses > seeds / 4
    );
    assert!(figures.continued > seeds, "few leaders went on with time");
    assert!(figures.adopted > seeds / 50, "few leaders went on with another node's time");
    assert!(
        figures.caught > seeds / 50 && figures.contradicted > seeds / 50,
        "few machines stood still"
    );
    for (name, coverage) in [
        ("followers' filters", &figures.follower_filters),
        ("listeners' filters", &figures.listener_filters),
    ] {
        let within = coverage.in_sigmas(2);
        assert!(within >= 0.95, "{name}: {within} are within two sigmas");
    }
    for (name, coverage) in figures.stated() {
        let within = coverage.in_bound();
        assert!(within >= 0.999, "{name}: {within} are within their bounds");
    }
}

#[test]
fn one_room() {
    judge(Network::Near, SEEDS);
}

#[test]
fn one_country() {
    judge(Network::Far, SEEDS);
}

#[test]
fn where_queues_are_long() {
    judge(Network::Wild, SEEDS);
}

#[test]
#[ignore = "takes minutes"]
fn every_network_with_many_seeds() {
    for network in [Network::Near, Network::Far, Network::Wild] {
        judge(network, SEEDS_LONG);
    }
}

#[test]
fn a_seed_means_the_same_history() {
    let (first, again) = (run(7, Network::Wild), run(7, Network::Wild));
    assert_eq!(first, again);
    assert_ne!(first, run(8, Network::Wild));
}
