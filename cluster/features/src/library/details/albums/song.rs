//! One file, as it is compared with the others of its album title.

use std::ops::RangeInclusive;

use jam_proto::library::Item;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, Grouping, ItemDetails};
use jam_search::fold;

use super::artists::take_implied;
use crate::library::details::credits::plain_name;
use crate::library::details::hash;

/// Encoders pad, and rips differ in their gaps.
const LENGTH_TOLERANCE_MS: u32 = 3000;
/// ID3v1 has 30 bytes for a title, and a space at the cut is trimmed.
const CUT_TITLE_LENGTHS: RangeInclusive<usize> = 28..=30;
const REMARK_STARTS: [&str; 8] = ["(", "[", "（", " - ", " – ", " / ", " feat", " ft."];
const LOSSLESS: [&str; 8] = ["alac", "ape", "dsd", "dsf", "flac", "pcm", "wavpack", "wv"];
/// Above any bitrate in kbit/s.
const LOSSLESS_QUALITY: u32 = 1 << 20;

/// The disc and the number. A song without a number has a hash of its title instead.
pub(super) type Position = (u32, u64);

pub(super) struct Song<'a> {
    pub item: &'a Item,
    /// As they are stored, but without `implied_artists`.
    pub tags: Box<ItemDetails>,
    /// The album artists that the last regrouping gave it.
    pub implied_artists: Vec<Credit>,
    pub own: Grouping,
    /// In the album that it is being grouped into.
    pub disc: u32,
    /// Other songs move with their folder, so that old ids lead on, but contradict nothing.
    pub is_present: bool,
    kbps: u32,
}

/// The same for all spellings of an artist's name, on which the rips of one album often disagree.
pub(super) fn artist_key(artist: &Credit) -> u64 {
    hash(&[plain_name(&artist.name).as_bytes()])
}

/// Whether `short` is `long` as an old tag cuts it, or without a remark that a shop appends.
fn is_shortened(short: &str, long: &str) -> bool {
    let is_cut =
        [short.len(), short.chars().count()].iter().any(|it| CUT_TITLE_LENGTHS.contains(it));
    let (short, long) = (fold(short), long.to_ascii_lowercase());
    let mut remarks = REMARK_STARTS.iter().flat_map(|start| long.match_indices(start));
    is_cut && fold(&long).starts_with(&short) || remarks.any(|(at, _)| fold(&long[..at]) == short)
}

impl<'a> Song<'a> {
    pub fn new(state: &Shard, item: &'a Item, details: ItemDetails) -> Option<Self> {
        let mut tags = Box::new(details);
        let implied_artists = take_implied(&mut tags);
        let bytes = match &tags.file {
            // The size of an image says nothing about one of its tracks.
            Some(file) if (file.cue_start, file.cue_end) != (0, 0) => 0,
            Some(file) => file.bytes,
            None => item.track.and_then(|id| state.track(&id)).map_or(0, |track| track.bytes),
        };
        let kbps = bytes.saturating_mul(8) / u64::from(tags.length_ms.max(1));
        let (own, kbps) = (tags.grouping?, kbps.min(u16::MAX.into()) as u32);
        Some(Self {
            item,
            own,
            disc: own.disc,
            is_present: !item.is_missing && !item.is_hidden,
            kbps,
            tags,
            implied_artists,
        })
    }

    pub fn position(&self) -> Position {
        let number = match self.tags.number {
            0 => hash(&[fold(&self.tags.title).as_bytes()]),
            number => number.into(),
        };
        (self.disc.max(1), number)
    }

    pub fn year(&self) -> Option<u16> {
        self.tags.date.get(..4)?.parse().ok()
    }

    /// The key of its first artist; 0: it has none.
    pub fn lead(&self) -> u64 {
        self.tags.artists.first().map_or(0, artist_key)
    }

    /// Whether a song at the same position is the same recording. A wrong yes hides a song, so
    /// title, artist and length must agree.
    pub fn is_same(&self, other: &Song) -> bool {
        let (one, two) = (&self.tags, &other.tags);
        let is_recoded = self.is_encoded_unlike(other);
        let overlap = |one: &str, two: &str| {
            let (one, two) = (fold(one), fold(two));
            one.starts_with(&two) || two.starts_with(&one)
        };
        let has_title = fold(&one.title) == fold(&two.title)
            || is_recoded
                && (is_shortened(&one.title, &two.title) || is_shortened(&two.title, &one.title));
        // What is left of an unfinished download is shorter.
        let has_length = one.length_ms.abs_diff(two.length_ms) <= LENGTH_TOLERANCE_MS
            || one.number > 0 && self.item.is_missing != other.item.is_missing;
        // Untitled tracks, and the parts of a book, may agree in all of that.
        let is_distinctive = one.number > 0 && one.spoken.is_none()
            || is_recoded
            || one.fingerprint() != 0 && one.fingerprint() == two.fingerprint();
        has_title
            && has_length
            && is_distinctive
            && (self.lead() == other.lead() || overlap(&one.artist, &two.artist))
    }

    /// Another codec, or a bitrate that is a quarter higher.
    pub fn is_encoded_unlike(&self, other: &Song) -> bool {
        self.tags.codec != other.tags.codec
            || self.kbps.max(other.kbps) * 4 > self.kbps.min(other.kbps) * 5
    }

    /// Lossless above lossy, and then the bitrate, weighted by roughly how much a codec makes of
    /// it.
    pub fn quality(&self) -> u32 {
        let weighted = match self.tags.codec.as_str() {
            _ if self.item.is_missing => return 0,
            "pcm" => self.kbps / 3,
            "opus" | "he-aac" => self.kbps * 3 / 2,
            "aac" | "vorbis" => self.kbps * 5 / 4,
            _ => self.kbps,
        };
        1 + weighted
            + if LOSSLESS.contains(&self.tags.codec.as_str()) { LOSSLESS_QUALITY } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_that_only_begins_like_another_is_another_song() {
        let long = "Concerto for Two Violins in D Minor: Largo";
        for (short, long, is_same) in [
            (&long[..30], long, true),
            ("Anchor", "Anchor - 2011 Remaster", true),
            ("Anchor (Live)", "Anchor (Live) [Bonus Track]", true),
            ("Déjà Vu", "Deja Vu Feat. Kit", true),
            ("Concerto for Two Violins in D Minor", long, false),
            ("Caves, Desert", "Caves, Desert, Jungle", false),
            ("Part I", "Part II", false),
            ("Rain", "Rainbow (Live)", false),
        ] {
            assert_eq!(is_shortened(short, long), is_same, "{short}");
        }
    }
}
