//! Rules of whole nodes, inside the test's process and on simulated time. A test that waits a minute takes a second.
//!
//! Mark each test `#[tokio::test(start_paused = true)]`. Tokio then skips the time in which nothing has work to do.
#![allow(clippy::disallowed_methods)]
#![allow(missing_docs)]

// The harness.
#[path = "../common/calls.rs"]
#[expect(dead_code, reason = "the process tests use the rest")]
mod calls;
mod cluster;
mod listeners;
mod machine;
mod network;
#[path = "../common/site.rs"]
mod site;
mod songs;

// The tests.
mod cut_off;
mod dates;
mod declared_calls;
mod edges;
mod house;
mod idle_disk;
mod idle_rooms;
mod live;
mod pages;
mod polling;
mod presence;
mod queueing;
mod schedules;
mod scrobbling;
mod station_streams;
mod stations;
