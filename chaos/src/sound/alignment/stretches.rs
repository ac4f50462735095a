//! Converts an analysed recording to the stretches of a history.

use jam_ear::Heard;

use crate::history::{Hex, Sound, Stretch};

/// The longest stretch in seconds, short enough for the rate within it to be constant.
const STRETCH_SECS: f64 = 0.1;

/// A part of a recording, in output frames.
struct Part {
    from: usize,
    to: usize,
    /// The index of the run of continuous playback that it belongs to.
    run: Option<usize>,
    is_silent: bool,
}

/// Silence or damage within a run, in output frames. Ordered by position.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Interruption {
    from: usize,
    to: usize,
    is_silent: bool,
}

/// Splits a whole recording into stretches. `life` is the listener's incarnation. Their times are
/// CLOCK_MONOTONIC minus `begun_ns`.
pub fn stretches(heard: &Heard, listener: &str, life: u32, begun_ns: i64) -> Vec<Stretch> {
    let tracks: Vec<Hex> =
        heard.songs.iter().map(|(_, track)| Hex(hex::decode(track).unwrap_or_default())).collect();
    let frame_ns = 1e9 / f64::from(heard.sample_rate());

    let mut stretches = Vec::new();
    for Part { from, to, run, is_silent } in parts(heard) {
        let longest = (STRETCH_SECS * f64::from(heard.sample_rate())) as usize;
        let mut at = from;
        while at < to {
            let end = (at + longest).min(to);
            let song_position = |frame: usize| {
                let (song, position) = heard.position(run?, frame);
                Some((song, (position * frame_ns).round() as i64))
            };
            let sound = match (song_position(at), song_position(end)) {
                (Some((song, from_ns)), Some((_, until_ns))) => {
                    Sound::Song { track: tracks[song].clone(), from_ns, until_ns }
                }
                _ if is_silent => Sound::Silence,
                _ => Sound::Other,
            };

            stretches.push(Stretch {
                listener: listener.to_owned(),
                life,
                from_ns: heard.instant(at) - begun_ns,
                until_ns: heard.instant(end) - begun_ns,
                sound,
            });
            at = end;
        }
    }
    stretches
}

/// Splits a recording into intact parts of runs, interruptions of runs, and parts outside all runs.
fn parts(heard: &Heard) -> Vec<Part> {
    let mut parts = Vec::new();
    let mut at = 0;
    for (number, (from, to)) in heard.run_spans().enumerate() {
        add_between_runs(heard, at, from, &mut parts);

        let silent = heard.gaps.iter().map(|gap| Interruption {
            from: gap.frame,
            to: gap.frame + gap.frames,
            is_silent: true,
        });
        let damaged = heard.damage.iter().map(|damage| Interruption {
            from: damage.frame,
            to: damage.frame + damage.frames,
            is_silent: false,
        });
        let mut breaks: Vec<_> =
            silent.chain(damaged).filter(|part| part.from < to && from < part.to).collect();
        breaks.sort_unstable();

        at = from;
        for interruption in breaks {
            let begin = interruption.from.max(at);
            let end = interruption.to.min(to);
            if at < begin {
                parts.push(Part { from: at, to: begin, run: Some(number), is_silent: false });
            }
            if begin < end {
                parts.push(Part {
                    from: begin,
                    to: end,
                    run: None,
                    is_silent: interruption.is_silent,
                });
            }
            at = at.max(end);
        }

        if at < to {
            parts.push(Part { from: at, to, run: Some(number), is_silent: false });
        }
        at = at.max(to);
    }

    add_between_runs(heard, at, heard.frames(), &mut parts);
    parts
}

/// Adds the parts of a range outside all runs, which are either silence or unidentified sound.
fn add_between_runs(heard: &Heard, from: usize, to: usize, parts: &mut Vec<Part>) {
    let mut at = from;
    for (begin, end) in heard.holes().filter(|(begin, end)| *begin < to && from < *end) {
        let begin = begin.max(at);
        let end = end.min(to);
        if at < begin {
            parts.push(Part { from: at, to: begin, run: None, is_silent: false });
        }
        if begin < end {
            parts.push(Part { from: begin, to: end, run: None, is_silent: true });
        }
        at = at.max(end);
    }

    if at < to {
        parts.push(Part { from: at, to, run: None, is_silent: false });
    }
}
