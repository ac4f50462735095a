//! The time of a radio pick in a generated library.

use std::sync::Arc;
use std::time::Instant;

use jam_recommend::{Catalog, Model, Song, Sound, Taste};

use crate::data::scramble;

const SONGS: u64 = 100_000;
const PEOPLE: u64 = 100;
const PLAYS_EACH: u64 = 3000;
const PICKS: usize = 200;

/// Prints a Markdown table of the time to build a model, and to pick a song from it.
pub fn report() {
    let songs = (0..SONGS).map(song).collect();
    let tastes: Vec<_> = (0..PEOPLE).map(taste).collect();
    let began = Instant::now();
    let model = Model::new(Arc::new(Catalog::new(songs)), &tastes);
    let built = began.elapsed();

    let mut recent = Vec::new();
    let mut times = Vec::new();
    for (random, taste) in (0..).zip(tastes.iter().cycle().take(PICKS)) {
        let began = Instant::now();
        recent.push(model.pick(taste, &recent, random, &|_| true).expect("a song").song);
        times.push(began.elapsed());
    }

    times.sort();
    let [median, p95] = [50, 95].map(|percent| times[PICKS * percent / 100]);
    println!(
        "\n| Songs | People | Plays of each | Building the model | Pick, median | Pick, p95 |"
    );
    println!("| --- | --- | --- | --- | --- | --- |");
    println!("| {SONGS} | {PEOPLE} | {PLAYS_EACH} | {built:.0?} | {median:.1?} | {p95:.1?} |");
}

fn song(id: u64) -> Song {
    let artist = scramble(1 + id / 20);
    let album = scramble(1 + id / 10);
    Song {
        id: id as u32,
        artists: vec![artist],
        genres: vec![1 + artist % 40, 1 + album % 200],
        album,
        year: 1960 + (album % 65) as u32,
        sound: Sound::from_bytes(&scramble(id).to_le_bytes()),
    }
}

fn taste(person: u64) -> Taste {
    let mut taste = Taste::default();
    for play in 0..PLAYS_EACH {
        // Squared, so that some songs are popular.
        let draw = scramble(person * PLAYS_EACH + play) % SONGS;
        taste.play((draw * draw / SONGS) as u32, 1);
    }
    taste
}
