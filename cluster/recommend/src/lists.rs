//! Collaborative filtering over lists of songs, or of artists.
//!
//! A query is approximated as a weighted sum of the lists most like it, by ridge regression. What
//! else that sum contains is the prediction. Nothing is trained, and with few lists predictions
//! stay small, so that tags decide.

use crate::rows::Rows;

const NEIGHBOURS_MAX: usize = 1000;
/// The most entries of all neighbours together. This bounds the time of a query.
const ENTRIES_MAX: usize = 200_000;
/// Rounds of coordinate descent.
const SWEEPS: usize = 4;
/// With this many neighbours, predictions count half. One list alone proves little.
const HALF_NEIGHBOURS: f32 = 10.0;
const RIDGE: f32 = 50.0;
/// An item in this many lists counts 0.7 times as much as a rare one.
const COMMON: f32 = 12.0;

#[derive(Debug)]
pub(crate) struct Lists {
    items: Rows,
    by_item: Rows,
    /// How much it says that two lists share an item.
    rarity: Vec<f32>,
    /// The sum of that for each list.
    sizes: Vec<f32>,
}

/// What a list has in common with a query.
#[derive(Clone, Copy, Default)]
struct Overlap {
    items: usize,
    /// The sum of those items' weights in the query, each times its rarity.
    weight: f32,
}

impl Lists {
    pub fn new(items: Rows, width: usize) -> Self {
        let by_item = items.transposed(width);
        let rarity = |item| (COMMON / (COMMON + by_item.row(item).len() as f32)).sqrt();
        let rarity: Vec<_> = (0..width).map(rarity).collect();
        let sizes = (0..items.count()).map(|list| items.row(list).map(|item| rarity[item]).sum());
        Self { sizes: sizes.collect(), items, by_item, rarity }
    }

    /// How many lists have each item.
    pub fn counts(&self) -> Vec<f32> {
        (0..self.rarity.len()).map(|item| self.by_item.row(item).len() as f32).collect()
    }

    /// Takes a weight from 0 to 1 for each item, and returns about how likely each is to belong
    /// with those.
    pub fn predict(&self, query: &[f32]) -> Vec<f32> {
        let neighbours = self.neighbours(query);
        let mut weights = vec![0.0; neighbours.len()];
        let mut predicted = vec![0.0; query.len()];
        for _ in 0..SWEEPS {
            for (&list, weight) in neighbours.iter().zip(&mut weights) {
                let errors = self
                    .items
                    .row(list)
                    .map(|item| self.rarity[item] * (query[item] - predicted[item]));
                let step = (errors.sum::<f32>() - RIDGE * *weight) / (self.sizes[list] + RIDGE);
                *weight += step;
                for item in self.items.row(list) {
                    predicted[item] += step;
                }
            }
        }

        let confidence = neighbours.len() as f32 / (neighbours.len() as f32 + HALF_NEIGHBOURS);
        for prediction in &mut predicted {
            *prediction *= confidence;
        }
        predicted
    }

    /// The lists most like the query, by cosine similarity. Lists that the query contains, such as
    /// the person's own, have nothing to add.
    fn neighbours(&self, query: &[f32]) -> Vec<usize> {
        let mut overlaps = vec![Overlap::default(); self.sizes.len()];
        for (item, weight) in query.iter().enumerate().filter(|(_, weight)| **weight > 0.0) {
            for list in self.by_item.row(item) {
                overlaps[list].items += 1;
                overlaps[list].weight += weight * self.rarity[item];
            }
        }

        let mut nearest: Vec<_> = (overlaps.iter().enumerate())
            .filter(|(list, overlap)| (1..self.items.row(*list).len()).contains(&overlap.items))
            .map(|(list, overlap)| (overlap.weight / self.sizes[list].sqrt(), list))
            .collect();
        nearest.sort_unstable_by(|(similarity_a, list_a), (similarity_b, list_b)| {
            similarity_b.total_cmp(similarity_a).then(list_a.cmp(list_b))
        });

        let mut neighbours = Vec::new();
        let mut entries = 0;
        for (_, list) in nearest.into_iter().take(NEIGHBOURS_MAX) {
            entries += self.items.row(list).len();
            if entries > ENTRIES_MAX {
                break;
            }
            neighbours.push(list);
        }
        neighbours
    }
}
