//! Who listens in a room, and how well their devices are in sync.

use jam_proto::wire::peer::v1::RoomListeners;
use serde::Serialize;

/// The message `here`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "here")]
pub struct Here<'a> {
    total: u32,
    people: u32,
    listeners: Vec<Listener<'a>>,
    away: u32,
    away_names: &'a [String],
}

#[derive(Serialize)]
struct Listener<'a> {
    user: &'a str,
    device: &'a str,
    state: &'a str,
    bound_ns: Option<i64>,
    /// Its player is too old for live sound.
    must_upgrade: bool,
    /// Its player is too old for crossfades, so the room makes none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    cannot_fade: bool,
}

impl<'a> Here<'a> {
    pub fn of(room: &'a RoomListeners) -> Self {
        let listeners = room.listeners.iter().map(|listener| Listener {
            user: &listener.user,
            device: &listener.device,
            state: &listener.state,
            bound_ns: listener.offset_error_ns.map(round_up),
            must_upgrade: jam_proto::live::must_upgrade(listener),
            cannot_fade: jam_proto::crossfade::must_upgrade(listener),
        });
        Self {
            total: room.total,
            people: room.people,
            listeners: listeners.collect(),
            away: room.away,
            away_names: &room.away_names,
        }
    }
}

/// The next of 1, 2, 5, 10, 20 and so on, from 0.1 ms on. A bound that wavers must not send the
/// list to every page each second.
fn round_up(ns: i64) -> i64 {
    // 10^5 ns is 0.1 ms, and the steps end before they would overflow.
    let mut steps = (5..18).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_i64.pow(power)));
    steps.find(|step| *step >= ns).unwrap_or(ns)
}
