//! A party: hundreds of phones behind one address, which use a node as the web page does.
//!
//! They fetch sound but play none. A phone is in step if its clock offset agrees with that of a
//! control phone, which has its own address and no login. All of them read the same machine clock.

mod http;
mod phone;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::try_join_all;
use jam_world::World;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use self::http::{Http, Nat};
use self::phone::{Observations, Phone};
use super::scenario::Scenario;
use crate::report::Figure;

/// A scenario that lists this in `wants` gets the party.
pub(super) const WANTED: &str = "party of 500";
const GUESTS: u32 = 500;
/// The guests arrive evenly over this period.
const ARRIVAL_PERIOD: Duration = Duration::from_secs(60);
const SETUP_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_millis(300);
/// The secret of the invitation link.
const SECRET: &str = "00112233445566778899aabbccddeeff";
/// The source address that all guests share.
const GUESTS_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const CONTROL_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);

/// The settings that all phones share.
struct Party {
    nodes: Vec<String>,
    room: String,
    /// The paths of the page's files.
    files: Vec<String>,
    until: Instant,
}

pub(super) fn are_wanted(scenario: &Scenario) -> bool {
    scenario.wants.iter().any(|wanted| wanted == WANTED)
}

/// Holds the party in `room` until `until`, and returns its figures.
pub(super) async fn party(
    nodes: Vec<String>,
    room: String,
    until: Instant,
) -> anyhow::Result<Vec<Figure>> {
    jam_api::server::reserve_descriptors();

    let no_token = "";
    let mut host = Http::new(&World::real(), &nodes[0], no_token);
    let link = json!({"room": room, "role": "guest", "secret": SECRET, "uses": GUESTS, "lifetime_secs": 3600});
    // The room's host may not have created it yet.
    let inviting = async {
        while host.post("/web/invites", &link).await.is_err() {
            sleep(RETRY_AFTER).await;
        }
    };
    timeout(SETUP_TIMEOUT, inviting).await.context("no link to the party could be made")?;

    let files = page_files(&mut host).await?;
    let party = Arc::new(Party { nodes, room, files, until });
    let phone = |address: Ipv4Addr, name: String| {
        let world = World { net: Arc::new(Nat(address)), ..World::real() };
        Phone::new(party.clone(), world, name)
    };

    let control = tokio::spawn(phone(CONTROL_ADDRESS, "control".to_owned()).run_as_control());
    let mut tasks = Vec::new();
    for number in 0..GUESTS {
        let guest = phone(GUESTS_ADDRESS, format!("Guest {number}"));
        tasks.push(tokio::spawn(guest.run_as_guest(ARRIVAL_PERIOD * number / GUESTS)));
    }

    let guests = try_join_all(tasks).await?;
    let control = control.await?;
    Ok(figures(&guests, &control))
}

/// The paths of the scripts and style sheets that the page's document refers to.
async fn page_files(http: &mut Http) -> anyhow::Result<Vec<String>> {
    let document = String::from_utf8(http.get("/").await?.into())?;
    let files = document.split('"').filter(|text| text.ends_with(".js") || text.ends_with(".css"));
    Ok(files.map(|path| format!("/{path}")).collect())
}

/// The figures of the guests, each with its budget. `control` is the reference for their clocks.
fn figures(guests: &[Observations], control: &Observations) -> Vec<Figure> {
    let failures = |name: &str, has_failed: fn(&Observations) -> bool| {
        let count = guests.iter().filter(|guest| has_failed(guest)).count();
        at_most(name, Some(count as f64), "", 0.0)
    };

    // Each offset of a guest is compared with the control's next one.
    let errors_ms = guests.iter().flat_map(|guest| &guest.offsets).filter_map(|sample| {
        let next = control.offsets.partition_point(|other| other.at < sample.at);
        let error_ns = sample.offset_ns - control.offsets.get(next)?.offset_ns;
        Some(error_ns.abs() as f64 / 1e6)
    });
    let waits =
        guests.iter().filter_map(|guest| guest.entered_after).map(|wait| wait.as_secs_f64());
    let sizes = guests.iter().flat_map(|guest| &guest.change_bytes).map(|bytes| *bytes as f64);

    vec![
        failures("guests who could not load the page", |guest| !guest.has_page),
        failures("guests who did not get in", |guest| guest.entered_after.is_none()),
        failures("guests who got no sound", |guest| guest.segments == 0),
        failures("guests without a clock at the end", |guest| !guest.has_clock),
        at_most("time to load the page and get in, p99", percentile(waits, 99), "s", 10.0),
        at_most("clock error of guests, p99", percentile(errors_ms, 99), "ms", 5.0),
        at_most("size of a change of the room, median", percentile(sizes, 50), "bytes", 1000.0),
    ]
}

/// A figure with a budget of `max`. A missing value misses the budget.
fn at_most(name: &str, value: Option<f64>, unit: &str, max: f64) -> Figure {
    Figure {
        name: name.to_owned(),
        value: value.unwrap_or_default(),
        unit: unit.to_owned(),
        budget: Some(format!("at most {max} {unit}").trim_end().to_owned()),
        held: Some(value.is_some_and(|value| value <= max)),
    }
}

fn percentile(values: impl Iterator<Item = f64>, percent: usize) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() * percent / 100).copied()
}
