//! Mixes any number of channels to stereo.

use symphonia::core::audio::{Channels, Position};

/// The gain of each input channel in the left and the right output channel.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Downmix {
    gains: Vec<[f32; 2]>,
}

/// -3 dB. A centre channel that is played from both sides at this gain keeps its loudness (ITU-R
/// BS.775-3, annex 4).
const HALF_POWER: f32 = std::f32::consts::FRAC_1_SQRT_2;

impl Downmix {
    /// Creates the downmix for a channel layout. `gain` is applied to all channels.
    pub(crate) fn new(channels: &Channels, gain: f32) -> Self {
        let mut gains = match channels {
            _ if channels.count() == 1 => vec![[1.0, 1.0]],
            _ if channels.count() == 2 => vec![[1.0, 0.0], [0.0, 1.0]],
            Channels::Positioned(positions) => positions.iter().map(stereo_gains).collect(),
            _ => vec![[HALF_POWER, HALF_POWER]; channels.count()],
        };

        // The gains are normalized so that full scale in all channels at once does not clip.
        let sum = |side: usize| gains.iter().map(|pair| pair[side]).sum::<f32>();
        let scale = if gains.len() > 1 { gain / sum(0).max(sum(1)).max(1.0) } else { gain };
        for channel_gain in gains.iter_mut().flatten() {
            *channel_gain *= scale;
        }
        Self { gains }
    }

    /// Mixes the interleaved frames of `input`, and appends them to `stereo`.
    pub(crate) fn mix(&self, input: &[f32], stereo: &mut Vec<f32>) {
        if self.gains == [[1.0, 0.0], [0.0, 1.0]] {
            stereo.extend_from_slice(input);
            return;
        }

        for frame in input.chunks_exact(self.gains.len().max(1)) {
            let mut out = [0.0; 2];
            for (sample, [left, right]) in frame.iter().zip(&self.gains) {
                out[0] += sample * left;
                out[1] += sample * right;
            }
            stereo.extend_from_slice(&out);
        }
    }
}

/// The left and right gain for the channel of one loudspeaker.
fn stereo_gains(position: Position) -> [f32; 2] {
    let left = Position::FRONT_LEFT
        | Position::FRONT_LEFT_CENTER
        | Position::FRONT_LEFT_WIDE
        | Position::TOP_FRONT_LEFT
        | Position::BOTTOM_FRONT_LEFT;
    let right = Position::FRONT_RIGHT
        | Position::FRONT_RIGHT_CENTER
        | Position::FRONT_RIGHT_WIDE
        | Position::TOP_FRONT_RIGHT
        | Position::BOTTOM_FRONT_RIGHT;
    let rear_left = Position::REAR_LEFT
        | Position::SIDE_LEFT
        | Position::TOP_REAR_LEFT
        | Position::TOP_SIDE_LEFT;
    let rear_right = Position::REAR_RIGHT
        | Position::SIDE_RIGHT
        | Position::TOP_REAR_RIGHT
        | Position::TOP_SIDE_RIGHT;

    if left.contains(position) {
        [1.0, 0.0]
    } else if right.contains(position) {
        [0.0, 1.0]
    } else if rear_left.contains(position) {
        [HALF_POWER, 0.0]
    } else if rear_right.contains(position) {
        [0.0, HALF_POWER]
    } else if (Position::LFE1 | Position::LFE2).contains(position) {
        // BS.775 omits the LFE channel, which is meant for a loudspeaker that stereo lacks.
        [0.0, 0.0]
    } else {
        [HALF_POWER, HALF_POWER]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mixed(channels: Channels, frame: &[f32]) -> Vec<f32> {
        let mut out = Vec::new();
        Downmix::new(&channels, 1.0).mix(frame, &mut out);
        out
    }

    #[test]
    fn one_and_two_channels_are_untouched() {
        assert_eq!(mixed(Position::FRONT_CENTER.into(), &[0.5, -1.0]), [0.5, 0.5, -1.0, -1.0]);
        let stereo = Position::FRONT_LEFT | Position::FRONT_RIGHT;
        assert_eq!(mixed(stereo.into(), &[0.25, -0.75]), [0.25, -0.75]);
    }

    #[test]
    fn surround_keeps_its_sides_and_never_clips() {
        let surround = Position::FRONT_LEFT
            | Position::FRONT_RIGHT
            | Position::FRONT_CENTER
            | Position::LFE1
            | Position::REAR_LEFT
            | Position::REAR_RIGHT;

        let left_only = mixed(surround.into(), &[1.0, 0.0, 0.0, 0.0, 1.0, 0.0]);
        assert!(left_only[0] > 0.5 && left_only[1] == 0.0);
        let all = mixed(surround.into(), &[1.0; 6]);
        assert!(all.iter().all(|sample| *sample <= 1.0 + f32::EPSILON));
        assert_eq!(mixed(Channels::Discrete(4), &[1.0; 4]).len(), 2);
    }
}
