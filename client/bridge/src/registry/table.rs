//! The devices' settings and present condition, and the list that the owner sees of them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Instant;

use crate::config::Config;
use crate::device::{Device, Kind, NAME_CHARS_MAX, Problem, State, Status, printable};
use crate::error::Error;
use crate::state::{Power, Saved};

/// How much of the buffer a delay must leave for the network and the client's sound card.
const BUFFER_LEFT_MS: i32 = 200;
/// The longest description of a device's problem.
const PROBLEM_CHARS_MAX: usize = 200;

#[derive(Clone, PartialEq)]
pub(crate) struct Table {
    pub saved: Saved,
    /// Every device that is connected or saved.
    pub live: BTreeMap<String, Live>,
    /// Readers of the stream and the pipe that are not devices.
    pub anonymous: usize,
    /// What remains of [`Config::to`].
    pub awaited: Vec<String>,
    pub delays_ms: RangeInclusive<i32>,
    allow_all: bool,
}

#[derive(Clone, PartialEq)]
pub(crate) struct Live {
    pub kind: Kind,
    pub name: String,
    /// The number of open sessions. The device is online while it has any. A client may reconnect
    /// before its old connection times out.
    pub sessions: usize,
    /// Connections that carry sound.
    pub streams: usize,
    pub problem: Option<Problem>,
    /// Whether another device has claimed its id.
    pub is_id_shared: bool,
    pub renderer: RendererState,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) struct RendererState {
    pub request: Option<Request>,
    pub stream: StreamEnd,
    /// Since when it has not answered.
    pub lost_at: Option<Instant>,
    pub volume: Option<u8>,
    pub fixed_volume: bool,
    /// The id of the Sonos that leads its group, if that is another.
    pub coordinator: Option<String>,
    /// The URL of a UPnP renderer's description.
    pub location: Option<String>,
    /// The due time of the last alarm for which it has played or was started.
    pub alarm_due_unix: Option<i64>,
}

/// The owner's request to start a renderer, which is kept until it has been sent.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Request {
    Now,
    /// Made without seeing the device, so it does not displace another source.
    IfIdle,
    /// Made by an alarm. If another source plays, the renderer waits for the next alarm.
    Wake,
}

/// How a renderer's last stream ended.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum StreamEnd {
    /// By the network or the bridge, which includes a restart.
    #[default]
    Broken,
    ClosedByDevice,
    /// No stream has ended since the renderer was last started.
    None,
}

impl Live {
    pub fn new(kind: Kind, name: &str) -> Self {
        let name = single_spaced(&printable(name, NAME_CHARS_MAX));
        let name = if name.is_empty() { "Speaker".into() } else { name };
        let renderer = RendererState::default();
        Self { kind, name, sessions: 0, streams: 0, problem: None, is_id_shared: false, renderer }
    }
}

impl Table {
    pub fn new(config: &Config, saved: Saved) -> Self {
        let live = saved.devices.iter().map(|(id, settings)| {
            let mut live = Live::new(settings.kind, &settings.name);
            live.renderer.lost_at = Some(Instant::now());
            (id.clone(), live)
        });

        Self {
            live: live.collect(),
            saved,
            anonymous: 0,
            awaited: config.to.clone(),
            delays_ms: -1000..=config.buffer_ms() - BUFFER_LEFT_MS,
            allow_all: config.allow_all,
        }
    }

    pub fn power(&self, id: &str) -> Power {
        self.saved.devices.get(id).map_or(Power::Undecided, |settings| settings.power)
    }

    /// The device that plays for this one: its group's coordinator, or itself.
    pub fn player<'a>(&'a self, id: &'a str) -> &'a str {
        let coordinator = self.live.get(id).and_then(|live| live.renderer.coordinator.as_deref());
        coordinator.filter(|id| self.live.contains_key(*id)).unwrap_or(id)
    }

    /// Combines a device's live state with its saved settings. Its power, streams and problem are
    /// those of the device that plays for it, which may be another one.
    pub fn device(&self, id: &str) -> Option<Device> {
        let live = self.live.get(id)?;
        let settings = self.saved.devices.get(id);
        let player = self.live.get(self.player(id))?;
        let power = self.power(self.player(id));

        let snapcast = live.kind == Kind::Snapcast;
        let on = power == Power::On || (power == Power::Undecided && snapcast && self.allow_all);
        let state = match (live.sessions, on, player.streams) {
            (0, ..) => State::Offline,
            (_, false, _) => State::Available,
            (_, true, 0) => State::Connecting,
            _ => State::Playing,
        };

        let own_volume = if snapcast { Some(100) } else { live.renderer.volume };
        let delay_ms = settings.map_or(0, |settings| settings.delay_ms);
        let interrupted = (power == Power::Interrupted).then_some(Problem::Interrupted);
        let cause = player.problem.clone().or(interrupted);
        Some(Device {
            id: id.into(),
            name: live.name.clone(),
            kind: live.kind,
            on,
            state,
            volume: settings.and_then(|settings| settings.volume).or(own_volume),
            delay_ms: snapcast.then(|| delay_ms.min(*self.delays_ms.end())),
            problem: cause.as_ref().map(|cause| printable(&cause.to_string(), PROBLEM_CHARS_MAX)),
            cause,
        })
    }

    pub fn status(&self) -> Status {
        // The parts of a Sonos stereo pair share a name, and are one speaker to their owner.
        let is_part = |device: &Device| {
            let player = self.player(&device.id);
            player != device.id && self.live[player].name == device.name
        };

        let devices = self.live.keys().filter_map(|id| self.device(id));
        let mut devices: Vec<_> = devices.filter(|device| !is_part(device)).collect();
        devices.sort_by_cached_key(|device| sort_key(&device.name));
        let streaming = self.live.keys().filter(|id| self.live[self.player(id)].streams > 0);
        Status { devices, attached: self.anonymous + streaming.count() }
    }

    pub fn find(&self, wanted: &str) -> Result<Device, Error> {
        if let Some(device) = self.device(wanted) {
            return Ok(device);
        }

        let mut found = self.status().devices;
        found.retain(|device| is_called(device, wanted));
        if found.len() > 1 {
            return Err(Error::AmbiguousDevice(found.into_iter().map(|it| it.id).collect()));
        }
        found.pop().ok_or_else(|| Error::UnknownDevice(printable(wanted, 100)))
    }
}

pub(super) fn is_called(device: &Device, wanted: &str) -> bool {
    device.id.eq_ignore_ascii_case(wanted)
        || device.name.to_lowercase() == single_spaced(wanted).to_lowercase()
}

/// Collapses whitespace, as a web page does when it shows the name.
fn single_spaced(name: &str) -> String {
    Vec::from_iter(name.split_whitespace()).join(" ")
}

/// Puts `Room 2` before `Room 10`.
fn sort_key(name: &str) -> (String, Option<u64>) {
    let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
    (stem.to_lowercase(), name[stem.len()..].parse().ok())
}
