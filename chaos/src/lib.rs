//! Injects faults into real Jam clusters and checks, from the recorded sound, whether the promises
//! held.
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces
//! that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `cli` | The command line |
//! | `bench` | Benchmarks |
//! | `live` | Runs of real clusters |
//! | `sim` | Simulated clusters |
//! | `report` | The reports of a run |
//! | `workload` | Clients that put load on a cluster |
//! | `promises` | The checkers |
//! | `harness` | Starts, reaches and disturbs real processes |
//! | `sound` | Test signals, the test sound card, and the alignment of recordings |
//! | `history` | What a run records, and its seed |

pub mod bench;
pub mod cli;
pub mod harness;
pub mod history;
pub mod live;
pub mod promises;
pub mod report;
pub mod sim;
pub mod sound;
pub mod workload;

pub use jam_ear::coded_noise;
