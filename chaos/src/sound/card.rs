//! The sound card that a listener plays on, and what it recorded.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

use crate::sound::alignment::Recording;

/// A sound card in software.
pub enum Card {
    /// The virtual device of `jam`.
    Virtual,
    /// An ALSA plugin of the type `rig`. It writes mono sound to `FILE.s16`, and a line
    /// `start NS RATE FRAME` to `FILE.idx` each time that it starts to play.
    Alsa {
        /// The plugin.
        library: PathBuf,
        /// How fast its clock runs, in parts per million above nominal.
        ppm: i32,
    },
}

/// How the pointer and the timestamp of the test card (`tests/browser/card.c`) move.
#[derive(Clone, Copy, Debug)]
pub struct Steps {
    /// The length of a step.
    pub step_us: u32,
    /// Each timestamp is late by up to this much.
    pub jitter_us: u32,
    /// Whether the delay is interpolated between steps.
    pub delay_runs_on: bool,
}

impl Card {
    /// Configures `join` to play on this card, and to record to files named after `wav`. The
    /// virtual card needs a `jam join`; the ALSA card works with any program.
    pub fn plug_into(&self, join: &mut Command, wav: &Path) -> anyhow::Result<()> {
        match self {
            Self::Virtual => join.arg(format!("--output=virtual:wav={}", wav.display())),
            Self::Alsa { library, ppm } => {
                let library = library.canonicalize()?;
                let file = wav.with_extension("");
                let settings = format!(
                    "</usr/share/alsa/alsa.conf>\npcm_type.rig {{ lib {library:?} }}\npcm.!default {{ type rig file {file:?} ppm {ppm} }}\n"
                );
                fs::write(wav.with_extension("conf"), settings)?;
                join.env("ALSA_CONFIG_PATH", wav.with_extension("conf"))
            }
        };
        Ok(())
    }

    /// As [`Self::plug_into`], for an ALSA plugin that moves in steps.
    pub fn plug_stepped_into(
        &self,
        join: &mut Command,
        wav: &Path,
        steps: Steps,
    ) -> anyhow::Result<()> {
        let Self::Alsa { library, .. } = self else { bail!("only an ALSA card moves in steps") };
        self.plug_into(join, wav)?;

        let Steps { step_us, jitter_us, delay_runs_on } = steps;
        writeln!(
            fs::File::options().append(true).open(wav.with_extension("conf"))?,
            "pcm.default {{ step_us {step_us} jitter_us {jitter_us} delay_runs_on {} }}",
            u8::from(delay_runs_on)
        )?;
        join.env("LD_PRELOAD", library.canonicalize()?);
        Ok(())
    }

    /// Reads what the card has played.
    pub fn recording(&self, wav: &Path) -> anyhow::Result<Recording> {
        if matches!(self, Self::Virtual) {
            return Ok(Recording::open(wav)?);
        }

        let bytes = fs::read(wav.with_extension("s16"))?;
        let frames = bytes.as_chunks().0;
        let starts = starts(wav)?;
        let first = starts.first().context("it played nothing")?;

        let ends = starts.iter().skip(1).map(|next| next.frame).chain([frames.len()]);
        let mut samples = Vec::with_capacity(frames.len());
        for (start, end) in starts.iter().zip(ends) {
            // Fills the time of an underrun with silence.
            samples.resize(((start.at_ns - first.at_ns) as f64 * first.rate / 1e9) as usize, 0.0);
            let played = frames.get(start.frame..end).context("its index is of other sound")?;
            samples.extend(played.iter().map(|frame| f32::from(i16::from_le_bytes(*frame))));
        }

        if starts.len() > 1 {
            eprintln!("the card of {} ran dry {} times", wav.display(), starts.len() - 1);
        }

        let last = samples.len().max(1) as u64;
        let last_ns = first.at_ns + (last as f64 * 1e9 / first.rate) as u64;
        let index = vec![(0, first.at_ns), (last, last_ns)];
        // The rate that the card claims, without its drift.
        let nominal_rate = (first.rate / 100.0).round() as u32 * 100;
        Ok(Recording::from_parts(nominal_rate, samples, index))
    }

    /// The times at which an ALSA plugin resumed after an underrun, in ns of CLOCK_MONOTONIC.
    pub fn underruns(wav: &Path) -> anyhow::Result<Vec<i64>> {
        Ok(starts(wav)?.iter().skip(1).map(|start| start.at_ns as i64).collect())
    }
}

fn starts(wav: &Path) -> anyhow::Result<Vec<Start>> {
    let index = fs::read_to_string(wav.with_extension("idx")).context("it played nothing")?;
    index.lines().filter_map(|line| line.strip_prefix("start ")).map(Start::parse).collect()
}

/// The plugin started to play.
struct Start {
    at_ns: u64,
    rate: f64,
    /// The position in the plugin's sound file.
    frame: usize,
}

impl Start {
    fn parse(words: &str) -> anyhow::Result<Self> {
        let [at_ns, rate, frame] = words.split_whitespace().collect::<Vec<_>>()[..] else {
            bail!("the card's index has the line 'start {words}'");
        };
        Ok(Self { at_ns: at_ns.parse()?, rate: rate.parse()?, frame: frame.parse()? })
    }
}
