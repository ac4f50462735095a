//! The single methods that Jam's blend is compared with.

use crate::data::Person;

pub const NAMES: [&str; 3] = ["Popularity", "Item-kNN, cosine", "Genre affinity × popularity"];

/// A score for each artist by each method, from the training pairs of a group.
pub fn scores(group: &[Person], person: &Person, genres: &[u64]) -> [Vec<f32>; 3] {
    let mut counts = vec![0.0_f32; genres.len()];
    for artist in group.iter().flat_map(artists) {
        counts[artist] += 1.0;
    }

    let mut own = vec![0.0_f32; genres.len()];
    for artist in artists(person) {
        own[artist] = counts[artist].sqrt().recip();
    }
    let mut near = vec![0.0_f32; genres.len()];
    for other in group {
        let overlap: f32 = artists(other).map(|artist| own[artist]).sum();
        for artist in artists(other) {
            near[artist] += overlap / counts[artist].sqrt();
        }
    }

    let liked: Vec<_> =
        artists(person).map(|artist| genres[artist]).filter(|genre| *genre != 0).collect();
    let affinity = |genre| liked.iter().filter(|other| *other == genre).count() as f32;
    let by_genre = genres
        .iter()
        .zip(&counts)
        .map(|(genre, count)| if *count > 0.0 { count * affinity(genre) } else { 0.0 });
    let by_genre = by_genre.collect();
    [counts, near, by_genre]
}

/// The best artists that the person does not know. Ties go to the more popular artist.
pub fn best(scores: &[f32], counts: &[f32], person: &Person, count: usize) -> Vec<u32> {
    let mut all: Vec<_> = (0..scores.len()).filter(|artist| counts[*artist] > 0.0).collect();
    all.sort_by(|a, b| scores[*b].total_cmp(&scores[*a]).then(counts[*b].total_cmp(&counts[*a])));
    all.into_iter()
        .map(|artist| artist as u32)
        .filter(|artist| !person.known.contains(artist))
        .take(count)
        .collect()
}

fn artists(person: &Person) -> impl Iterator<Item = usize> {
    person.train.iter().map(|artist| *artist as usize)
}
