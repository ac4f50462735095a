//! ReplayGain tags as the catalog stores them.

use jam_proto::wire::log::v1::ReplayGain;

/// The largest plausible gain in dB, and the largest peak. Anything larger is a tagger's mistake.
const VALUE_MAX: f64 = 64.0;
/// Gains are stored in hundredths of a dB.
const GAIN_SCALE: f64 = 100.0;
/// Peaks are stored in millionths of full scale.
const PEAK_SCALE: f64 = 1e6;

/// Parses the four ReplayGain tags. Returns `None` if they have no gain.
pub(in crate::library) fn parse(tags: &[String; 4]) -> Option<ReplayGain> {
    let [track_gain, track_peak, album_gain, album_peak] = tags;
    let parsed = ReplayGain {
        track_gain: scaled(track_gain, GAIN_SCALE),
        track_peak: scaled(track_peak, PEAK_SCALE).filter(|peak| *peak > 0),
        album_gain: scaled(album_gain, GAIN_SCALE),
        album_peak: scaled(album_peak, PEAK_SCALE).filter(|peak| *peak > 0),
    };

    let has_gain = parsed.track_gain.is_some() || parsed.album_gain.is_some();
    has_gain.then_some(parsed)
}

/// Parses a number that may have a decimal comma and a unit, as in `-6,5 dB`.
fn scaled(tag: &str, scale: f64) -> Option<i32> {
    let number = tag.trim_end_matches(char::is_alphabetic).trim().replace(',', ".");
    let value = number.parse::<f64>().ok().filter(|value| value.abs() <= VALUE_MAX)?;
    Some((value * scale).round() as i32)
}
