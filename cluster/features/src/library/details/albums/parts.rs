//! Divides the songs of an album title into parts: those of one folder that certainly belong
//! together.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jam_files::names::natural_order;
use jam_proto::library::Library;
use jam_proto::wire::log::v1::Location;

use super::song::{Song, artist_key};
use crate::library::details::{path_of, paths};

/// With more artists than this who have one song each, repeated numbers are those of a careless
/// compilation.
const SINGLE_ARTISTS_MAX: usize = 2;

pub(super) struct Part<'a> {
    /// Not empty.
    pub songs: Vec<Song<'a>>,
    pub location: Location,
    /// The key of its album artist, if that is certain.
    pub owner: Option<u64>,
}

/// The parts in the order of their folders.
pub(super) fn of<'a>(library: &Library, songs: Vec<Song<'a>>) -> Vec<Part<'a>> {
    let folder =
        |song: &Song| path_of(&song.tags).parent().unwrap_or(Path::new("")).as_os_str().to_owned();
    let mut groups = divided(songs, |song| {
        (song.item.source, song.own.album_key, song.own.location.map(|it| it.folder), folder(song))
    });
    groups.sort_by(|one, other| {
        let (one, other) = (&one[0], &other[0]);
        natural_order(&folder(one), &folder(other)).then(one.item.id.cmp(&other.item.id))
    });
    let (mut parts, is_single) = (Vec::new(), groups.len() == 1);
    for songs in groups {
        let first = &songs[0];
        let location = match first.item.source.and_then(|id| library.source(id)) {
            _ if is_single && !first.tags.album_artists.is_empty() && !has_clash(songs.iter()) => {
                return vec![Part { songs, location: Location::default(), owner: None }];
            }
            Some(source) => paths::locate(
                &first.tags,
                Path::new(&source.name).join(folder(first)).components().as_path(),
            ),
            None => first.own.location.unwrap_or_default(),
        };
        let owner = first.tags.album_artists.first().map(artist_key);
        let is_mixed = owner.is_none()
            && first.tags.release_mbid.is_empty()
            && has_several_owners(&songs, location);
        for songs in if is_mixed { divided(songs, Song::lead) } else { vec![songs] } {
            let owner = if is_mixed { Some(songs[0].lead()) } else { owner };
            parts.extend(untangled(songs).into_iter().map(|songs| Part { songs, location, owner }));
        }
    }
    parts
}

/// Whether songs without an album artist are the albums of several artists, rather than a
/// compilation.
fn has_several_owners(songs: &[Song], location: Location) -> bool {
    let present = || songs.iter().filter(|song| song.is_present);
    let artists = divided(present().collect(), |song| song.lead());
    if artists.len() < 2 {
        return false;
    }
    let have_several = artists.iter().filter(|own| own.len() > 1).count() * 2 > artists.len();
    if has_clash(present()) {
        let is_resolved = !artists.iter().any(|own| has_clash(own.iter().copied()));
        return is_resolved
            && (have_several || !location.named && artists.len() <= SINGLE_ARTISTS_MAX);
    }
    // A few songs from each album: each artist has a year of their own, and the numbers have gaps.
    let years: BTreeSet<_> = present().map(Song::year).collect();
    let is_dated = artists.iter().all(|own| own.iter().all(|it| it.year() == own[0].year()));
    let is_complete = present().all(|it| (1..=songs.len()).contains(&(it.tags.number as usize)));
    have_several && !location.named && is_dated && years.len() == artists.len() && !is_complete
}

/// Songs that repeat their numbers are albums of different years, or else discs.
fn untangled(mut songs: Vec<Song<'_>>) -> Vec<Vec<Song<'_>>> {
    if !has_clash(songs.iter()) {
        return vec![songs];
    }
    let years = divided(songs.iter().collect(), |song| song.year());
    let is_album = |own: &Vec<&Song>| {
        own.iter().any(|it| it.tags.number == 1) && !has_clash(own.iter().copied())
    };
    if years.iter().all(|own| own.len() > 1 && is_album(own)) {
        return divided(songs, Song::year);
    }
    if songs.iter().all(|song| song.disc <= 1) {
        let numbered = songs.iter_mut().filter(|song| song.is_present && song.tags.number > 0);
        divided(numbered.collect(), |song| song.tags.codec.clone())
            .into_iter()
            .for_each(number_discs);
    }
    vec![songs]
}

/// If the numbers start over in the order of the files, each run is a disc.
fn number_discs(mut songs: Vec<&mut Song>) {
    let start = |song: &Song| song.tags.file.as_ref().map(|file| file.cue_start);
    songs.sort_by(|one, other| {
        let by_name =
            natural_order(path_of(&one.tags).as_os_str(), path_of(&other.tags).as_os_str());
        by_name.then(start(one).cmp(&start(other)))
    });
    let runs: Vec<_> = songs.chunk_by_mut(|one, next| one.tags.number < next.tags.number).collect();
    if runs.len() > 1 && runs[0].len() > 1 && runs.iter().all(|run| run[0].tags.number == 1) {
        for (disc, run) in (1..).zip(runs) {
            run.iter_mut().for_each(|song| song.disc = disc);
        }
    }
}

/// Whether different songs have the same disc and number.
fn has_clash<'a, 'b: 'a>(songs: impl Iterator<Item = &'a Song<'b>>) -> bool {
    let mut seen = BTreeMap::new();
    let mut numbered = songs.filter(|song| song.is_present && song.tags.number > 0);
    numbered.any(|song| seen.insert(song.position(), song).is_some_and(|it| !it.is_same(song)))
}

/// Each group keeps its order.
pub(super) fn divided<T, K: Ord>(all: Vec<T>, key: impl Fn(&T) -> K) -> Vec<Vec<T>> {
    let mut groups = BTreeMap::<K, Vec<T>>::new();
    for one in all {
        groups.entry(key(&one)).or_default().push(one);
    }
    groups.into_values().collect()
}
