//! Which part of the stereo sound a player plays. Two players that take one side each make a stereo
//! pair.

use serde::{Deserialize, Serialize};

/// What a player sends to both sides of its output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Channel {
    /// Each side gets its own channel.
    #[default]
    Stereo,
    /// The left channel.
    Left,
    /// The right channel.
    Right,
    /// The mean of both, which cannot clip.
    Mono,
}

impl Channel {
    /// All channels, each at the index of its discriminant.
    pub const ALL: [Self; 4] = [Self::Stereo, Self::Left, Self::Right, Self::Mono];

    /// Its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Stereo => "stereo",
            Self::Left => "left",
            Self::Right => "right",
            Self::Mono => "mono",
        }
    }

    /// Changes interleaved stereo in place.
    pub(super) fn apply(self, sound: &mut [f32]) {
        let frames = sound.as_chunks_mut::<2>().0.iter_mut();
        match self {
            Self::Stereo => {}
            Self::Left => {
                for frame in frames {
                    frame[1] = frame[0];
                }
            }
            Self::Right => {
                for frame in frames {
                    frame[0] = frame[1];
                }
            }
            Self::Mono => {
                for frame in frames {
                    let mean = (frame[0] + frame[1]) / 2.0;
                    frame.fill(mean);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ring::{Block, ring};

    #[test]
    fn the_device_gets_the_chosen_channel_on_both_sides() {
        let heard = Channel::ALL.map(|channel| {
            let (mut writer, mut reader) = ring(48_000, 1.0);
            let mut block = Block { frames: 1, ..Block::empty(0) };
            block.audio[..2].copy_from_slice(&[1.0, 0.5]);
            writer.push(&block);
            writer.set_channel(channel);

            let mut out = [0.0_f32; 2];
            reader.fill(&mut out);
            out
        });
        assert_eq!(heard, [[1.0, 0.5], [1.0, 1.0], [0.5, 0.5], [0.75, 0.75]]);
    }
}
