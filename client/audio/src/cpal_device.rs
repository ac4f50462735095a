//! Real devices, which cpal finds. It also plays to them, unless they belong to a sound server.

use std::sync::Arc;

use cpal::traits::{DeviceTrait, HostTrait};
use cpal::{BufferSize, FromSample, SampleFormat, StreamConfig};
use cpal::{SupportedBufferSize, SupportedStreamConfigRange};
use jam_world::Clock;

use super::cpal_stream::CpalStream;
use super::pulse::{Plugin, Wanted};
use super::ring::{CHANNELS, RingWriter};
use super::server::ServerStream;
use super::{AudioError, alsa, priority, pulse};

/// A running stream. Stops when dropped.
pub struct CpalDevice {
    /// The display name.
    pub name: String,
    /// The id that `jam outputs` lists.
    pub id: String,
    /// The sample rate.
    pub rate: u32,
    /// How many stamps are wrong after a start or an underrun.
    pub settle: u32,
    stream: Stream,
}

enum Stream {
    Cpal(CpalStream),
    Server(ServerStream),
}

/// An output that `--output` can name.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct OutputInfo {
    /// The value to pass to `--output`.
    pub id: String,
    /// The display name.
    pub name: String,
    /// Whether it is the default.
    pub default: bool,
}

/// The device holds two such buffers: 43 ms at up to 48 kHz, and the same time at higher rates.
/// Half this size underruns on a loaded machine.
const BUFFER_FRAMES: u32 = 1024;
/// The size for a card whose pointer moves in long steps, and for a sound server, which keeps part
/// of the buffer for its sink.
const LONG_BUFFER_FRAMES: u32 = 2 * BUFFER_FRAMES;
const BUFFER_RATE: u32 = 48_000;
const RATES: [u32; 2] = [48_000, 44_100];
/// The first few stamps of a card after a start or an underrun are wrong by milliseconds.
const CARD_SETTLES: u32 = 4;
/// Whether cpal's streams go to a mixer in another process, as they do with WASAPI.
pub(super) const IS_MIXED: bool = cfg!(windows);

/// Lists the audible outputs of a host. `None` selects the default host.
pub fn list_outputs(host: Option<&str>) -> Result<Vec<OutputInfo>, AudioError> {
    alsa::capture_messages(|| outputs_of(&*open_host(host, None)?))
}

fn outputs_of(host: &cpal::Host) -> Result<Vec<OutputInfo>, AudioError> {
    let default = host.default_output_device().and_then(|device| device.id().ok());
    let devices = host.output_devices().map_err(AudioError::Devices)?;
    let info = |device: cpal::Device| {
        let id = device.id().ok().filter(|id| !is_silent(id))?;
        let name = device
            .description()
            .map_or_else(|_| id.id().to_owned(), |about| about.name().to_owned());
        Some(OutputInfo { default: default.as_ref() == Some(&id), id: id.to_string(), name })
    };
    Ok(devices.filter_map(info).collect())
}

pub(super) fn is_silent(id: &cpal::DeviceId) -> bool {
    is_alsa(id.host()) && alsa::is_silent(id.id())
}

pub(super) fn is_alsa(host: cpal::HostId) -> bool {
    host.name().eq_ignore_ascii_case("alsa")
}

impl CpalDevice {
    /// Opens and starts a device: by id, by a part of its name, or the default one.
    pub fn open(
        machine: Arc<dyn Clock>,
        wanted: Option<&str>,
        host: Option<&str>,
        gain: f32,
    ) -> Result<(Self, RingWriter), AudioError> {
        // The sound passes through threads of a server's client library, which must not wait for
        // the processor either.
        priority::run_raised(|| {
            let open = |host| Self::open_in(machine.clone(), wanted, host, gain);
            alsa::capture_messages(|| match open(host) {
                // ALSA's default leads to a running sound server only where a package has set that
                // up.
                Err(error) if wanted.is_none() && host.is_none() => {
                    open(Some("pulseaudio")).map_err(|_| error)
                }
                opened => opened,
            })
        })
    }

    /// Opens the `wanted` output, or else the default one. A direct stream to the sound server is
    /// preferred to a stream through cpal.
    fn open_in(
        machine: Arc<dyn Clock>,
        wanted: Option<&str>,
        host: Option<&str>,
        gain: f32,
    ) -> Result<(Self, RingWriter), AudioError> {
        let device = find_in(&*open_host(host, wanted)?, wanted)?;
        let name = device
            .description()
            .map_or_else(|_| "sound card".to_owned(), |about| about.name().to_owned());
        let id = device.id().map_or_else(|_| String::new(), |id| id.to_string());

        let output = Wanted {
            device: &device,
            name: &name,
            is_named: wanted.is_some(),
            is_host_named: host.is_some(),
        };
        if let Some((stream, writer)) = ServerStream::start(machine.clone(), &output, gain)? {
            let rate = stream.rate();
            // It stamps nothing until its measurements have settled.
            return Ok((
                Self { name, id, rate, settle: 0, stream: Stream::Server(stream) },
                writer,
            ));
        }
        let (stream, writer) = start_cpal(machine, &device, &name, gain)?;

        let rate = stream.rate();
        Ok((Self { name, id, rate, settle: CARD_SETTLES, stream: Stream::Cpal(stream) }, writer))
    }

    /// Why the stream is gone.
    pub fn lost(&self) -> Option<&'static str> {
        match &self.stream {
            Stream::Cpal(stream) => stream.lost(),
            Stream::Server(stream) => stream.lost(),
        }
    }
}

/// Starts a cpal stream with a short buffer, or with a long one if the output needs it.
fn start_cpal(
    machine: Arc<dyn Clock>,
    device: &cpal::Device,
    name: &str,
    gain: f32,
) -> Result<(CpalStream, RingWriter), AudioError> {
    let failed = |source| AudioError::Open { device: name.to_owned(), source };
    let offered: Vec<_> = device.supported_output_configs().map_err(failed)?.collect();
    let rates = preferred_rates(|| device.default_output_config().ok());
    let start = |buffer_frames| {
        let (config, format) = choose(offered.iter().copied(), &rates, name, buffer_frames)?;
        CpalStream::start(machine.clone(), device, config, format, gain).map_err(failed)
    };

    if IS_MIXED || Plugin::of(device).is_some() {
        return start(LONG_BUFFER_FRAMES);
    }

    let (stream, writer) = start(BUFFER_FRAMES)?;
    if !stream.has_long_steps(&writer) {
        return Ok((stream, writer));
    }

    // A card can't be opened twice.
    drop(stream);
    start(LONG_BUFFER_FRAMES).or_else(|_| start(BUFFER_FRAMES))
}

/// The sample rates to ask for, best first. On macOS, cpal switches the device to the stream's rate
/// for all programs and leaves it there, so the rate that it has comes first.
pub(super) fn preferred_rates(
    current_config: impl FnOnce() -> Option<cpal::SupportedStreamConfig>,
) -> Vec<u32> {
    let current = if cfg!(target_os = "macos") { current_config() } else { None };
    rates_starting_with(current)
}

fn rates_starting_with(current: Option<cpal::SupportedStreamConfig>) -> Vec<u32> {
    current.map(|config| config.sample_rate()).into_iter().chain(RATES).collect()
}

/// The host with this name, or else the one in the id of `output`, or else the system's.
pub fn open_host(name: Option<&str>, output: Option<&str>) -> Result<Arc<cpal::Host>, AudioError> {
    let hosts = cpal::ALL_HOSTS;
    let is_sink = output.is_some_and(|id| id.starts_with("pulseaudio:"));
    let name = name.unwrap_or(if is_sink { "pulseaudio" } else { jam_world::system::AUDIO_HOST });

    match hosts.iter().find(|host| host.name().eq_ignore_ascii_case(name)) {
        Some(host) if pulse::is_host(*host) => pulse::host(*host).map_err(AudioError::Devices),
        Some(host) => cpal::host_from_id(*host).map(Arc::new).map_err(AudioError::Devices),
        None => Err(AudioError::NoHost {
            name: name.to_owned(),
            there: hosts
                .iter()
                .map(|host| host.name().to_ascii_lowercase())
                .collect::<Vec<_>>()
                .join(", "),
        }),
    }
}

/// The output that `wanted` names by its id or by a part of its name; `None`: the default one.
pub fn find(host: &cpal::Host, wanted: Option<&str>) -> Result<cpal::Device, AudioError> {
    alsa::capture_messages(|| find_in(host, wanted))
}

/// Finds the output whose id is `wanted`, or else the first whose name contains it. Without
/// `wanted`, it returns the default output.
fn find_in(host: &cpal::Host, wanted: Option<&str>) -> Result<cpal::Device, AudioError> {
    let Some(wanted) = wanted else {
        let device = host.default_output_device().ok_or(AudioError::NoDevice)?;
        // ALSA has a default also where there is no card.
        let silent = device.id().is_ok_and(|id| is_silent(&id));
        if silent && outputs_of(host).is_ok_and(|outputs| outputs.is_empty()) {
            return Err(AudioError::NoDevice);
        }
        return Ok(device);
    };

    let devices: Vec<_> = host.output_devices().map_err(AudioError::Devices)?.collect();
    let has_id = |device: &&cpal::Device| {
        device.id().is_ok_and(|id| id.to_string() == wanted || id.id() == wanted)
    };
    let lower = wanted.to_lowercase();
    let has_name = |device: &&cpal::Device| {
        device.description().is_ok_and(|about| about.name().to_lowercase().contains(&lower))
    };

    let found = devices.iter().find(has_id).or_else(|| devices.iter().find(has_name));
    // ALSA's null device takes sound as fast as it is given, which keeps a processor busy.
    let found = found.filter(|device| !device.id().is_ok_and(|id| is_silent(&id)));
    found.cloned().ok_or_else(|| AudioError::UnknownDevice(wanted.to_owned()))
}

/// The supported sample formats, best first.
const FORMATS: [SampleFormat; 4] =
    [SampleFormat::F32, SampleFormat::I32, SampleFormat::I24, SampleFormat::I16];
/// The highest sample that fits into `I24`. Above it the conversion from floats wraps around,
/// whereas the other formats saturate.
pub(super) const I24_MAX: f32 = 1.0 - 1.0 / (1 << 23) as f32;

/// Chooses the best configuration that the device offers. It prefers `rates` in their order, then
/// stereo, then floats.
pub(super) fn choose(
    offered: impl Iterator<Item = SupportedStreamConfigRange>,
    rates: &[u32],
    name: &str,
    buffer_frames: u32,
) -> Result<(StreamConfig, SampleFormat), AudioError> {
    let rated = |range: SupportedStreamConfigRange| {
        let least = range.min_sample_rate();
        let most = range.max_sample_rate();
        let usual = rates.iter().position(|rate| (least..=most).contains(rate));
        let rate = usual.map_or_else(|| RATES[0].clamp(least, most), |index| rates[index]);
        let format = FORMATS.iter().position(|format| *format == range.sample_format())?;
        let channels = range.channels();
        let channel_penalty =
            if channels == CHANNELS as u16 { 0 } else { 1 + channels.abs_diff(CHANNELS as u16) };
        Some(((usual.unwrap_or(rates.len()), channel_penalty, format), rate, range))
    };

    // A configuration's rank is its rate's preference, its distance from stereo and its format's
    // preference. Lower is better.
    let best = offered.filter_map(rated).min_by_key(|(rank, ..)| *rank);
    let (_, sample_rate, range) = best.ok_or_else(|| AudioError::NoFormat(name.to_owned()))?;

    let wanted = buffer_frames * sample_rate.div_ceil(BUFFER_RATE);
    let frames = match range.buffer_size() {
        // WASAPI reports its period as the only size, but accepts more. The size is that of both
        // buffers together.
        SupportedBufferSize::Range { min, .. } if cfg!(windows) => (2 * wanted).max(*min),
        SupportedBufferSize::Range { min, max } => wanted.clamp(*min, (*max).max(*min)),
        SupportedBufferSize::Unknown => wanted,
    };

    let config = StreamConfig {
        channels: range.channels(),
        sample_rate,
        buffer_size: BufferSize::Fixed(frames),
    };
    Ok((config, range.sample_format()))
}

/// Maps stereo to the device's channels. Mono gets the mean, and channels beyond the second get
/// silence. Samples are clamped to ±`top`.
pub(super) fn spread<T: FromSample<f32> + Copy>(
    stereo: &[f32],
    out: &mut [T],
    channels: usize,
    top: f32,
) {
    let held = |sample: f32| sample.clamp(-top, top);
    for (from, to) in stereo.as_chunks::<CHANNELS>().0.iter().zip(out.chunks_exact_mut(channels)) {
        if let [mono] = to {
            *mono = T::from_sample_(held(0.5 * (from[0] + from[1])));
            continue;
        }

        for (n, sample) in to.iter_mut().enumerate() {
            *sample = T::from_sample_(held(from.get(n).copied().unwrap_or(0.0)));
        }
    }
}

#[cfg(test)]
mod tests {
    use cpal::I24;

    use super::*;

    #[test]
    fn an_input_or_output_keeps_its_rate_where_a_stream_would_switch_it() {
        let buffer = cpal::SupportedBufferSize::Unknown;
        let current =
            || Some(cpal::SupportedStreamConfig::new(2, 96_000, buffer, SampleFormat::F32));
        assert_eq!(rates_starting_with(current()), [96_000, 48_000, 44_100]);

        let first = if cfg!(target_os = "macos") { 96_000 } else { 48_000 };
        assert_eq!(preferred_rates(current)[0], first);
    }

    #[test]
    fn stereo_fits_on_any_channels() {
        let stereo = [0.5, -0.5, 1.0, 0.0];
        let top = f32::INFINITY;
        let mut mono = [9.0f32; 2];
        spread(&stereo, &mut mono, 1, top);
        assert_eq!(mono, [0.0, 0.5]);
        for channels in [4, 6, 8] {
            let mut many = vec![9.0f32; 2 * channels];
            spread(&stereo, &mut many, channels, top);
            let (first, second) = many.split_at(channels);
            assert_eq!((&first[..2], &second[..2]), (&[0.5, -0.5][..], &[1.0, 0.0][..]));
            assert!(first[2..].iter().chain(&second[2..]).all(|sample| *sample == 0.0));
        }
    }

    #[test]
    fn every_format_saturates_at_full_scale() {
        let stereo = [1.0, -1.0, 1.5, -1.5];
        let mut short = [9i16; 4];
        spread(&stereo, &mut short, 2, f32::INFINITY);
        assert_eq!(short, [i16::MAX, i16::MIN, i16::MAX, i16::MIN]);
        let mut long = [9i32; 4];
        spread(&stereo, &mut long, 2, f32::INFINITY);
        assert_eq!(long, [i32::MAX, i32::MIN, i32::MAX, i32::MIN]);
        let mut packed = [I24::new(9).expect("it is small"); 4];
        spread(&stereo, &mut packed, 2, I24_MAX);
        let most = (1 << 23) - 1;
        assert_eq!(packed.map(I24::inner), [most, -most, most, -most]);
    }

    #[test]
    fn a_buffer_has_about_the_same_duration_at_any_rate() {
        for (rate, frames) in [(44_100, 1024), (96_000, 2048), (192_000, 4096)] {
            let sizes = SupportedBufferSize::Range { min: 64, max: 1 << 16 };
            let offered = SupportedStreamConfigRange::new(2, rate, rate, sizes, SampleFormat::I24);
            let (config, format) =
                choose([offered].into_iter(), &RATES, "card", BUFFER_FRAMES).expect("it fits");
            assert_eq!((config.sample_rate, format), (rate, SampleFormat::I24));
            assert_eq!(config.buffer_size, BufferSize::Fixed(frames));
        }
    }

    #[test]
    fn a_device_keeps_the_rate_that_comes_first() {
        // Core Audio lists each rate by itself.
        let offered = [44_100, 48_000, 96_000].map(|rate| {
            let sizes = SupportedBufferSize::Range { min: 15, max: 4096 };
            SupportedStreamConfigRange::new(2, rate, rate, sizes, SampleFormat::F32)
        });
        for current in [44_100, 96_000] {
            let rates = [current, RATES[0], RATES[1]];
            let (config, _) =
                choose(offered.into_iter(), &rates, "DAC", BUFFER_FRAMES).expect("it fits");
            assert_eq!(config.sample_rate, current);
        }
    }

    #[test]
    fn the_usual_rate_in_floats_is_chosen() {
        let range = |channels, least, most, format| {
            let sizes = SupportedBufferSize::Range { min: 64, max: 512 };
            SupportedStreamConfigRange::new(channels, least, most, sizes, format)
        };
        let offered = [
            range(8, 8_000, 192_000, SampleFormat::F32),
            range(2, 44_100, 48_000, SampleFormat::I16),
            range(2, 44_100, 48_000, SampleFormat::F32),
            range(2, 44_100, 44_100, SampleFormat::F32),
            range(2, 8_000, 192_000, SampleFormat::U8),
        ];
        let (config, format) =
            choose(offered.into_iter(), &RATES, "card", BUFFER_FRAMES).expect("something fits");
        assert_eq!((config.channels, config.sample_rate, format), (2, 48_000, SampleFormat::F32));
        assert_eq!(config.buffer_size, BufferSize::Fixed(512));
        assert!(choose(std::iter::empty(), &RATES, "card", BUFFER_FRAMES).is_err());
    }
}
