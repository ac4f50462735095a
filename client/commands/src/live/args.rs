//! The arguments of `jam live`.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jam_cli::time_span;
use jam_listener::error::Failure;
use jam_proto::live::{DELAY_MS_MAX, DELAY_MS_MIN};
use jam_sender::Format;

/// Play a pipe, a capture device or a radio station in a room
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam live https://example.org/radio.mp3\n  ffmpeg -i film.mkv -ac 2 -f wav - | jam live -\n  jam live /tmp/mpd.fifo --format 44100:16:2\n  jam live --input jam.monitor\n  jam live --stop\n\nThe room's queue waits, and goes on when the live sound ends or is skipped."
)]
pub struct LiveArgs {
    /// `-` for standard input, a FIFO, a WAV file, or a station's URL. A room may come first
    #[arg(value_name = "SOURCE", num_args = 1..=2, value_hint = ValueHint::FilePath)]
    words: Vec<String>,
    /// Send this capture device: its id, a part of its name, or `default`
    #[arg(long, value_name = "DEVICE")]
    input: Option<String>,
    /// List the capture devices
    #[arg(long, conflicts_with_all = ["words", "stop"])]
    pub(crate) inputs: bool,
    /// The format of raw little-endian samples, such as 44100:16:2. BITS is 16, 24, 24in32, 32 or
    /// f32. WAV needs none
    #[arg(long, value_name = "RATE:BITS:CHANNELS")]
    format: Option<String>,
    /// What the room calls it
    #[arg(long, value_name = "TEXT")]
    pub(crate) name: Option<String>,
    /// How far the room is behind the source, from 1s to 20s [default: 2.5s, 5s while pages listen,
    /// 8s for a station]
    #[arg(long = "delay", value_name = "TIME", value_parser = delay_ms)]
    pub(crate) delay_ms: Option<u32>,
    /// End the room's live sound, and go on with its queue
    #[arg(long, conflicts_with = "input")]
    stop: bool,
}

/// The action that `jam live` performs in a room.
#[derive(Debug, PartialEq)]
pub(crate) enum LiveAction {
    Stop,
    Station(String),
    Send(LiveSource),
}

/// A source of sound on this machine. The format is given only for raw samples.
#[derive(Debug, PartialEq)]
pub(crate) enum LiveSource {
    Stdin(Option<Format>),
    Path(PathBuf, Option<Format>),
    Capture(String),
}

impl LiveArgs {
    /// Returns the room, if the command line names one, and the action.
    pub(crate) fn action(&self) -> Result<(Option<&str>, LiveAction), Failure> {
        let mut words = self.words.as_slice();
        let action = if self.stop {
            LiveAction::Stop
        } else if let Some(device) = &self.input {
            LiveAction::Send(LiveSource::Capture(device.clone()))
        } else {
            let missing = "say what to play: `-`, a FIFO, a station's URL, or --input DEVICE";
            let (source, rest) = words.split_last().ok_or_else(|| usage(missing))?;
            words = rest;
            self.play_action(source)?
        };

        match words {
            [] => Ok((None, action)),
            [room] => Ok((Some(room.as_str()), action)),
            _ => Err(usage("give one room and one source at most")),
        }
    }

    /// The action for a source word, which is `-`, a path or a URL.
    fn play_action(&self, source: &str) -> Result<LiveAction, Failure> {
        let scheme = source.split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
        match scheme.as_deref() {
            None if source == "-" => Ok(LiveAction::Send(LiveSource::Stdin(self.format()?))),
            None => Ok(LiveAction::Send(LiveSource::Path(source.into(), self.format()?))),
            Some("http" | "https") if self.format()?.is_some() => {
                Err(usage("--format is for raw samples; leave it out for a station"))
            }
            Some("http" | "https") => Ok(LiveAction::Station(source.to_owned())),
            Some(_) => Err(usage(
                "nodes fetch only http:// and https://; use `ffmpeg -i URL -ac 2 -f wav - | jam live -`",
            )),
        }
    }

    /// Parses `--format`. A template is ignored: it comes from `JAM_FORMAT` or the configuration
    /// file, and is meant for `jam status`.
    fn format(&self) -> Result<Option<Format>, Failure> {
        let text = self.format.as_deref().filter(|text| !text.contains('{'));
        let format = text.map(str::parse::<Format>).transpose();
        format.map_err(|why| Failure::Usage(format!("--format is wrong: {why}")))
    }
}

fn usage(message: &str) -> Failure {
    Failure::Usage(message.to_owned())
}

fn delay_ms(text: &str) -> Result<u32, String> {
    let delay_ms = u32::try_from(time_span(text)?.as_millis()).ok();
    let delay_ms = delay_ms.filter(|ms| (DELAY_MS_MIN..=DELAY_MS_MAX).contains(ms));
    delay_ms.ok_or_else(|| "must be from 1s to 20s".to_owned())
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn read(words: &str) -> Option<(Option<String>, LiveAction)> {
        let command = LiveArgs::augment_args(Command::new("live").no_binary_name(true));
        let matches = command.try_get_matches_from(words.split_whitespace()).ok()?;
        let args = LiveArgs::from_arg_matches(&matches).ok()?;
        args.action().ok().map(|(room, action)| (room.map(str::to_owned), action))
    }

    #[test]
    fn the_last_word_is_the_source_unless_a_flag_names_it() {
        let kitchen = || Some("Kitchen".to_owned());
        assert_eq!(
            read("- --delay 4s --format {title}"),
            Some((None, LiveAction::Send(LiveSource::Stdin(None))))
        );

        let fifo = LiveSource::Path("fifo".into(), "44100:16:2".parse().ok());
        assert_eq!(
            read("Kitchen fifo --format 44100:16:2"),
            Some((kitchen(), LiveAction::Send(fifo)))
        );

        let station = LiveAction::Station("HTTP://radio.example/a".to_owned());
        assert_eq!(read("HTTP://radio.example/a"), Some((None, station)));

        let capture = LiveAction::Send(LiveSource::Capture("usb".to_owned()));
        assert_eq!(read("Kitchen --input usb"), Some((kitchen(), capture)));
        assert_eq!(read("--stop Kitchen"), Some((kitchen(), LiveAction::Stop)));
    }

    #[test]
    fn contradictions_are_refused() {
        for words in [
            "",
            "Kitchen - --input usb",
            "- --delay 0.5",
            "- --format 44100",
            "rtsp://radio.example",
            "http://radio.example --format 44100:16:2",
            "--stop --input usb",
        ] {
            assert_eq!(read(words), None, "{words}");
        }
    }
}
