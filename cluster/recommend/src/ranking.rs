//! The best songs and artists for a taste, in order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::model::{Allowed, Model, Pick, Reason};
use crate::taste::Taste;

/// After each run of this many similar songs, an artist's others count less.
const ARTIST_RUN: usize = 3;

impl Model {
    /// The songs most like the seeds, without the seeds themselves. A song that has nothing in
    /// common with them is left out.
    pub fn similar_songs(&self, seeds: &Taste, count: usize, allowed: Allowed) -> Vec<Pick> {
        let profile = self.profile(&seeds.favoured(&self.catalog));
        let scores = profile.scores(seeds);
        let artists = &self.catalog.artists;

        let mut counts = vec![0_usize; artists.keys.len()];
        let mut found = Vec::new();
        let mut with_full_score = 0;
        for song in best_first(&scores, |_| 0) {
            let pick = profile.explain(song);
            if !is_related(&pick) || seeds.contains(pick.song) || !allowed(pick.song) {
                continue;
            }

            let before = artists.of_song.row(song).map(|artist| counts[artist]).max().unwrap_or(0);
            for artist in artists.of_song.row(song) {
                counts[artist] += 1;
            }
            found.push((scores[song] / (1 + before / ARTIST_RUN) as f32, pick));

            // No later song can overtake one that has its full score.
            if before < ARTIST_RUN {
                with_full_score += 1;
            }
            if with_full_score >= count {
                break;
            }
        }

        found.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        found.into_iter().take(count).map(|(_, pick)| pick).collect()
    }

    /// The artists most like one, among those who have an allowed song.
    pub fn similar_artists(&self, artist: u64, count: usize, allowed: Allowed) -> Vec<u64> {
        let ids = &self.catalog.ids;
        let artists = &self.catalog.artists;
        let keys = |song| artists.of_song.row(song).map(|index| artists.keys[index]);
        let own = (0..ids.len()).filter(|song| keys(*song).any(|key| key == artist));
        let seeds = Taste::of(own.map(|song| ids[song]));
        let profile = self.profile(&seeds.favoured(&self.catalog));

        let mut is_listed: Vec<_> = artists.keys.iter().map(|key| *key == artist).collect();
        let mut similar = Vec::new();
        for song in best_first(&profile.scores(&seeds), |_| 0) {
            if similar.len() >= count {
                break;
            }
            if !is_related(&profile.explain(song)) || !allowed(ids[song]) {
                continue;
            }
            for index in artists.of_song.row(song) {
                if !is_listed[index] {
                    is_listed[index] = true;
                    similar.push(artists.keys[index]);
                }
            }
        }
        similar.truncate(count);
        similar
    }

    /// Multiplies each score by a factor from 0.5 to 1, which depends only on `random` and the
    /// song's id.
    pub(crate) fn vary(&self, scores: &mut [f32], random: u64) {
        for (score, id) in scores.iter_mut().zip(&self.catalog.ids) {
            *score *= 0.5 + 0.5 * uniform(random, u64::from(*id));
        }
    }
}

fn is_related(pick: &Pick) -> bool {
    !matches!(pick.reason, Reason::Popular | Reason::Variety)
}

/// Indexes by the lowest tier, then by the highest score. Only what is taken gets sorted.
pub(crate) fn best_first<F: Fn(usize) -> u32>(
    scores: &[f32],
    tier: F,
) -> impl Iterator<Item = usize> + use<F> {
    // Floats that are not negative order as their bits do.
    let key = |index: usize| {
        let inverted_tier = !tier(index);
        u64::from(inverted_tier) << 32 | u64::from(scores[index].to_bits())
    };
    let mut heap: BinaryHeap<_> = (0..scores.len()).map(|at| (key(at), Reverse(at))).collect();
    std::iter::from_fn(move || heap.pop().map(|(_, Reverse(index))| index))
}

/// Draw number `draw` of SplitMix64, from 0 to below 1.
pub(crate) fn uniform(seed: u64, draw: u64) -> f32 {
    let mut bits = seed.wrapping_add(draw.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (bits >> 40) as f32 / (1 << 24) as f32
}
