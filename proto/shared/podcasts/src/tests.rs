//! Every request of these tests goes to a loopback server that the test started.

mod books;
mod episodes;
mod feeds;
mod fetching;
mod keeping;
mod trimming;

use proptest::test_runner::{Config, RngSeed};

fn seeded() -> Config {
    Config { cases: 128, rng_seed: RngSeed::Fixed(1), ..Config::default() }
}
