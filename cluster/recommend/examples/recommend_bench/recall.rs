//! Recall for everybody together, and for groups that each know only their own listening. An artist
//! stands for a song.

use std::sync::Arc;

use jam_recommend::{Catalog, Model, Song, Taste};

use crate::baselines;
use crate::data::Data;

const GROUP_SIZES: [usize; 4] = [usize::MAX, 100, 20, 5];
const CUTOFFS: [usize; 2] = [10, 20];

/// Prints a Markdown table of each method's recall, for each size of group.
pub fn report(data: &Data) {
    let song = |(id, genre): (u32, &u64)| Song {
        id,
        artists: vec![u64::from(id) + 1],
        genres: vec![*genre],
        ..Song::default()
    };
    let catalog = Arc::new(Catalog::new((0..).zip(&data.genres).map(song).collect()));
    let results = GROUP_SIZES.map(|size| measure(data, &catalog, size));

    println!("| Method | Recall@10 | Recall@20 | @20 in groups of 100 | of 20 | of 5 |");
    println!("| --- | --- | --- | --- | --- | --- |");
    for (method, name) in baselines::NAMES.into_iter().chain(["Jam"]).enumerate() {
        let cells = results.map(|result| format!("{:.3}", result[method][1])).join(" | ");
        println!("| {name} | {:.3} | {cells} |", results[0][method][0]);
    }
}

/// The mean recall, by method and cutoff.
fn measure(data: &Data, catalog: &Arc<Catalog>, group_size: usize) -> [[f64; 2]; 4] {
    let mut sums = [[0.0; 2]; 4];
    let mut people = 0.0;
    for group in data.people.chunks(group_size) {
        let tastes: Vec<_> =
            group.iter().map(|person| Taste::of(person.train.iter().copied())).collect();
        let model = Model::new(catalog.clone(), &tastes);

        for (person, taste) in
            group.iter().zip(&tastes).filter(|(person, _)| !person.wanted.is_empty())
        {
            let picks = model.similar_songs(taste, CUTOFFS[1], &|id| !person.known.contains(&id));
            let scores = baselines::scores(group, person, &data.genres);
            let others =
                scores.iter().map(|method| baselines::best(method, &scores[0], person, CUTOFFS[1]));
            let rankings = others.chain([picks.iter().map(|pick| pick.song).collect()]);

            for (ranking, sums) in rankings.zip(&mut sums) {
                for (cutoff, sum) in CUTOFFS.into_iter().zip(sums) {
                    let hits =
                        ranking.iter().take(cutoff).filter(|artist| person.wanted.contains(artist));
                    *sum += hits.count() as f64 / person.wanted.len() as f64;
                }
            }
            people += 1.0;
        }
    }
    sums.map(|sums| sums.map(|sum| sum / people))
}
