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
use self::phone::{Phone, Seen};
use super::scenario::Scenario;
use crate::report::Figure;

/// A scenario that has this in `wants` gets the party.
pub(super) const WANTED: &str = "party of 500";
const GUESTS: u32 = 500;
const ARRIVING: Duration = Duration::from_secs(60);
const SETUP_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_millis(300);
const SECRET: &str = "00112233445566778899aabbccddeeff";

/// What all phones know.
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
    jam_cluster::server::reserve_descriptors();
    let mut host = Http::new(&World::real(), &nodes[0], "");
    let link = json!({"room": room, "role": "guest", "secret": SECRET, "uses": GUESTS, "lifetime_secs": 3600});
    // The room's host may not have created it yet.
    let inviting = async {
        while host.post("/web/invites", &link).await.is_err() {
            sleep(RETRY_AFTER).await;
        }
    };
    timeout(SETUP_TIMEOUT, inviting).await.context("no link to the party could be made")?;
    let party = Arc::new(Party { files: page_files(&mut host).await?, nodes, room, until });
    let phone = |last: u8, name: String| {
        let world = World { net: Arc::new(Nat(Ipv4Addr::new(127, 0, 0, last))), ..World::real() };
        Phone::new(party.clone(), world, name)
    };
    let control = tokio::spawn(phone(3, "control".to_owned()).control());
    let guests = (0..GUESTS).map(|number| {
        tokio::spawn(phone(2, format!("Guest {number}")).guest(ARRIVING * number / GUESTS))
    });
    let guests = try_join_all(guests).await?;
    Ok(figures(&guests, &control.await?))
}

/// The scripts and style sheets that the document names.
async fn page_files(http: &mut Http) -> anyhow::Result<Vec<String>> {
    let document = String::from_utf8(http.get("/").await?.into())?;
    let files = document.split('"').filter(|text| text.ends_with(".js") || text.ends_with(".css"));
    Ok(files.map(|path| format!("/{path}")).collect())
}

fn figures(guests: &[Seen], control: &Seen) -> Vec<Figure> {
    let count = |is: fn(&Seen) -> bool| guests.iter().filter(|seen| is(seen)).count() as f64;
    let errors_ms = guests.iter().flat_map(|seen| &seen.offsets).filter_map(|(at, offset_ns)| {
        let next = control.offsets.partition_point(|(other, _)| other < at);
        Some((offset_ns - control.offsets.get(next)?.1).abs() as f64 / 1e6)
    });
    let waits = guests.iter().filter_map(|seen| seen.entered_after).map(|it| it.as_secs_f64());
    let sizes = guests.iter().flat_map(|seen| &seen.change_bytes).map(|bytes| *bytes as f64);
    let figure = |(name, value, unit, max): (&str, Option<f64>, &str, f64)| Figure {
        name: name.to_owned(),
        value: value.unwrap_or_default(),
        unit: unit.to_owned(),
        budget: Some(format!("at most {max} {unit}").trim_end().to_owned()),
        held: Some(value.is_some_and(|value| value <= max)),
    };
    let rows = [
        ("guests who could not load the page", Some(count(|it| !it.has_page)), "", 0.0),
        ("guests who did not get in", Some(count(|it| it.entered_after.is_none())), "", 0.0),
        ("guests who got no sound", Some(count(|it| it.segments == 0)), "", 0.0),
        ("guests without a clock at the end", Some(count(|it| !it.has_clock)), "", 0.0),
        ("time to load the page and get in, p99", percentile(waits, 99), "s", 10.0),
        ("clock error of guests, p99", percentile(errors_ms, 99), "ms", 5.0),
        ("size of a change of the room, median", percentile(sizes, 50), "bytes", 1000.0),
    ];
    rows.map(figure).into()
}

fn percentile(values: impl Iterator<Item = f64>, percent: usize) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() * percent / 100).copied()
}
