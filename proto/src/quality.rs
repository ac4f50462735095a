//! The qualities at which a song is available.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

/// A song as it was added, or a rendition of it. The better quality is the greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Quality {
    /// An Opus rendition, with its approximate bitrate in kbit/s.
    Opus(NonZeroU32),
    /// The packets of the file that was added.
    Original,
}

/// The prefix of a rendition's name. The bitrate follows it.
const OPUS: &str = "opus-";

impl Quality {
    /// Parses the bitrate that messages and files store, where 0 means the original.
    pub fn from_wire(kbps: u32) -> Self {
        NonZeroU32::new(kbps).map_or(Self::Original, Self::Opus)
    }

    /// The bitrate that messages and files store, where 0 means the original.
    pub fn to_wire(self) -> u32 {
        match self {
            Self::Opus(kbps) => kbps.get(),
            Self::Original => 0,
        }
    }
}

impl fmt::Display for Quality {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Opus(kbps) => write!(out, "{OPUS}{kbps}"),
            Self::Original => out.write_str("original"),
        }
    }
}

/// The text is not the name of a quality.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a quality is called `original` or, for instance, `opus-96`")]
pub struct UnknownQuality;

impl FromStr for Quality {
    type Err = UnknownQuality;

    fn from_str(name: &str) -> Result<Self, UnknownQuality> {
        match name.strip_prefix(OPUS) {
            Some(kbps) => kbps.parse().map(Self::Opus).map_err(|_| UnknownQuality),
            None if name == "original" => Ok(Self::Original),
            None => Err(UnknownQuality),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_round_trip() {
        for (kbps, name) in [(0, "original"), (96, "opus-96")] {
            let quality = Quality::from_wire(kbps);
            assert_eq!((quality.to_wire(), quality.to_string().as_str()), (kbps, name));
            assert_eq!(name.parse(), Ok(quality));
        }

        for wrong in ["", "opus-", "opus-0", "opus-x", "96", "cover"] {
            assert_eq!(wrong.parse::<Quality>(), Err(UnknownQuality), "{wrong}");
        }

        assert!(Quality::Original > Quality::from_wire(320));
        assert!(Quality::from_wire(96) > Quality::from_wire(24));
    }
}
