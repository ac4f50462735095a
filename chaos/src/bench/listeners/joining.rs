//! Joining in mid-song: how soon the right sound plays, and how accurate its phase is.

use std::path::PathBuf;

use anyhow::Context;

use super::{hear, row_us};
use crate::bench::row;
use crate::harness::cluster::{LocalCluster, monotonic_ns};
use crate::history::output::Output;
use crate::sound::alignment::{Heard, Recording, Song};

/// The phase is read as soon as the analysis can determine it, and again when it should have
/// settled.
const FIRST_NS: i64 = 25_000_000;
const LATER_NS: i64 = 3_000_000_000;
/// How long each listener is recorded.
const RECORDED_SECS: f64 = 3.5;

/// A listener that joined and was recorded.
pub(super) struct Join {
    begun_ns: i64,
    wav: PathBuf,
}

/// Has listeners join one after the other, each with nothing in its cache.
pub(super) fn record(
    cluster: &LocalCluster,
    room: &str,
    trials: usize,
) -> anyhow::Result<Vec<Join>> {
    let join = |trial| {
        let begun_ns = monotonic_ns();
        let mut listener = cluster.listen(&format!("join{trial}"), room, 0)?;
        listener.wait_for("playing", |line| line["state"] == "playing")?;
        listener.play_on(RECORDED_SECS)?;
        let wav = listener.wav.clone();
        listener.leave()?;
        Ok(Join { begun_ns, wav })
    };
    (0..trials).map(join).collect()
}

/// Compares the joins with a settled listener, and prints the rows.
pub(super) fn report(
    joins: &[Join],
    settled: &Heard,
    songs: &[Song],
    output: Output,
) -> anyhow::Result<()> {
    let mut sounds_ms = Vec::new();
    let mut right_ms = Vec::new();
    let mut first = Vec::new();
    let mut later = Vec::new();
    for join in joins {
        let since_ms = |ns: i64| (ns - join.begun_ns) as f64 / 1e6;
        let sounds_ns = Recording::open(&join.wav)?.first_sound_ns().context("nothing sounded")?;
        let heard = hear(&join.wav, songs)?;
        let (right_ns, _) = heard.span_ns().context("nothing that is known sounded")?;

        sounds_ms.push(since_ms(sounds_ns));
        right_ms.push(since_ms(right_ns));
        first.extend(apart_ns(&heard, settled, right_ns + FIRST_NS));
        later.extend(apart_ns(&heard, settled, right_ns + LATER_NS));
    }

    row(output, "`jam join` in mid-song, process start to the first sound, ms", &sounds_ms);
    row(output, "to the first sound that the ear knows, ms", &right_ms);
    row_us(output, "from its right place there, µs", &first);
    row_us(output, "three seconds later, µs", &later);
    Ok(())
}

/// The skew between two listeners, or `None` if they play different songs, as at a song boundary.
fn apart_ns(a: &Heard, b: &Heard, at_ns: i64) -> Option<i64> {
    let (song_a, at_a) = a.position_at(at_ns)?;
    let (song_b, at_b) = b.position_at(at_ns)?;
    (song_a == song_b).then(|| ((at_a - at_b) * 1e9).abs() as i64)
}
