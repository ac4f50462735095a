//! All tags that a music library keeps of a song.

use lofty::tag::ItemKey;

use crate::fields::Fields;
use crate::{Tags, clean};

/// One artist of a song or an album.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Artist {
    /// The name.
    pub name: String,
    /// The name to sort by, or empty.
    pub sort_name: String,
    /// The MusicBrainz id, or empty.
    pub mbid: String,
}

/// A song's tags. Empty text and 0 mean that the file does not say. Text is cleaned as by
/// [`clean`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The title.
    pub title: String,
    /// The artists as credited, such as `Ann feat. Bo`.
    pub artist: String,
    /// The artists one by one, from multi-valued tags. Names are never split on punctuation.
    pub artists: Vec<Artist>,
    /// The album.
    pub album: String,
    /// The album's artists as credited.
    pub album_artist: String,
    /// The album's artists one by one.
    pub album_artists: Vec<Artist>,
    /// The genres.
    pub genres: Vec<String>,
    /// The disc. Each side of a record counts as one.
    pub disc: u32,
    /// The track's number on its disc.
    pub number: u32,
    /// `YYYY`, `YYYY-MM` or `YYYY-MM-DD`.
    pub date: String,
    /// The album is a compilation.
    pub compilation: bool,
    /// The lyrics are marked as explicit.
    pub explicit: bool,
    /// The title to sort by.
    pub sort_title: String,
    /// The album name to sort by.
    pub sort_album: String,
    /// The recording's ISRC.
    pub isrc: String,
    /// The record label.
    pub label: String,
    /// The MusicBrainz id of the recording.
    pub recording_mbid: String,
    /// The MusicBrainz id of the release.
    pub release_mbid: String,
    /// The MusicBrainz id of the track on that release.
    pub release_track_mbid: String,
}

/// Further tags. Unlike [`Details`], this may grow.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct MoreDetails {
    /// The composers, separated by semicolons.
    pub composer: String,
    /// ReplayGain as it is tagged: track gain, track peak, album gain and album peak. Each may be
    /// empty.
    pub replay_gain: [String; 4],
    /// Beats per minute, or 0.
    pub bpm: u32,
}

impl MoreDetails {
    pub(crate) fn of(fields: &[Fields]) -> Self {
        let first = |key| values(fields, &[key]).into_iter().next();
        // In 1/256 dB, for a level 5 dB below ReplayGain's (RFC 7845, 5.2.1).
        let r128 =
            |key| Some((f32::from(first(key)?.parse::<i16>().ok()?) / 256.0 + 5.0).to_string());
        let replay_gain = [
            first(ItemKey::ReplayGainTrackGain).or_else(|| r128(ItemKey::R128TrackGain)),
            first(ItemKey::ReplayGainTrackPeak),
            first(ItemKey::ReplayGainAlbumGain).or_else(|| r128(ItemKey::R128AlbumGain)),
            first(ItemKey::ReplayGainAlbumPeak),
        ];
        let tempos = values(fields, &[ItemKey::IntegerBpm, ItemKey::Bpm]);
        Self {
            composer: values(fields, &[ItemKey::Composer]).join("; "),
            replay_gain: replay_gain.map(Option::unwrap_or_default),
            bpm: tempos.iter().find_map(|text| bpm(text)).unwrap_or(0),
        }
    }
}

impl Details {
    /// Adds the other fields to `tags`. Each comes from the first of `fields` that has it.
    pub(crate) fn of(tags: Tags, fields: &[Fields]) -> Self {
        use ItemKey as Key;
        let text = |keys: &[Key]| values(fields, keys).into_iter().next().unwrap_or_default();
        let (artist, album_artist) =
            (tags.artist.unwrap_or_default(), tags.album_artist.unwrap_or_default());
        let dates = [Key::RecordingDate, Key::Year, Key::ReleaseDate, Key::OriginalReleaseDate];
        let of_song = [
            Key::TrackArtists,
            Key::TrackArtist,
            Key::TrackArtistSortOrder,
            Key::MusicBrainzArtistId,
        ];
        let of_album = [
            Key::AlbumArtists,
            Key::AlbumArtist,
            Key::AlbumArtistSortOrder,
            Key::MusicBrainzReleaseArtistId,
        ];
        Self {
            title: tags.title.unwrap_or_default(),
            artists: artists(&artist, fields, of_song),
            artist,
            album: tags.album.unwrap_or_default(),
            album_artists: artists(&album_artist, fields, of_album),
            album_artist,
            genres: values(fields, &[Key::Genre]),
            disc: tags.disc_number.unwrap_or(0),
            number: tags.track_number.unwrap_or(0),
            date: Self::date_in(&text(&dates)),
            compilation: matches!(
                &*text(&[Key::FlagCompilation]).to_lowercase(),
                "1" | "true" | "yes"
            ),
            explicit: matches!(
                &*text(&[Key::ParentalAdvisory]).to_lowercase(),
                "1" | "4" | "true" | "yes" | "explicit"
            ),
            sort_title: text(&[Key::TrackTitleSortOrder]),
            sort_album: text(&[Key::AlbumTitleSortOrder]),
            isrc: text(&[Key::Isrc]).replace(['-', ' '], "").to_ascii_uppercase(),
            label: text(&[Key::Label, Key::Publisher]),
            recording_mbid: text(&[Key::MusicBrainzRecordingId]),
            release_mbid: text(&[Key::MusicBrainzReleaseId]),
            release_track_mbid: text(&[Key::MusicBrainzTrackId]),
        }
    }

    /// A date as people write it, in the form of [`Details::date`]. Only a month and day that
    /// follow the year are kept.
    pub fn date_in(text: &str) -> String {
        let mut parts = text.split(|c: char| !c.is_ascii_digit());
        let year = parts.find(|part| matches!(part.len(), 4 | 8) && !part.starts_with('0'));
        let Some(year) = year else { return String::new() };
        let rest = match year.len() {
            8 => [year.get(4..6), year.get(6..)],
            _ => [parts.next(), parts.next()],
        };
        let valid = rest.into_iter().zip([12, 31]).map_while(|(part, last)| {
            part?.parse::<u8>().ok().filter(|number| (1..=last).contains(number))
        });
        valid.fold(year[..4].to_owned(), |date, number| format!("{date}-{number:02}"))
    }
}

/// Also `127,96` and `128 BPM`.
fn bpm(text: &str) -> Option<u32> {
    let number: f32 = text.split_whitespace().next()?.replace(',', ".").parse().ok()?;
    (1.0..1000.0).contains(&number).then_some(number.round() as u32)
}

/// The distinct values of the first of `keys` in the first tag that has one of them.
fn values(fields: &[Fields], keys: &[ItemKey]) -> Vec<String> {
    let mut found = Vec::new();
    for values in fields.iter().flat_map(|tag| keys.iter().map(|key| tag.values(*key))) {
        for value in values.map(clean) {
            if !value.is_empty() && !found.contains(&value) {
                found.push(value);
            }
        }
        if !found.is_empty() {
            break;
        }
    }
    found
}

fn artists(
    credited: &str,
    fields: &[Fields],
    [list, credit, sort, id]: [ItemKey; 4],
) -> Vec<Artist> {
    let mut names = values(fields, &[list]);
    if names.is_empty() {
        names = values(fields, &[credit]);
        if names.len() < 2 {
            names = Vec::from_iter((!credited.is_empty()).then(|| credited.to_owned()));
        }
    }
    // Sort names and ids belong to names only if there is one for each.
    let matched = |key| {
        let found = Some(values(fields, &[key])).filter(|found| found.len() == names.len());
        found.unwrap_or_else(|| vec![String::new(); names.len()])
    };
    let extras = matched(sort).into_iter().zip(matched(id));
    names
        .into_iter()
        .zip(extras)
        .map(|(name, (sort_name, mbid))| Artist { name, sort_name, mbid })
        .collect()
}
