//! Test songs in which every frame encodes the song's number and the position in it.
//!
//! The right channel is constant and the left one rises. Their ratio carries the code, so it
//! survives any volume and any fade. This is much cheaper than the correlation that
//! [`crate::coded_noise`] needs, but lossy codecs and real devices would destroy the code, so it is
//! only for simulations.

/// The number of songs that can be distinguished.
pub const SONGS: usize = 4;
/// The level of the right channel.
const LEVEL: f32 = 0.4;
/// The share of its range that a song's ratio sweeps.
const USED: f64 = 0.8;
/// The width of each song's range of ratios. Together the ranges cover -1 to 1.
const RANGE: f64 = 2.0 / SONGS as f64;
/// A frame below this share of the level is silent.
const SILENT: f32 = 0.01;

/// The `number`th song, from 0: interleaved stereo.
pub fn song(number: usize, frames: usize) -> Vec<f32> {
    let ratio = |frame: usize| -> f64 {
        let share = frame as f64 / frames as f64;
        -1.0 + RANGE * (number as f64 + (1.0 - USED) / 2.0 + USED * share)
    };
    (0..frames).flat_map(|frame| [LEVEL * ratio(frame) as f32, LEVEL]).collect()
}

/// The decoded content of a frame.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Decoded {
    /// The frame is silent.
    Silence,
    /// The song's number, and the position in it from 0 to 1.
    Song(usize, f64),
    /// The frame belongs to no song, or is a mix of several.
    Other,
}

/// Decodes a frame.
pub fn read(left: f32, right: f32) -> Decoded {
    if left.abs().max(right.abs()) < LEVEL * SILENT {
        return Decoded::Silence;
    }

    let position = (f64::from(left) / f64::from(right) + 1.0) / RANGE;
    let number = position.floor();
    let share = (position - number - (1.0 - USED) / 2.0) / USED;
    let is_song = right > 0.0 && (0.0..SONGS as f64).contains(&number);
    if is_song && (-0.001..1.001).contains(&share) {
        Decoded::Song(number as usize, share.clamp(0.0, 1.0))
    } else {
        Decoded::Other
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_frame_decodes_at_any_volume() {
        let frames = 192_000;
        for number in 0..SONGS {
            let song = song(number, frames);
            for gain in [1.0, 0.3, 0.02] {
                for (position, frame) in song.as_chunks::<2>().0.iter().enumerate() {
                    let Decoded::Song(found, share) = read(frame[0] * gain, frame[1] * gain) else {
                        panic!("frame {position} of {number} at {gain}");
                    };
                    assert_eq!(found, number);
                    let off = share * frames as f64 - position as f64;
                    assert!(off.abs() < 0.2, "{off} frames off");
                }
            }
        }
    }

    #[test]
    fn silence_and_mixtures_are_not_songs() {
        assert_eq!(read(0.0, 0.0), Decoded::Silence);
        assert_eq!(read(0.001, 0.002), Decoded::Silence);
        assert_eq!(read(0.3, -0.3), Decoded::Other);
        assert_eq!(read(0.3, 0.0), Decoded::Other);
    }
}
