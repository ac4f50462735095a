//! ReplayGain tags as the catalog stores them.

use jam_proto::wire::log::v1::ReplayGain;

/// Of a gain in dB, and of a peak. Anything larger is a tagger's mistake.
const VALUE_MAX: f64 = 64.0;

/// From track gain, track peak, album gain and album peak. `None`: there is no gain.
pub(in crate::library) fn parse(tags: &[String; 4]) -> Option<ReplayGain> {
    let [track_gain, album_gain] = [0, 2].map(|at| scaled(&tags[at], 100.0));
    let [track_peak, album_peak] = [1, 3].map(|at| scaled(&tags[at], 1e6).filter(|it| *it > 0));
    track_gain.or(album_gain).map(|_| ReplayGain { track_gain, track_peak, album_gain, album_peak })
}

fn scaled(tag: &str, scale: f64) -> Option<i32> {
    let number = tag.trim_end_matches(char::is_alphabetic).trim().replace(',', ".");
    let value = number.parse::<f64>().ok().filter(|value| value.abs() <= VALUE_MAX)?;
    Some((value * scale).round() as i32)
}
