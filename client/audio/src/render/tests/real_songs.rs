//! Plays real songs in sequence and checks the output with `jam_ear`, which must recognize each
//! song and find no fault.
//!
//! This tests both sides. It fails if the player breaks off at a seam, and also if the checker
//! mistakes a fade, a loop or a filter's ringing for a fault.

use std::path::PathBuf;

use jam_ear::{Heard, Recording, Reference, listen, read_song};

use super::*;

const BEGIN_S: f64 = 1.0;

/// Plays these songs on a card that drifts by `ppm`, and analyzes the output.
fn heard(paths: &[PathBuf], ppm: f64) -> Heard {
    let mut sim = Sim::empty(ppm);
    let mut until = BEGIN_S + 0.5;
    let mut songs = Vec::new();
    for path in paths {
        let song = read_song(path).expect("a song");
        let entry = sim.add_with(gain(path), song.samples.len() as u64, song.sample_rate);
        sim.songs.add(entry.track, path.clone());
        until += entry.length().as_secs_f64();
        songs.push(song);
    }

    sim.event(BEGIN_S, EventKind::Played);
    sim.publish();
    sim.run_until(until);
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));

    let index = |frame: usize| (frame as u64, (sim.sounds(frame as u64) * 1e9) as u64);
    let index = (0..=sim.heard.len()).step_by(2_400).map(index).collect();
    let sample = |heard: f32| (heard.clamp(-1.0, 1.0) * f32::from(i16::MAX)).round();
    let samples = sim.heard.iter().map(|(_, heard)| sample(*heard)).collect();
    let reference = Reference::new(songs, DEVICE_RATE);
    listen(&reference, Recording::from_parts(DEVICE_RATE, samples, index))
}

/// The song's loudness gain, measured as a node does it.
fn gain(path: &Path) -> Gain {
    let source = jam_media::file(path).expect("a file");
    let info = jam_media::inspect(source, jam_media::Limits { secs_max: 3600 }).expect("a song");
    info.loudness.map_or(Gain(0), |loudness| {
        let jam_media::Loudness { integrated, true_peak } = loudness;
        Gain::of(&jam_proto::wire::v1::Loudness { integrated, true_peak })
    })
}

fn assert_whole(paths: &[PathBuf], ppm: f64) {
    let heard = heard(paths, ppm);
    let order: Vec<_> = heard.sequence().iter().map(|stretch| stretch.song).collect();
    let faults = jam_ear::sound::broken(&heard, 0);
    let faults: Vec<_> = faults.iter().map(|fault| &fault.what).collect();
    assert!(faults.is_empty(), "{paths:?}: {faults:#?}");
    assert_eq!(order, (0..paths.len()).collect::<Vec<_>>(), "{paths:?}");
}

#[test]
fn the_bundled_tunes_sound_whole() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/tunes");
    assert_whole(&["lantern-street.mp3", "slow-tide.opus"].map(|name| folder.join(name)), 60.0);
}

/// `SONGS=~/Music cargo test -p jam-audio --lib -- --ignored songs_of_a_folder`
#[test]
#[ignore = "takes as long as there are songs in the folder that SONGS names"]
fn songs_of_a_folder_sound_whole() {
    let folder = std::env::var_os("SONGS").expect("SONGS names a folder");
    let files =
        std::fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file").path());
    let mut paths: Vec<_> = files.collect();
    paths.sort();
    for (n, some) in paths.chunks(4).enumerate() {
        assert_whole(some, if n % 2 == 0 { 60.0 } else { -40.0 });
    }
}
