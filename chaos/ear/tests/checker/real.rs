//! Real music has cases that synthetic songs lack. The songs of a folder are played in full, and
//! with planted faults.
//!
//! `SONGS=~/Music cargo test -p jam-ear --test checker -- --ignored --nocapture real`

use std::path::PathBuf;

use jam_ear::coded_noise::Noise;
use jam_ear::{Heard, Reference, Song, listen, read_song, sound};

use crate::hear;
use crate::stage::{BEGIN_NS, RATE, Stage};

/// Filters ring this far beyond the edges of a song, in seconds.
const RINGS_SECS: f64 = 0.01;

fn songs() -> Vec<Song> {
    let folder = std::env::var_os("SONGS").expect("SONGS names a folder");
    let files = std::fs::read_dir(folder).expect("a folder");
    let mut paths: Vec<PathBuf> = files.map(|file| file.expect("a file").path()).collect();
    paths.sort();
    paths.iter().filter_map(|path| read_song(path).ok()).collect()
}

fn secs(song: &Song) -> f64 {
    song.samples.len() as f64 / f64::from(song.sample_rate)
}

/// A player at the highest volume that a song's peaks allow.
fn stage(song: &Song, ppm: f64) -> Stage {
    let peak = song.samples.iter().fold(1.0f32, |peak, sample| peak.max(sample.abs()));
    Stage { volume: (24_000.0 / peak).min(4.0), ..Stage::new(ppm) }
}

/// Plays whole songs gaplessly, resampled as one stream, as players do.
fn play(songs: &[Song], ppm: f64) -> Stage {
    let mut all = Stage::new(ppm);
    let mut begin = 0.0;
    for song in songs {
        let mut alone = stage(song, ppm);
        let from = ((begin - RINGS_SECS) * all.rate()).max(0.0) as usize;
        alone.play(song, from as f64 / all.rate() - begin, secs(song) + 2.0 * RINGS_SECS);
        let len = all.samples.len().max(from + alone.samples.len());
        all.samples.resize(len, 0.0);
        let sum = all.samples[from..].iter_mut().zip(alone.samples);
        sum.for_each(|(sum, sample)| *sum += sample);
        begin += secs(song);
    }
    all
}

fn faults(heard: &Heard) -> Vec<String> {
    sound::broken(heard, BEGIN_NS).into_iter().map(|fault| fault.what).collect()
}

#[test]
#[ignore = "takes as long as there are songs in the folder that SONGS names"]
fn real_songs_are_heard_whole() {
    let mut wrong = 0;
    for (n, songs) in songs().chunks(4).enumerate() {
        let heard = hear(&songs.iter().collect::<Vec<_>>(), &play(songs, [60.0, -40.0][n % 2]));
        let order: Vec<_> = heard.sequence().iter().map(|place| place.song).collect();
        let names: Vec<_> = songs.iter().map(|song| &song.name).collect();
        println!("{names:?}: {order:?}, {:#?}", faults(&heard));
        wrong += faults(&heard).len() + usize::from(order != (0..songs.len()).collect::<Vec<_>>());
    }
    assert_eq!(wrong, 0);
}

/// Each planted fault is found, and no other. Its kind and size are only printed, since they can be
/// ambiguous: a song may have the same bar twice, and only the ends of a gap in pure bass are
/// detected.
#[test]
#[ignore = "takes as long as there are songs in the folder that SONGS names"]
fn real_songs_hide_no_fault() {
    let mut noise = Noise(77);
    let mut wrong = 0;
    for song in songs().into_iter().filter(|song| secs(song) > 20.0) {
        let reference = Reference::new(vec![song.clone()], RATE);
        for n in 0..24 {
            let mut share = || f64::from(noise.next()) / 2.0 + 0.5;
            let (at, ppm) = (3.0 + share() * (secs(&song) - 14.0), share() * 200.0 - 100.0);
            let size = 10f64.powf(share() * 4.0 - 3.6) * [1.0, -1.0][n / 4 % 2];
            let mut stage = stage(&song, ppm);
            let end = stage.play(&song, at, 3.0 + share() * 0.1);
            let fault = stage.samples.len();
            let (left_out, silence) = [(0.0, 0.0), (size, 0.0), (0.0, 0.0), (0.005, 0.005)][n % 4];
            stage.silence(silence);
            stage.play(&song, end + left_out, 3.0);
            stage.samples[fault] += if n % 4 == 2 { 1500.0 } else { 0.0 };
            let heard = listen(&reference, stage.recording());
            let found = [heard.jumps.len(), heard.damage.len(), heard.gaps.len()];
            let off = heard.jumps.first().map_or(0, |jump| jump.size_ns.unwrap_or(0))
                - if n % 4 == 1 { (size * 1e9) as i64 } else { 0 };
            if found != [[0, 0, 0], [1, 0, 0], [0, 1, 0], [0, 0, 1]][n % 4] || off.abs() > 10_000 {
                let what = ["nothing", "a jump", "a click", "a gap"][n % 4];
                println!("{}, {at:.3} s, {what} of {size:.5} s: {:?}", song.name, faults(&heard));
            }
            let (is_planted, is_found) = (n % 4 != 0, found != [0, 0, 0]);
            wrong += usize::from(is_planted != is_found);
        }
    }
    assert_eq!(wrong, 0);
}
