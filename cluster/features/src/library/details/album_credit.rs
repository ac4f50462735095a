//! Whose an album is.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;

use super::credits::without_guests;

/// Finds the artists of an album from its songs: its album artists, or else those who are credited
/// on more than half.
#[derive(Default)]
pub(crate) struct AlbumCredit {
    tagged: Option<(String, Vec<Credit>)>,
    /// Those with an artist.
    songs: usize,
    /// How many songs each artist has, not counting those as a guest.
    counts: BTreeMap<u64, usize>,
    /// The credits of the songs, without immediate repeats.
    credits: Vec<(String, Vec<Credit>)>,
}

impl AlbumCredit {
    pub fn add(&mut self, song: &ItemDetails) {
        if self.tagged.is_some() {
            return;
        }
        if !song.album_artist.is_empty() {
            let (name, artists) = without_guests(&song.album_artist, &song.album_artists);
            self.tagged = Some((name.to_owned(), artists.to_vec()));
        } else if !song.artists.is_empty() {
            let (name, artists) = without_guests(&song.artist, &song.artists);
            self.songs += 1;
            artists.iter().for_each(|artist| *self.counts.entry(artist.key).or_default() += 1);
            if self.credits.last().is_none_or(|last| last.0 != name) {
                self.credits.push((name.to_owned(), artists.to_vec()));
            }
        }
    }

    /// The credit and its artists. `None`: it is a compilation.
    pub fn finish(self) -> Option<(String, Vec<Credit>)> {
        if self.tagged.is_some() || self.songs == 0 {
            return Some(self.tagged.unwrap_or_default());
        }
        let is_usual = |artist: &Credit| self.counts[&artist.key] * 2 > self.songs;
        let whole = self.credits.iter().filter(|(_, artists)| artists.iter().all(is_usual));
        let fullest = whole.min_by_key(|(name, artists)| (Reverse(artists.len()), name.len()));
        fullest.cloned().or_else(|| {
            let mut artists = self.credits.iter().flat_map(|(_, artists)| artists);
            // Duets are often credited as `Ann & Bo`, which is never split.
            let shortest = artists.clone().min_by_key(|artist| artist.name.len());
            let in_all = shortest.filter(|artist| {
                let name = format!(" {} ", fold(&artist.name));
                self.credits.iter().all(|(credit, _)| format!(" {} ", fold(credit)).contains(&name))
            });
            artists.find(|it| is_usual(it)).or(in_all).map(|it| (it.name.clone(), vec![it.clone()]))
        })
    }
}
