//! The sound card that a listener plays on, and what it recorded.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

use crate::alignment::Recording;

/// A sound card in software.
pub enum Card {
    /// The virtual device of `jam`.
    Virtual,
    /// An ALSA plugin of the type `rig`, by its library. It writes mono sound to `FILE.s16`, and a line `start NS RATE FRAME` to `FILE.idx`
    /// each time that it starts to play.
    Alsa(PathBuf),
}

impl Card {
    /// Has a `jam join` play on it, and record to files that are named after `wav`.
    pub fn plug_into(&self, join: &mut Command, wav: &Path) -> anyhow::Result<()> {
        match self {
            Self::Virtual => join.arg(format!("--output=virtual:wav={}", wav.display())),
            Self::Alsa(library) => {
                let (library, file) = (library.canonicalize()?, wav.with_extension(""));
                let settings = format!(
                    "</usr/share/alsa/alsa.conf>\npcm_type.rig {{ lib {library:?} }}\npcm.!default {{ type rig file {file:?} }}\n"
                );
                fs::write(wav.with_extension("conf"), settings)?;
                join.env("ALSA_CONFIG_PATH", wav.with_extension("conf"))
            }
        };
        Ok(())
    }

    /// What it has played.
    pub fn recording(&self, wav: &Path) -> anyhow::Result<Recording> {
        if matches!(self, Self::Virtual) {
            return Ok(Recording::open(wav)?);
        }
        let index = fs::read_to_string(wav.with_extension("idx")).context("it played nothing")?;
        let starts = index.lines().filter_map(|line| line.strip_prefix("start "));
        let [start_ns, rate, "0"] = starts.flat_map(str::split_whitespace).collect::<Vec<_>>()[..]
        else {
            bail!("the card ran dry; measure again while nothing else runs");
        };
        let (start_ns, rate): (u64, f64) = (start_ns.parse()?, rate.parse()?);
        let bytes = fs::read(wav.with_extension("s16"))?;
        let samples = bytes.as_chunks().0.iter().map(|pair| f32::from(i16::from_le_bytes(*pair)));
        let frames = samples.len().max(1) as u64;
        let index = vec![(0, start_ns), (frames, start_ns + (frames as f64 * 1e9 / rate) as u64)];
        Ok(Recording::from_parts(rate.round() as u32, samples.collect(), index))
    }
}
