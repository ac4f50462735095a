//! Scores every song for a taste. The weights of genre and popularity were chosen with
//! `scripts/bench recommend --valid`.

use std::sync::Arc;

use crate::catalog::Catalog;
use crate::lists::Lists;
use crate::rows::Rows;
use crate::sound::Sound;
use crate::taste::Taste;

/// The weight of tags and popularity while there are no tastes.
const PRIOR: f32 = 0.1;
/// With this many tastes, that weight is halved.
const HALF_TASTES: f32 = 100.0;
/// The listeners that every song starts with, so that unplayed ones have a chance.
const BASE_LISTENERS: f32 = 0.2;
/// The most popular song of another genre, relative to an unplayed song of the favourite genre.
const OTHER_GENRE: f32 = 0.15;
/// How much more a prediction counts in the favourite genre.
const GENRE_BOOST: f32 = 0.4;
const SAME_ARTIST: f32 = 0.03;
const SAME_ALBUM: f32 = 0.01;
/// Songs this many years apart are half as close.
const ERA_YEARS: f32 = 8.0;
/// Years and sounds are compared with this many songs of the taste.
const EXAMPLES_MAX: usize = 4;
/// The closeness in year or sound when either side is unknown.
const NEUTRAL: f32 = 0.5;
/// Above this closeness, the year or the sound counts as a reason for a pick.
const CLOSE: f32 = 0.7;
/// A smaller prediction may be a rounding error.
const PREDICTION_MIN: f32 = 1e-4;

/// Whether a song may be recommended. It is asked about the best songs first, until there are
/// enough.
pub type Allowed<'a> = &'a dyn Fn(u32) -> bool;

/// A recommended song.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pick {
    /// Its id.
    pub song: u32,
    /// Why it was recommended.
    pub reason: Reason,
}

/// What connects a song to a taste. It names no person and no other song.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// This artist of the song.
    Artist(u64),
    /// This genre of the song.
    Genre(u64),
    /// Its album.
    Album,
    /// Similar tastes have it, or its artist.
    PlayedTogether,
    /// Its tempo and timbre.
    Sound,
    /// Its year.
    Era,
    /// Nothing connects it, but several tastes have it.
    Popular,
    /// Nothing connects it.
    Variety,
}

/// A catalog and everybody's tastes.
#[derive(Debug)]
pub struct Model {
    pub(crate) catalog: Arc<Catalog>,
    songs: Lists,
    /// Tastes share artists long before they share songs.
    artists: Lists,
    listeners: Vec<f32>,
    /// Each song's popularity, times the weight that tags and popularity have with this much data.
    priors: Vec<f32>,
    /// The affinity that every genre starts with.
    base_affinity: f32,
}

/// How a taste relates to the catalog.
pub(crate) struct Profile<'a> {
    model: &'a Model,
    pub genres: Vec<f32>,
    artists: Vec<f32>,
    albums: Vec<f32>,
    predicted_songs: Vec<f32>,
    predicted_artists: Vec<f32>,
    years: Vec<u32>,
    sounds: Vec<Sound>,
}

impl Model {
    /// Takes one taste for each person and each playlist.
    pub fn new(catalog: Arc<Catalog>, tastes: &[Taste]) -> Self {
        let indexes = |taste: &Taste| -> Vec<u32> {
            taste.favoured(&catalog).iter().map(|(song, _)| *song as u32).collect()
        };
        let songs = Rows::new(tastes.iter().map(indexes).filter(|songs| !songs.is_empty()));
        let credits = &catalog.artists.of_song;
        let artists = Rows::new((0..songs.count()).map(|list| {
            songs.row(list).flat_map(|song| credits.row(song)).map(|artist| artist as u32).collect()
        }));

        let weight = PRIOR * HALF_TASTES / (HALF_TASTES + songs.count() as f32);
        let songs = Lists::new(songs, catalog.ids.len());
        let artists = Lists::new(artists, catalog.artists.keys.len());

        let listeners = songs.counts();
        let fans = artists.counts();
        let most = listeners.iter().chain(&fans).copied().fold(0.0, f32::max);
        let priors = listeners.iter().enumerate().map(|(song, own)| {
            let mean = (own + credits.highest(song, &fans)) / 2.0;
            weight * (BASE_LISTENERS + mean) / (BASE_LISTENERS + most)
        });
        let base_affinity = OTHER_GENRE * BASE_LISTENERS / (BASE_LISTENERS + most);

        Self { priors: priors.collect(), base_affinity, catalog, songs, artists, listeners }
    }

    /// Prepares the scoring of songs for a taste. `favoured` has the indexes of its songs, with
    /// their weights.
    pub(crate) fn profile(&self, favoured: &[(usize, f32)]) -> Profile<'_> {
        let catalog = &self.catalog;
        let mut heaviest = favoured.to_vec();
        heaviest.sort_by(|(_, a), (_, b)| b.total_cmp(a));
        let heaviest_weight = heaviest.first().map_or(1.0, |(_, weight)| *weight);
        let mut query = vec![0.0; catalog.ids.len()];
        for (song, weight) in favoured {
            query[*song] = weight / heaviest_weight;
        }

        let artists = catalog.artists.affinities(favoured);
        let years = heaviest.iter().map(|(song, _)| catalog.years[*song]).filter(|year| *year != 0);
        let sounds = heaviest.iter().filter_map(|(song, _)| catalog.sounds[*song]);
        Profile {
            model: self,
            genres: catalog.genres.affinities(favoured),
            albums: catalog.albums.affinities(favoured),
            predicted_songs: self.songs.predict(&query),
            predicted_artists: self.artists.predict(&artists),
            artists,
            years: years.take(EXAMPLES_MAX).collect(),
            sounds: sounds.take(EXAMPLES_MAX).collect(),
        }
    }
}

impl Profile<'_> {
    /// A score for each song, never negative, with the skips of `taste` counted against it.
    pub fn scores(&self, taste: &Taste) -> Vec<f32> {
        let catalog = &self.model.catalog;
        let mut scores: Vec<_> = (0..catalog.ids.len()).map(|song| self.score(song)).collect();
        for (song, factor) in taste.penalties(catalog) {
            scores[song] *= factor;
        }
        scores
    }

    /// A song with the first reason that applies to it.
    pub fn explain(&self, song: usize) -> Pick {
        let catalog = &self.model.catalog;
        let predicted = self.predicted(song);
        let affinity = catalog.genres.of_song.highest(song, &self.genres);
        let is_predicted = predicted > PREDICTION_MIN.max(affinity * self.model.priors[song]);

        let reasons = [
            catalog.artists.shared(song, &self.artists).map(Reason::Artist),
            catalog.albums.shared(song, &self.albums).map(|_| Reason::Album),
            is_predicted.then_some(Reason::PlayedTogether),
            catalog.genres.shared(song, &self.genres).map(Reason::Genre),
            (self.sound(song) > CLOSE).then_some(Reason::Sound),
            (self.era(song) > CLOSE).then_some(Reason::Era),
            (self.model.listeners[song] > 1.0).then_some(Reason::Popular),
        ];
        Pick {
            song: catalog.ids[song],
            reason: reasons.into_iter().flatten().next().unwrap_or(Reason::Variety),
        }
    }

    fn score(&self, song: usize) -> f32 {
        let catalog = &self.model.catalog;
        let genre = catalog.genres.of_song.highest(song, &self.genres);
        let sum = self.predicted(song) * (1.0 + GENRE_BOOST * genre)
            + self.model.priors[song] * (self.model.base_affinity + genre)
            + SAME_ARTIST * catalog.artists.of_song.highest(song, &self.artists)
            + SAME_ALBUM * catalog.albums.of_song.highest(song, &self.albums);
        sum * (1.0 + self.era(song)) * (1.0 + self.sound(song))
    }

    fn predicted(&self, song: usize) -> f32 {
        let artist = self.model.catalog.artists.of_song.highest(song, &self.predicted_artists);
        (self.predicted_songs[song].max(0.0) + artist) / 2.0
    }

    fn era(&self, song: usize) -> f32 {
        let year = self.model.catalog.years[song];
        if year == 0 {
            return NEUTRAL;
        }

        let gap = self.years.iter().map(|other| other.abs_diff(year)).min();
        gap.map_or(NEUTRAL, |gap| ERA_YEARS / (ERA_YEARS + gap as f32))
    }

    fn sound(&self, song: usize) -> f32 {
        let sound = self.model.catalog.sounds[song];
        sound.and_then(|sound| sound.closeness(&self.sounds)).unwrap_or(NEUTRAL)
    }
}
