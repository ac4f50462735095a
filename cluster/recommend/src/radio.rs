//! Picks the next song of a radio.

use crate::catalog::Catalog;
use crate::model::{Allowed, Model, Pick};
use crate::ranking::{best_first, uniform};
use crate::taste::Taste;

/// An artist returns within this many songs only if no other is left, and is less likely for
/// `ARTIST_FADE` songs.
const ARTIST_GAP: u32 = 3;
const ARTIST_FADE: u32 = 12;
const RECENT_MAX: usize = 1000;
/// This share of picks prefers songs outside the taste, whose own songs then count `FAMILIAR`
/// times.
const DISCOVERY: f32 = 0.33;
const FAMILIAR: f32 = 0.1;
/// The song in focus gains this many times the weight of the whole taste.
const FOCUS_FACTOR: f32 = 3.0;
/// Draws up to `u32::MAX` belong to songs.
const FOCUS_DRAW: u64 = 1 << 32;
const DISCOVERY_DRAW: u64 = FOCUS_DRAW + 1;

impl Model {
    /// The next song for a taste, which may be empty. `recent` is what was played and queued,
    /// oldest first.
    ///
    /// A recent song repeats only if no other is allowed. `None`: no song is allowed.
    pub fn pick(
        &self,
        taste: &Taste,
        recent: &[u32],
        random: u64,
        allowed: Allowed,
    ) -> Option<Pick> {
        let catalog = &self.catalog;
        let mut favoured = taste.favoured(catalog);
        focus(&mut favoured, uniform(random, FOCUS_DRAW));
        let profile = self.profile(&favoured);

        let mut scores = profile.scores(taste);
        self.vary(&mut scores, random);
        if uniform(random, DISCOVERY_DRAW) < DISCOVERY {
            for (song, _) in &favoured {
                scores[*song] *= FAMILIAR;
            }
        }

        // Tiers order songs by how recently they were played, and then by how recently their artist
        // was.
        let mut tiers = repeat_tiers(catalog, recent);
        let artist_ages = artist_ages(catalog, recent);
        for (song, (score, tier)) in scores.iter_mut().zip(&mut tiers).enumerate() {
            let ages = catalog.artists.of_song.row(song).map(|artist| artist_ages[artist]);
            let age = ages.min().unwrap_or(ARTIST_FADE);
            *score *= (1 + age) as f32;
            *tier = *tier * (ARTIST_GAP + 1) + ARTIST_GAP.saturating_sub(age);
        }

        let song =
            best_first(&scores, |song| tiers[song]).find(|song| allowed(catalog.ids[*song]))?;
        Some(profile.explain(song))
    }
}

/// Gives most of the weight to one song, drawn by weight, so that picks cover all of a taste and
/// not only its main genre.
fn focus(favoured: &mut [(usize, f32)], draw: f32) {
    let total: f32 = favoured.iter().map(|(_, weight)| weight).sum();
    let mut left = draw * total;
    for (_, weight) in favoured {
        left -= *weight;
        if left < 0.0 {
            *weight += FOCUS_FACTOR * total;
            return;
        }
    }
}

/// 0 for songs that are not recent, and higher for later ones. The oldest third share a tier, so a
/// small library does not loop.
fn repeat_tiers(catalog: &Catalog, recent: &[u32]) -> Vec<u32> {
    let mut tiers = vec![0; catalog.ids.len()];
    let songs = recent.iter().rev().take(RECENT_MAX).filter_map(|id| catalog.index(*id));

    // The most recent song comes first. Until the tiers are assigned, 1 marks a song as seen.
    let mut distinct = Vec::new();
    for song in songs {
        if tiers[song] == 0 {
            tiers[song] = 1;
            distinct.push(song);
        }
    }

    for (position, song) in distinct.iter().rev().enumerate() {
        tiers[*song] = (position + 1).max(distinct.len() / 3) as u32;
    }
    tiers
}

/// How many songs came after each artist's last.
fn artist_ages(catalog: &Catalog, recent: &[u32]) -> Vec<u32> {
    let mut ages = vec![ARTIST_FADE; catalog.artists.keys.len()];
    for (age, id) in (0..ARTIST_FADE).zip(recent.iter().rev()) {
        let Some(song) = catalog.index(*id) else { continue };
        for artist in catalog.artists.of_song.row(song) {
            ages[artist] = ages[artist].min(age);
        }
    }
    ages
}
