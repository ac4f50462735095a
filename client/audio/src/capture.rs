//! Capture devices: a sound card's input, or a sound server's source, such as the monitor of an
//! output.

use std::sync::Arc;
use std::thread::sleep;
use std::time::Duration;

use cpal::traits::{DeviceTrait, HostTrait, StreamTrait};
use cpal::{ErrorKind, FromSample, I24, SampleFormat, SizedSample, StreamConfig};

use super::alsa;
use super::cpal_device::{OutputInfo, choose, is_silent, open_host, preferred_rates};

/// 100 ms. A device holds little more than one buffer, so a long one outlasts a busy machine.
const BUFFER_FRAMES: u32 = 4800;
/// cpal repeats a failed ALSA call at once.
const ERROR_PAUSE: Duration = Duration::from_millis(2);

/// Why nothing is captured.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// No input has this id or name.
    #[error("there is no input '{0}'; `jam live --inputs` lists them")]
    Unknown(String),
    /// The input offers no supported sample format.
    #[error(
        "the input has no sample format that Jam reads; pipe it from ffmpeg to `jam live -` instead"
    )]
    NoFormat,
    /// The input is busy or gone.
    #[error(
        "the input can't be used ({0}); check that it is plugged in, and that no other program has it"
    )]
    Device(#[from] cpal::Error),
}

/// A running capture. Stops when dropped.
pub struct Capture {
    _stream: cpal::Stream,
}

/// The inputs of the system and of its sound server.
pub fn list_inputs() -> Vec<OutputInfo> {
    alsa::capture_messages(|| inputs().into_iter().map(|(info, _)| info).collect())
}

impl Capture {
    /// Starts the input that `wanted` names by its id, by a part of its name, or as `default`.
    /// `on_sound` gets the sample rate and the first two channels, interleaved. `on_lost` is called
    /// if the device is gone.
    ///
    /// # Errors
    /// If there is no such input, or it can't be opened.
    pub fn start(
        wanted: &str,
        on_sound: impl FnMut(u32, &[f32]) + Send + 'static,
        on_lost: impl FnMut(CaptureError) + Send + 'static,
    ) -> Result<Self, CaptureError> {
        alsa::capture_messages(|| -> Result<Self, CaptureError> {
            let (infos, devices): (Vec<_>, Vec<_>) = inputs().into_iter().unzip();
            let index = find(&infos, wanted).ok_or_else(|| CaptureError::Unknown(wanted.into()))?;
            let device = &devices[index];

            let offered = device.supported_input_configs()?;
            let rates = preferred_rates(|| device.default_input_config().ok());
            let (config, format) = choose(offered, &rates, wanted, BUFFER_FRAMES)
                .map_err(|_| CaptureError::NoFormat)?;

            let stream = match format {
                SampleFormat::F32 => build::<f32>(device, config, on_sound, on_lost),
                SampleFormat::I32 => build::<i32>(device, config, on_sound, on_lost),
                SampleFormat::I24 => build::<I24>(device, config, on_sound, on_lost),
                _ => build::<i16>(device, config, on_sound, on_lost),
            }?;

            stream.play()?;
            Ok(Self { _stream: stream })
        })
    }
}

/// Lists all inputs. Those of the sound server come first, because it holds the cards that it
/// serves. Most systems lack one of the two hosts, so a host that fails is skipped.
fn inputs() -> Vec<(OutputInfo, cpal::Device)> {
    let hosts: Vec<Arc<cpal::Host>> =
        [Some("pulseaudio"), None].iter().filter_map(|name| open_host(*name, None).ok()).collect();
    let default = hosts.iter().find_map(|host| host.default_input_device()?.id().ok());

    let describe = |device: cpal::Device| {
        let id = device.id().ok().filter(|id| !is_silent(id))?;
        let about = device.description();
        let name = about.map_or_else(|_| id.id().to_owned(), |about| about.name().to_owned());
        let info = OutputInfo { default: default.as_ref() == Some(&id), id: id.to_string(), name };
        Some((info, device))
    };

    let devices = hosts.iter().filter_map(|host| host.input_devices().ok()).flatten();
    devices.filter_map(describe).collect()
}

/// The index of the default input, or of the input with this id, or else of the first whose name
/// contains `wanted`.
fn find(inputs: &[OutputInfo], wanted: &str) -> Option<usize> {
    if wanted == "default" {
        return inputs.iter().position(|input| input.default);
    }

    let has_id = |input: &OutputInfo| {
        input.id == wanted || input.id.split_once(':').is_some_and(|(_, id)| id == wanted)
    };
    let lower = wanted.to_lowercase();
    let has_name = |input: &OutputInfo| input.name.to_lowercase().contains(&lower);
    inputs.iter().position(has_id).or_else(|| inputs.iter().position(has_name))
}

/// Builds an input stream for samples of type `T`, which it converts to stereo floats.
fn build<T: SizedSample>(
    device: &cpal::Device,
    config: StreamConfig,
    mut on_sound: impl FnMut(u32, &[f32]) + Send + 'static,
    mut on_lost: impl FnMut(CaptureError) + Send + 'static,
) -> Result<cpal::Stream, cpal::Error>
where
    f32: FromSample<T>,
{
    let rate = config.sample_rate;
    let channels = usize::from(config.channels.max(1));
    let mut stereo: Vec<f32> = Vec::new();

    device.build_input_stream::<T, _, _>(
        config,
        move |samples, _| {
            stereo.clear();
            for frame in samples.chunks_exact(channels) {
                let right = frame.get(1).unwrap_or(&frame[0]);
                stereo.extend([f32::from_sample_(frame[0]), f32::from_sample_(*right)]);
            }
            on_sound(rate, &stereo);
        },
        move |error| {
            let kind = error.kind();
            if matches!(kind, ErrorKind::DeviceNotAvailable | ErrorKind::StreamInvalidated) {
                on_lost(error.into());
            }
            sleep(ERROR_PAUSE);
        },
        None,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_is_found_by_its_id_before_its_name() {
        let inputs = [
            ("pulseaudio:card.monitor", "Monitor of jam.monitor", false),
            ("pulseaudio:jam.monitor", "Monitor of Null Output", true),
            ("alsa:hw:CARD=CODEC,DEV=0", "USB Audio CODEC", false),
        ];
        let inputs = inputs.map(|(id, name, default)| OutputInfo {
            id: id.to_owned(),
            name: name.to_owned(),
            default,
        });

        for (wanted, found) in [
            ("jam.monitor", Some(1)),
            ("pulseaudio:card.monitor", Some(0)),
            ("hw:CARD=CODEC,DEV=0", Some(2)),
            ("usb audio", Some(2)),
            ("default", Some(1)),
            ("turntable", None),
        ] {
            assert_eq!(find(&inputs, wanted), found, "{wanted}");
        }
    }
}
