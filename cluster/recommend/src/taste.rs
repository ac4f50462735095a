//! What speaks for and against each song, for one person, playlist or set of seeds.

use std::collections::BTreeMap;

use crate::catalog::Catalog;

/// The weights of the signals, in plays.
const LIKE: f32 = 4.0;
const LISTED: f32 = 1.0;
const SKIP: f32 = 2.0;

/// A person, a playlist, or the seeds of a radio.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Taste(BTreeMap<u32, Signals>);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Signals {
    plays: u32,
    skips: u32,
    is_liked: bool,
    is_listed: bool,
}

impl Signals {
    fn in_favour(self) -> f32 {
        let like = if self.is_liked { LIKE } else { 0.0 };
        self.plays as f32 + like + self.listed_weight()
    }

    fn listed_weight(self) -> f32 {
        if self.is_listed { LISTED } else { 0.0 }
    }

    /// A skipped seed is still a seed. The square root keeps a song on repeat from becoming the
    /// whole taste.
    fn weight(self) -> f32 {
        (self.in_favour() - SKIP * self.skips as f32).max(self.listed_weight()).sqrt()
    }
}

impl Taste {
    /// Seeds, or the songs of a playlist.
    pub fn of(songs: impl IntoIterator<Item = u32>) -> Self {
        let mut taste = Self::default();
        for song in songs {
            taste.list(song);
        }
        taste
    }

    /// Adds plays of a song.
    pub fn play(&mut self, song: u32, times: u32) {
        let plays = &mut self.0.entry(song).or_default().plays;
        *plays = plays.saturating_add(times);
    }

    /// Adds skips, which count against a song.
    pub fn skip(&mut self, song: u32, times: u32) {
        let skips = &mut self.0.entry(song).or_default().skips;
        *skips = skips.saturating_add(times);
    }

    /// Marks a song as liked.
    pub fn like(&mut self, song: u32) {
        self.0.entry(song).or_default().is_liked = true;
    }

    /// Marks a song as a seed, or as part of the person's playlists.
    pub fn list(&mut self, song: u32) {
        self.0.entry(song).or_default().is_listed = true;
    }

    /// Whether it favours no song.
    pub fn is_empty(&self) -> bool {
        !self.0.values().any(|signals| signals.weight() > 0.0)
    }

    pub(crate) fn contains(&self, song: u32) -> bool {
        self.0.contains_key(&song)
    }

    pub(crate) fn has_heard(&self, song: u32) -> bool {
        self.0.get(&song).is_some_and(|signals| signals.plays > 0 || signals.skips > 0)
    }

    /// The favoured songs with their weights, by index.
    pub(crate) fn favoured(&self, catalog: &Catalog) -> Vec<(usize, f32)> {
        let songs =
            self.0.iter().filter_map(|(id, signals)| Some((catalog.index(*id)?, signals.weight())));
        songs.filter(|(_, weight)| *weight > 0.0).collect()
    }

    /// The skipped songs, each with a factor for its score: 1/27 after one skip of a song that was
    /// never played.
    pub(crate) fn penalties(&self, catalog: &Catalog) -> impl Iterator<Item = (usize, f32)> {
        self.0.iter().filter(|(_, signals)| signals.skips > 0).filter_map(|(id, signals)| {
            let in_favour = 1.0 + signals.in_favour();
            let kept = in_favour / (in_favour + SKIP * signals.skips as f32);
            Some((catalog.index(*id)?, kept * kept * kept))
        })
    }
}
