//! Pages at an edge count as those at a voter do.

use anyhow::Result;
use jam_chaos::harness::cluster::wait_until;
use serde_json::json;

use super::SESSION;
use super::site::{SONG, Site};

#[test]
fn pages_at_an_edge_count_once_per_person_in_a_vote() -> Result<()> {
    let mut site = Site::start(1, &[])?;
    let edge = site.cluster.add_edge(&[])?;
    site.host("add", &[SONG])?;
    let (mut devices, mut token) = (Vec::new(), String::new());
    for name in ["Ann", "Ben", "Cat", "Dan"] {
        token = site.enter(name, "guest")?.token;
        devices.push(site.socket(edge, "/web/time", &token)?);
    }
    devices.push(site.socket(1, "/web/time", &token)?);
    let mut room = site.socket(edge, "/web/room", &token)?;
    room.ask(&json!({"type": "open", "session": SESSION}))?;
    let here = wait_until("five devices", || {
        for device in &mut devices {
            device.send(&json!({"type": "report", "device": "phone", "state": "playing"}))?;
        }
        Ok(Some(room.next()?).filter(|it| it["type"] == "here" && it["total"] == 5))
    })?;
    assert_eq!(here["people"], 4, "{here}");
    room.ask(&json!({"type": "command", "session": SESSION, "number": 1, "command": {"kind": "vote", "entry": 1}}))?;
    let status = site.host("status", &[])?;
    assert_eq!(status["queue"][0]["votes"]["needed"], 2, "{status}");
    Ok(())
}
