//! PulseAudio and PipeWire, through the PulseAudio protocol.
//!
//! ALSA's `pulse` plugin reaches the same servers, but on PipeWire the delay that it reports swings by tens of milliseconds.
//! So there an ALSA output that is only this plugin is played directly, under its ALSA id. PulseAudio itself keeps the plugin,
//! which is steadier there, while cpal's buffer settings drive its sink down to 0.5 ms of latency.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::{env, fs};

use cpal::traits::{DeviceTrait, HostTrait};

use super::{AudioError, alsa};

/// The client library keeps the thread and socket of a dropped connection, and servers limit connections.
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
        // Unlike libpulse, the client library neither creates a cookie nor looks in XDG_CONFIG_HOME.
        let advice = "check that `pactl info` works, and set PULSE_COOKIE if the cookie is not ~/.config/pulse/cookie";
        cpal::Error::with_message(error.kind(), format!("{error}; {advice}"))
    })?;
    host.devices().map(drop)?;
    Ok(connection.insert(Arc::new(host)).clone())
}

/// Whether an output is ALSA's `pulse` plugin.
pub(super) fn is_plugin(output: &cpal::Device) -> bool {
    plugin_settings(output).is_some()
}

fn plugin_settings(output: &cpal::Device) -> Option<BTreeMap<String, String>> {
    let id = output.id().ok().filter(|id| id.host().name().eq_ignore_ascii_case("alsa"))?;
    let settings = alsa::settings_of(id.id());
    (settings.get("type")? == "pulse").then_some(settings)
}

/// The process name of the local server, found through the pid file beside its socket. cpal does not report it.
fn server_name() -> Option<String> {
    let socket = match env::var("PULSE_SERVER") {
        Ok(server) => PathBuf::from(server.strip_prefix("unix:")?),
        Err(_) => PathBuf::from(env::var_os("XDG_RUNTIME_DIR")?).join("pulse/native"),
    };
    let pid: u32 = fs::read_to_string(socket.with_file_name("pid")).ok()?.trim().parse().ok()?;
    fs::read_to_string(format!("/proc/{pid}/comm")).ok()
}

/// The sink that an ALSA output plays to, if that is the `pulse` plugin and a local PipeWire answers.
pub(super) fn sink_behind(output: &cpal::Device) -> Result<Option<cpal::Device>, AudioError> {
    let Some(mut settings) = plugin_settings(output) else { return Ok(None) };
    let is_pipewire = server_name().is_some_and(|name| name.starts_with("pipewire"));
    if !is_pipewire || settings.contains_key("server") {
        return Ok(None);
    }
    // Debian's definition has `$DEVICE`, an argument that is empty by default.
    let named = settings.remove("device").filter(|name| !name.starts_with('$'));
    let id = cpal::ALL_HOSTS.iter().copied().find(|id| is_host(*id));
    let Some(Ok(host)) = id.map(host) else { return Ok(None) };
    match named.or_else(|| env::var("PULSE_SINK").ok()) {
        // Anything that is not a sink's name, such as an index, is left to the plugin.
        Some(name) => {
            let mut sinks = host.output_devices().map_err(AudioError::Devices)?;
            Ok(sinks.find(|sink| sink.id().is_ok_and(|id| id.id() == name)))
        }
        None => host.default_output_device().map(Some).ok_or(AudioError::NoDevice),
    }
}

/// Removes outliers from playback times. cpal asks the server for its latency between callbacks, so a time is late after a
/// slow answer, and a period early if there was no answer yet. Late times are common and early ones rare, so the
/// lower octile of recent times counts.
#[derive(Default)]
pub(super) struct OutlierFilter {
    /// When the stream's first frame sounded, according to each recent callback.
    origins_ns: [i64; WINDOW],
    callbacks: usize,
    played_ns: i64,
}

/// The window is 1.4 s long. That outlasts a burst of load, and a real shift is still followed soon.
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
        // With three or more samples, skip at least the lowest, so that one early time never decides.
        let rank = (count / 8).max(usize::from(count >= 3));
        *recent[..count].select_nth_unstable(rank).1 + played_ns
    }
}

/// Limits how fast the plugin's playback times may shift. After one slow answer from the server, libpulse moves its estimate by
/// a few milliseconds within a second or two. Followed at that speed, it would restart the device clock, which is a silence.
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
