//! Collaborative filtering over lists of songs, or of artists.
//!
//! A query is approximated as a weighted sum of the lists most like it, by ridge regression. What
//! else that sum contains is the prediction. Nothing is trained, and with few lists predictions
//! stay small, so that tags decide.

use crate::rows::Rows;

const NEIGHBOURS_MAX: usize = 1000;
/// Entries of all neighbours. This bounds the time of a query.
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

impl Lists {
    pub fn new(items: Rows, width: usize) -> Self {
        let by_item = items.transposed(width);
        let rarity = |item| (COMMON / (COMMON + by_item.row(item).len() as f32)).sqrt();
        let rarity: Vec<_> = (0..width).map(rarity).collect();
        let sizes = (0..items.count()).map(|list| items.row(list).map(|it| rarity[it]).sum());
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
        let (mut weights, mut predicted) = (vec![0.0; neighbours.len()], vec![0.0; query.len()]);
        for _ in 0..SWEEPS {
            for (&list, weight) in neighbours.iter().zip(&mut weights) {
                let errors =
                    self.items.row(list).map(|it| self.rarity[it] * (query[it] - predicted[it]));
                let step = (errors.sum::<f32>() - RIDGE * *weight) / (self.sizes[list] + RIDGE);
                *weight += step;
                self.items.row(list).for_each(|item| predicted[item] += step);
            }
        }
        let confidence = neighbours.len() as f32 / (neighbours.len() as f32 + HALF_NEIGHBOURS);
        predicted.iter_mut().for_each(|it| *it *= confidence);
        predicted
    }

    /// By cosine similarity. Lists that the query contains, such as the person's own, have nothing
    /// to add.
    fn neighbours(&self, query: &[f32]) -> Vec<usize> {
        let mut overlaps = vec![(0, 0.0); self.sizes.len()];
        for (item, weight) in query.iter().enumerate().filter(|(_, weight)| **weight > 0.0) {
            for list in self.by_item.row(item) {
                overlaps[list].0 += 1;
                overlaps[list].1 += weight * self.rarity[item];
            }
        }
        let mut nearest: Vec<_> = (overlaps.iter().enumerate())
            .filter(|(list, (shared, _))| (1..self.items.row(*list).len()).contains(shared))
            .map(|(list, (_, overlap))| (overlap / self.sizes[list].sqrt(), list))
            .collect();
        nearest.sort_unstable_by(|a, b| b.0.total_cmp(&a.0).then(a.1.cmp(&b.1)));
        let mut entries = 0;
        let fits = |list: &usize| {
            entries += self.items.row(*list).len();
            entries <= ENTRIES_MAX
        };
        nearest.into_iter().map(|(_, list)| list).take(NEIGHBOURS_MAX).take_while(fits).collect()
    }
}
