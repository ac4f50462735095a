//! Daily and weekly mixes.

use std::collections::BTreeMap;

use crate::model::{Allowed, Model, Pick, Profile};
use crate::ranking::best_first;
use crate::taste::Taste;

const DAILY_MIXES_MIN: usize = 3;
/// The replicated state stores no more.
const DAILY_MIXES_MAX: usize = 6;
/// A catalog gets one more daily mix for each this many songs, which leaves each mix enough to
/// change from day to day.
const SONGS_PER_FURTHER_MIX: usize = 1_000;
const SONGS: usize = 30;
/// Exceeded only if a mix would be short otherwise.
const SONGS_PER_ARTIST: usize = 3;
/// A genre with fewer songs gets no mix of its own.
const GENRE_SONGS_MIN: usize = 3;
const GENRES_TRIED_MAX: usize = 12;

/// One daily mix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mix {
    /// The genre of all its songs, if it has one.
    pub genre: Option<u64>,
    /// In playing order.
    pub songs: Vec<Pick>,
}

impl Model {
    /// Mixes of up to 30 songs, one for each main genre of a taste, or of the catalog if the taste
    /// is empty. There are up to three, and up to six in a large catalog. Without genres there is
    /// one mix.
    pub fn daily_mixes(&self, taste: &Taste, random: u64, allowed: Allowed) -> Vec<Mix> {
        let ids = &self.catalog.ids;
        let genres = &self.catalog.genres;
        let favoured = taste.favoured(&self.catalog);
        let profile = self.profile(&favoured);
        let mut scores = profile.scores(taste);
        self.vary(&mut scores, random);

        let affinities = match favoured.is_empty() {
            true => genres.affinities(&scores.iter().copied().enumerate().collect::<Vec<_>>()),
            false => profile.genres.clone(),
        };
        let ranked: Vec<_> = best_first(&scores, |_| 0).collect();

        let mut mixes = Vec::<Mix>::new();
        let wanted = DAILY_MIXES_MAX.min(DAILY_MIXES_MIN + ids.len() / SONGS_PER_FURTHER_MIX);
        for genre in best_first(&affinities, |_| 0).take(GENRES_TRIED_MAX) {
            if mixes.len() == wanted || affinities[genre] == 0.0 {
                break;
            }

            let is_new = |id| mixes.iter().flat_map(|mix| &mix.songs).all(|pick| pick.song != id);
            let songs = ranked.iter().copied().filter(|song| {
                genres.of_song.row(*song).any(|other| other == genre) && is_new(ids[*song])
            });
            let songs = self.compose(&profile, songs, allowed);
            if songs.len() >= GENRE_SONGS_MIN {
                mixes.push(Mix { genre: Some(genres.keys[genre]), songs });
            }
        }

        if mixes.is_empty() {
            let songs = self.compose(&profile, ranked.into_iter(), allowed);
            if !songs.is_empty() {
                mixes.push(Mix { genre: None, songs });
            }
        }
        mixes
    }

    /// Up to 30 songs that suit a taste, and that it has neither played nor skipped.
    pub fn weekly_mix(&self, taste: &Taste, random: u64, allowed: Allowed) -> Vec<Pick> {
        let ids = &self.catalog.ids;
        let profile = self.profile(&taste.favoured(&self.catalog));
        let mut scores = profile.scores(taste);
        self.vary(&mut scores, random);

        // Liked and listed songs are no discoveries, so they come last.
        let ranked = best_first(&scores, |song| u32::from(taste.contains(ids[song])));
        self.compose(&profile, ranked.filter(|song| !taste.has_heard(ids[*song])), allowed)
    }

    /// Takes the best songs, and orders them so that their artists take turns.
    fn compose(
        &self,
        profile: &Profile,
        ranked: impl Iterator<Item = usize>,
        allowed: Allowed,
    ) -> Vec<Pick> {
        let mut counts = BTreeMap::new();
        let mut songs = Vec::new();
        let mut within_limit = 0;
        for song in ranked {
            let artist = self.catalog.artists.of_song.row(song).next();
            // How many songs of this artist were taken before.
            let turn = artist.and_then(|artist| counts.get(&artist).copied()).unwrap_or(0);
            if turn < SONGS && allowed(self.catalog.ids[song]) {
                if let Some(artist) = artist {
                    counts.insert(artist, turn + 1);
                }
                songs.push((turn, song));
                if turn < SONGS_PER_ARTIST {
                    within_limit += 1;
                }
            }
            if within_limit == SONGS {
                break;
            }
        }

        songs.sort_by_key(|(turn, _)| *turn);
        songs.iter().take(SONGS).map(|(_, song)| profile.explain(*song)).collect()
    }
}
