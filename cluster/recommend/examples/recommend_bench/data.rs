//! Reads `split.tsv` (userID, artistID, part) and `user_taggedartists.dat` (userID, artistID,
//! tagID).
//!
//! For the published figures, each person's n artists are ordered by the SHA-256 of
//! `userID:artistID`. The first ⌊n/10⌋ are `test`, as many are `valid`, and the rest `train`. Jam's
//! weights were chosen with `--valid`, which does not score the test pairs.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

pub struct Data {
    /// In a fixed, scrambled order.
    pub people: Vec<Person>,
    /// Each artist's most frequent tag, or 0. Artists are numbered in a scrambled order, since
    /// their ids give away popularity.
    pub genres: Vec<u64>,
}

#[derive(Default)]
pub struct Person {
    /// The artists that the methods learn from.
    pub train: Vec<u32>,
    /// The artists that are left out of the rankings.
    pub known: Vec<u32>,
    /// The artists that the methods should predict.
    pub wanted: Vec<u32>,
}

/// One line of a data file.
struct Row<T> {
    person: u64,
    artist: u64,
    value: T,
}

/// With `is_tuning`, the validation pairs are wanted, and the test pairs are not used.
pub fn read(folder: &Path, is_tuning: bool) -> Result<Data, String> {
    let inner = folder.join("hetrec2011-lastfm-2k");
    let folder = if inner.is_dir() { &inner } else { folder };
    let pairs = rows::<String>(&folder.join("split.tsv"))?;

    let mut artists: Vec<_> = pairs.iter().map(|row| scramble(row.artist)).collect();
    artists.sort_unstable();
    artists.dedup();

    let mut people = BTreeMap::<u64, Person>::new();
    for Row { person, artist, value: part } in pairs {
        let person = people.entry(scramble(person)).or_default();
        let artist = artists.partition_point(|other| *other < scramble(artist)) as u32;
        match (part.as_str(), is_tuning) {
            ("train", _) => {
                person.train.push(artist);
                person.known.push(artist);
            }
            ("valid", true) | ("test", false) => person.wanted.push(artist),
            ("valid", false) => person.known.push(artist),
            ("test", true) => {}
            _ => {
                return Err(format!("split.tsv has the part {part:?}; write train, valid or test"));
            }
        }
    }
    if people.values().all(|person| person.wanted.is_empty()) {
        return Err("split.tsv has no pairs to predict".to_owned());
    }

    let mut tags = vec![BTreeMap::<u64, u32>::new(); artists.len()];
    for Row { artist, value: tag, .. } in rows(&folder.join("user_taggedartists.dat"))? {
        if let Ok(artist) = artists.binary_search(&scramble(artist)) {
            *tags[artist].entry(tag).or_default() += 1;
        }
    }
    let genres = tags.iter().map(|tags| {
        tags.iter().min_by_key(|(_, count)| Reverse(**count)).map_or(0, |(tag, _)| *tag)
    });
    Ok(Data { people: people.into_values().collect(), genres: genres.collect() })
}

/// 500 people who each listen to three of 40 scenes of 100 artists. Four scenes share a genre.
pub fn generate() -> Data {
    let person = |id: u64| {
        let mut artists = Vec::new();
        let draw = |number| scramble(id * 1000 + number);
        for pick in 3..60 {
            // Squared, so that some artists are popular.
            let rank = (draw(pick) % 100).pow(2) / 100;
            let artist = (draw(pick % 3) % 40 * 100 + (rank * 37 + 50) % 100) as u32;
            if !artists.contains(&artist) {
                artists.push(artist);
            }
        }

        let wanted = artists.split_off(artists.len() * 9 / 10);
        Person { train: artists.clone(), known: artists, wanted }
    };

    Data {
        people: (1..=500).map(person).collect(),
        genres: (0..4000).map(|artist| 1 + artist / 400).collect(),
    }
}

/// Mixes the bits of a number. Different numbers give different results.
pub fn scramble(number: u64) -> u64 {
    (0..3).fold(number, |bits, _| bits.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32))
}

/// Reads a table of two ids and a value in each line, after one line of headings.
fn rows<T: std::str::FromStr>(path: &Path) -> Result<Vec<Row<T>>, String> {
    let name = path.display();
    let text =
        std::fs::read_to_string(path).map_err(|error| format!("can't read {name}: {error}"))?;
    let row = |line: &str| {
        let mut fields = line.split_whitespace();
        Some(Row {
            person: fields.next()?.parse().ok()?,
            artist: fields.next()?.parse().ok()?,
            value: fields.next()?.parse().ok()?,
        })
    };

    let lines = text.lines().zip(1..).skip(1).filter(|(line, _)| !line.trim().is_empty());
    lines
        .map(|(line, at)| {
            row(line).ok_or_else(|| format!("line {at} of {name} needs two ids and a value"))
        })
        .collect()
}
