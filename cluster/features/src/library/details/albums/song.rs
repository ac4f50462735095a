//! One file, as it is compared with the others of its album title.

use std::ops::RangeInclusive;

use jam_proto::library::{Item, Likeness};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, Grouping, ItemDetails};
use jam_search::fold;

use super::artists::take_implied;
use crate::library::details::credits::plain_name;
use crate::library::details::hash;

/// Two files of one song may differ this much in length, because encoders add padding and rips
/// differ in their gaps.
const LENGTH_TOLERANCE_MS: u32 = 3000;
/// ID3v1 has 30 bytes for a title, and a space at the cut is trimmed.
const CUT_TITLE_LENGTHS: RangeInclusive<usize> = 28..=30;
const REMARK_STARTS: [&str; 8] = ["(", "[", "（", " - ", " – ", " / ", " feat", " ft."];
const LOSSLESS: [&str; 8] = ["alac", "ape", "dsd", "dsf", "flac", "pcm", "wavpack", "wv"];
/// The quality that a lossless codec adds, which is above any bitrate in kbit/s.
const LOSSLESS_QUALITY: u32 = 1 << 20;

/// Where a song is on its album.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub disc: u32,
    /// The track number. A song without one has a hash of its title instead.
    pub number: u64,
}

pub(super) struct Song<'a> {
    pub item: &'a Item,
    /// The details as they are stored, but without `implied_artists`.
    pub tags: Box<ItemDetails>,
    /// The album artists that the last regrouping gave it.
    pub implied_artists: Vec<Credit>,
    /// What its own file says about its album.
    pub grouping: Grouping,
    /// Its disc in the album that it is being grouped into.
    pub disc: u32,
    /// False for a missing or hidden song. Such a song moves with its folder, so that old ids still
    /// resolve, but it never conflicts with another song.
    pub is_present: bool,
    kbps: u32,
}

/// A key that is the same for all spellings of an artist's name, on which the rips of one album
/// often disagree.
pub(super) fn artist_key(artist: &Credit) -> u64 {
    hash(&[plain_name(&artist.name).as_bytes()])
}

/// Whether `short` is `long` cut off by an ID3v1 tag, or without a remark that a shop appends.
fn is_shortened(short: &str, long: &str) -> bool {
    let is_cut = CUT_TITLE_LENGTHS.contains(&short.len())
        || CUT_TITLE_LENGTHS.contains(&short.chars().count());
    let short = fold(short);
    let long = long.to_ascii_lowercase();
    if is_cut && fold(&long).starts_with(&short) {
        return true;
    }

    let mut remarks = REMARK_STARTS.iter().flat_map(|start| long.match_indices(start));
    remarks.any(|(at, _)| fold(&long[..at]) == short)
}

impl<'a> Song<'a> {
    /// Returns `None` for an entry without a `grouping`.
    pub fn new(state: &Shard, item: &'a Item, details: ItemDetails) -> Option<Self> {
        let mut tags = Box::new(details);
        let implied_artists = take_implied(&mut tags);
        let grouping = tags.grouping?;

        let bytes = match &tags.file {
            // The size of a disc image says nothing about one of its cue tracks.
            Some(file) if file.cue_start != 0 || file.cue_end != 0 => 0,
            Some(file) => file.bytes,
            None => item.track.and_then(|id| state.track(&id)).map_or(0, |track| track.bytes),
        };
        let kbps = bytes.saturating_mul(8) / u64::from(tags.length_ms.max(1));
        let kbps = kbps.min(u16::MAX.into()) as u32;

        Some(Self {
            item,
            grouping,
            disc: grouping.disc,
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
        Position { disc: self.disc.max(1), number }
    }

    pub fn year(&self) -> Option<u16> {
        self.tags.date.get(..4)?.parse().ok()
    }

    /// The key of its first artist, or 0 if it has none.
    pub fn lead_artist(&self) -> u64 {
        self.tags.artists.first().map_or(0, artist_key)
    }

    /// Whether a song at the same position is the same recording. A false positive hides a song, so
    /// title, artist and length must agree.
    pub fn is_same(&self, other: &Song) -> bool {
        let ours = &self.tags;
        let theirs = &other.tags;
        if self.is_unknown_rip() || other.is_unknown_rip() {
            let files = self.likeness().zip(other.likeness());
            return files.is_some_and(|(ours, theirs)| ours.is_same_recording(&theirs));
        }

        let is_recoded = self.is_encoded_unlike(other);
        // Tracks that are only numbered may be any songs.
        let is_numbered = ours.number > 0 && !Likeness::has_placeholder_names(ours);

        let same_title = fold(&ours.title) == fold(&theirs.title)
            || (is_recoded
                && (is_shortened(&ours.title, &theirs.title)
                    || is_shortened(&theirs.title, &ours.title)));
        // The lengths may differ if one file is missing, because an unfinished download is shorter.
        let same_length = ours.length_ms.abs_diff(theirs.length_ms) <= LENGTH_TOLERANCE_MS
            || (is_numbered && self.item.is_missing != other.item.is_missing);
        // Untitled tracks, and the parts of a book, may agree in title and length and still differ.
        let is_distinctive = (is_numbered && ours.spoken.is_none())
            || is_recoded
            || (ours.fingerprint() != 0 && ours.fingerprint() == theirs.fingerprint());

        same_title && same_length && is_distinctive && self.has_artist_of(other)
    }

    /// Every CD that is ripped without a lookup has the same album, numbers and titles.
    fn is_unknown_rip(&self) -> bool {
        Likeness::has_placeholder_names(&self.tags) && fold(&self.tags.album).starts_with("unknown")
    }

    fn likeness(&self) -> Option<Likeness> {
        Some(Likeness::new(self.item.source?, &self.tags))
    }

    /// Whether both have the same first artist, or one credit begins with the words of the other.
    fn has_artist_of(&self, other: &Song) -> bool {
        if self.lead_artist() == other.lead_artist() {
            return true;
        }

        let ours = fold(&self.tags.artist);
        let theirs = fold(&other.tags.artist);
        let begins_with = |long: &str, short: &str| {
            let is_cut = short.is_empty() || CUT_TITLE_LENGTHS.contains(&short.len());
            long.strip_prefix(short)
                .is_some_and(|rest| is_cut || rest.is_empty() || rest.starts_with(' '))
        };
        begins_with(&ours, &theirs) || begins_with(&theirs, &ours)
    }

    /// Whether the codecs differ, or one bitrate is more than a quarter higher than the other.
    pub fn is_encoded_unlike(&self, other: &Song) -> bool {
        self.tags.codec != other.tags.codec
            || self.kbps.max(other.kbps) * 4 > self.kbps.min(other.kbps) * 5
    }

    /// Ranks the encodings of a song. Lossless ones are best. Then the bitrate decides, weighted by
    /// the approximate efficiency of the codec. A missing file has the quality 0.
    pub fn quality(&self) -> u32 {
        if self.item.is_missing {
            return 0;
        }

        let codec = self.tags.codec.as_str();
        let weighted_kbps = match codec {
            "pcm" => self.kbps / 3,
            "opus" | "he-aac" => self.kbps * 3 / 2,
            "aac" | "vorbis" => self.kbps * 5 / 4,
            _ => self.kbps,
        };
        let lossless_bonus = if LOSSLESS.contains(&codec) { LOSSLESS_QUALITY } else { 0 };
        1 + weighted_kbps + lossless_bonus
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
