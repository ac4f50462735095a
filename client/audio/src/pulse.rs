//! PulseAudio and PipeWire as cpal and ALSA present them.
//!
//! Their outputs are found and listed through these libraries. Playback goes through `server.rs`
//! wherever that can reach the server, under the same ids.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use cpal::traits::{DeviceTrait, HostTrait};

use super::alsa;

/// A chain of ALSA definitions that is longer than this is a loop.
const CHAIN_MAX: usize = 8;

/// The client library keeps the thread and socket of a dropped connection, and servers limit
/// connections.
static CONNECTION: Mutex<Option<Arc<cpal::Host>>> = Mutex::new(None);

/// Compares by name, because cpal's enum has only the hosts of the target system.
pub(super) fn is_host(id: cpal::HostId) -> bool {
    id.name().eq_ignore_ascii_case("pulseaudio")
}

/// The process's connection to the server, renewed if it is broken.
pub(super) fn host(id: cpal::HostId) -> Result<Arc<cpal::Host>, cpal::Error> {
    let mut connection = CONNECTION.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(host) = connection.as_ref().filter(|host| host.devices().is_ok()) {
        return Ok(host.clone());
    }

    let host = cpal::host_from_id(id).map_err(|error| {
        // Unlike libpulse, the client library neither creates a cookie nor looks in
        // XDG_CONFIG_HOME.
        let advice = "check that `pactl info` works, and set PULSE_COOKIE if the cookie is not ~/.config/pulse/cookie";
        cpal::Error::with_message(error.kind(), format!("{error}; {advice}"))
    })?;

    host.devices().map(drop)?;
    Ok(connection.insert(Arc::new(host)).clone())
}

/// An output, and how it was asked for.
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(super) struct Wanted<'a> {
    pub device: &'a cpal::Device,
    /// The display name.
    pub name: &'a str,
    /// Whether the user named the output. Otherwise it is the default output.
    pub is_named: bool,
    pub is_host_named: bool,
}

/// The settings of ALSA's `pulse` plugin, or of its `pipewire` plugin if that names a sink.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plugin {
    pub server: Option<String>,
    pub sink: Option<String>,
}

impl Plugin {
    /// The plugin that an output leads to, if nothing on the way changes the sound.
    pub fn of(output: &cpal::Device) -> Option<Self> {
        let id = output.id().ok().filter(|id| id.host().name().eq_ignore_ascii_case("alsa"))?;
        Self::find(&alsa::definitions(), id.id())
    }

    /// Follows ALSA's `definitions` from `pcm` to the sound server's sink behind it. Returns `None`
    /// if the chain ends elsewhere, or remixes the channels on its way.
    fn find(definitions: &BTreeMap<String, String>, pcm: &str) -> Option<Self> {
        let mut path = pcm.to_owned();
        for _ in 0..CHAIN_MAX {
            let setting = |key: &str| definitions.get(&format!("{path}.{key}"));
            // Debian's definition has `$DEVICE`, an argument that is empty by default.
            let given = |key: &str| {
                setting(key).filter(|value| !value.is_empty() && !value.starts_with('$')).cloned()
            };
            let table = format!("{path}.ttable");
            let remixes = setting("slave.channels").is_some()
                || definitions.keys().any(|key| key.starts_with(&table));

            let next = match setting("type").map(String::as_str) {
                Some("pulse") => {
                    return Some(Self { server: given("server"), sink: given("device") });
                }
                // A number is not a sink's name: -1 means the default, and others are ids of
                // PipeWire's own protocol.
                Some("pipewire") if given("server").is_none() && setting("channels").is_none() => {
                    let sink =
                        given("playback_node").filter(|node| node.parse::<i64>().is_err())?;
                    return Some(Self { server: None, sink: Some(sink) });
                }
                Some("plug") if !remixes => format!("{path}.slave.pcm"),
                Some("asym") => format!("{path}.playback.pcm"),
                Some(_) => return None,
                // It is another name for an output.
                None => definitions.get(&path)?.clone(),
            };
            path = next;
        }
        None
    }
}

/// Removes outliers from the playback times of a mixer that is asked for its latency, as WASAPI is.
/// A time is late after a slow answer. Late times are common and early ones rare, so the lower
/// octile of recent times counts.
#[derive(Default)]
pub(super) struct OutlierFilter {
    /// When the stream's first frame sounded, according to each recent callback.
    origins_ns: [i64; WINDOW],
    callbacks: usize,
    played_ns: i64,
}

/// The window is 1.4 s long. That outlasts a burst of load, and a real shift is still followed
/// soon.
const WINDOW: usize = 32;
/// The times of these first callbacks are far too early, and stay out of the window.
const FILLING_CALLBACKS: usize = 3;

impl OutlierFilter {
    /// The filtered time of a callback whose frames last `length_ns`.
    pub fn filter(&mut self, at_ns: i64, length_ns: i64) -> i64 {
        let played_ns = self.played_ns;
        self.origins_ns.rotate_right(1);
        self.origins_ns[0] = at_ns - played_ns;
        self.played_ns += length_ns;
        self.callbacks = self.callbacks.saturating_add(1);

        let count = self.callbacks.saturating_sub(FILLING_CALLBACKS).clamp(1, WINDOW);
        let mut recent = self.origins_ns;
        // With three or more samples, skip at least the lowest, so that one early time never
        // decides.
        let rank_min = if count >= 3 { 1 } else { 0 };
        let rank = (count / 8).max(rank_min);
        let (_, origin_ns, _) = recent[..count].select_nth_unstable(rank);
        *origin_ns + played_ns
    }
}

/// Limits how fast the plugin's playback times may shift. After one slow answer from the server,
/// libpulse moves its estimate by a few milliseconds within a second or two. Followed at that
/// speed, it would restart the device clock, which is a silence.
#[derive(Default)]
pub(super) struct SlewLimiter {
    /// When the next callback's first frame sounds, if nothing shifts.
    expected_ns: i64,
    callbacks: usize,
}

/// This is above a card's drift, and slow enough for the device clock to follow.
const SLEW_PPM_MAX: i64 = 300;
/// A larger shift is audible between two listeners, and is followed at once.
const SLEWED_NS_MAX: i64 = 10_000_000;

impl SlewLimiter {
    /// The limited time of a callback whose frames last `length_ns`.
    pub fn filter(&mut self, mut at_ns: i64, length_ns: i64) -> i64 {
        let shift_ns = at_ns - self.expected_ns;
        let max_ns = length_ns * SLEW_PPM_MAX / 1_000_000;
        if self.callbacks > 2 * FILLING_CALLBACKS && shift_ns.abs() <= SLEWED_NS_MAX {
            at_ns = self.expected_ns + shift_ns.clamp(-max_ns, max_ns);
        }

        self.expected_ns = at_ns + length_ns;
        self.callbacks = self.callbacks.saturating_add(1);
        at_ns
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::sync::DeviceClock;

    use super::*;

    #[test]
    fn the_plugin_is_found_behind_names_and_wrappers_that_leave_the_sound_alone() {
        let definitions = [
            ("pulse.type", "pulse"),
            ("pulse.device", "$DEVICE"),
            ("den.type", "pulse"),
            ("den.device", "headphones"),
            ("default", "pulse"),
            ("wrapped.type", "plug"),
            ("wrapped.slave.pcm", "den"),
            ("duplex.type", "asym"),
            ("duplex.playback.pcm.type", "pulse"),
            ("mono.type", "plug"),
            ("mono.slave.pcm", "den"),
            ("mono.ttable.1.0", "1"),
            ("native.type", "pipewire"),
            ("native.playback_node", "-1"),
            ("fixed.type", "pipewire"),
            ("fixed.playback_node", "headphones"),
            ("card.type", "hw"),
            ("loop", "loop"),
        ];
        let definitions =
            BTreeMap::from(definitions.map(|(key, value)| (key.into(), value.into())));

        let sink_of = |pcm: &str| Plugin::find(&definitions, pcm).map(|plugin| plugin.sink);
        for pcm in ["pulse", "default", "duplex"] {
            assert_eq!(sink_of(pcm), Some(None), "{pcm}");
        }
        for pcm in ["den", "wrapped", "fixed"] {
            assert_eq!(sink_of(pcm), Some(Some("headphones".to_owned())), "{pcm}");
        }
        for pcm in ["mono", "native", "card", "loop", "unknown"] {
            assert_eq!(sink_of(pcm), None, "{pcm}");
        }
    }

    #[test]
    fn a_quick_shift_of_the_plugins_delay_is_followed_without_a_restart() {
        const PERIOD_NS: i64 = 40_000_000;
        for shift_ns in [-8_000_000, -3_000_000, 3_000_000, 8_000_000] {
            let mut limiter = SlewLimiter::default();
            let mut clock = DeviceClock::new(48_000, 4);
            let mut error_ns = 0;
            for period in 0..3000 {
                let at_ns = period * PERIOD_NS + shift_ns * (period - 50).clamp(0, 25) / 25;
                let frame = period as u64 * 1920;
                assert!(
                    clock.observe(frame, limiter.filter(at_ns, PERIOD_NS)),
                    "{shift_ns}: {period}"
                );
                error_ns = clock.raw_at(frame) - at_ns;
            }
            assert!(error_ns.abs() < 1_000_000, "{shift_ns}: {error_ns}");
        }
    }

    #[test]
    fn outliers_are_removed_and_a_lasting_shift_is_followed() {
        let errors =
            [&[-9, -9, -9, 0, 0, 31, -40][..], &[0; 9], &[3; 16], &[0; 9], &[7; 32]].concat();
        let mut outliers = OutlierFilter::default();
        let left = (0..).zip(errors).map(|(n, error)| outliers.filter(n * 40 + error, 40) - n * 40);
        let left = Vec::from_iter(left);
        assert_eq!(left[3..41], [0; 38]);
        assert_eq!(left.last(), Some(&7));
    }
}
