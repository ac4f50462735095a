//! Joins the parts of an album title into albums. The further apart two parts are filed, the more
//! their tags must agree.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use jam_proto::wire::log::v1::Location;

use super::COMPARED_MAX;
use super::parts::{Part, divided};
use super::song::{Position, Song};

/// Two artists may well have albums of one title and year.
const SCATTERED_ARTISTS_MIN: usize = 3;

/// What two parts share, the closest first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Link {
    Folder,
    /// Their folders look like the discs of one album.
    Home,
    /// One folder is in the other, or both are in the same.
    Parent,
    /// Their files imply the same album.
    Key,
    Artist,
}

/// How the songs of two albums relate.
#[derive(Clone, Copy, PartialEq)]
enum Overlap {
    OtherDiscs,
    OtherNumbers,
    /// The same songs in the same encoding, which may be another edition.
    Copies,
    Recoded,
    /// Other songs at the same positions.
    Clash,
}

#[derive(Default)]
struct Album<'a> {
    songs: Vec<Song<'a>>,
    /// The index of the first present song at each.
    positions: BTreeMap<Position, usize>,
    years: BTreeSet<u16>,
    /// Of the part that joined last.
    location: Location,
    owner: Option<u64>,
    /// Its owner, or the artist of most of its songs; 0: neither.
    artist: u64,
    is_compilation: bool,
    release: String,
}

pub(super) fn albums(mut parts: Vec<Part<'_>>) -> Vec<Vec<Song<'_>>> {
    if parts.len() == 1 {
        return vec![parts.remove(0).songs];
    }
    parts.sort_by_key(|part| part.location.number);
    let mut albums: Vec<_> = parts.into_iter().map(Album::new).collect();
    let links: Vec<_> = albums.iter().map(Album::links).collect();
    // For each part, a part of the album that it has joined, or itself.
    let mut joined: Vec<usize> = (0..albums.len()).collect();
    for round in [Link::Folder, Link::Home, Link::Parent, Link::Key, Link::Artist] {
        let mut seen = BTreeMap::<u64, Vec<usize>>::new();
        for (part, links) in links.iter().enumerate() {
            for (_, shared) in links.iter().filter(|it| it.0 == round && it.1 != 0) {
                let (known, own) = (seen.entry(*shared).or_default(), root(&joined, part));
                let others = known.iter().rev().take(COMPARED_MAX).map(|it| root(&joined, *it));
                let fitting = others.filter(|other| *other != own).filter_map(|other| {
                    Some((other, albums[other].disc_shift(&albums[own], round)?))
                });
                match fitting.min_by_key(|(other, _)| albums[*other].differs_in_year(&albums[own]))
                {
                    Some((other, shift)) => {
                        let album = take(&mut albums[own]);
                        albums[other].absorb(album, shift);
                        joined[own] = other;
                    }
                    None => known.push(own),
                }
            }
        }
    }
    albums.retain(|album| !album.songs.is_empty());
    join_scattered(albums)
}

/// Joins the compilations that are filed as `Artist/Album`, without a tag that says what they are.
fn join_scattered(albums: Vec<Album<'_>>) -> Vec<Vec<Song<'_>>> {
    let (excerpts, whole): (Vec<_>, Vec<_>) = albums.into_iter().partition(Album::may_be_excerpt);
    let mut joined: Vec<_> = whole.into_iter().map(|album| album.songs).collect();
    for group in divided(excerpts, |album| album.songs[0].year()) {
        if is_one_compilation(&group) {
            joined.push(group.into_iter().flat_map(|album| album.songs).collect());
        } else {
            joined.extend(group.into_iter().map(|album| album.songs));
        }
    }
    joined
}

/// For excerpts of one year. No number may repeat, and without a year none may be left out.
fn is_one_compilation(excerpts: &[Album]) -> bool {
    let artists: BTreeSet<u64> = excerpts.iter().map(|album| album.artist).collect();
    let all: BTreeSet<Position> =
        excerpts.iter().flat_map(|album| &album.songs).map(Song::position).collect();
    let is_complete =
        all.iter().all(|&(disc, number)| number == 1 || all.contains(&(disc, number - 1)));
    let mut taken = BTreeSet::new();
    artists.len() >= SCATTERED_ARTISTS_MIN
        && excerpts.iter().flat_map(|album| album.positions.keys()).all(|it| taken.insert(*it))
        && (is_complete || excerpts[0].songs[0].year().is_some())
}

fn root(joined: &[usize], mut part: usize) -> usize {
    while joined[part] != part {
        part = joined[part];
    }
    part
}

impl<'a> Album<'a> {
    fn new(Part { songs, location, owner }: Part<'a>) -> Self {
        let mut leads: Vec<_> = songs.iter().map(Song::lead).collect();
        leads.sort_unstable();
        let most =
            leads.chunk_by(u64::eq).find(|run| run.len() * 2 > leads.len()).map(|run| run[0]);
        let mut album = Self {
            artist: owner.or(most).unwrap_or(0),
            is_compilation: most.is_none_or(|most| most != 0 && owner.is_some_and(|it| it != most)),
            release: songs[0].tags.release_mbid.to_lowercase(),
            location,
            owner,
            ..Self::default()
        };
        songs.into_iter().for_each(|song| album.push(song));
        album
    }

    fn may_be_excerpt(&self) -> bool {
        self.owner.is_none()
            && self.release.is_empty()
            && self.location.named
            && self.songs.iter().all(|song| song.tags.number > 0 && song.tags.spoken.is_none())
    }

    fn links(&self) -> [(Link, u64); 6] {
        let Location { folder, parent, home, .. } = self.location;
        [
            (Link::Folder, folder),
            (Link::Home, home),
            (Link::Parent, folder),
            (Link::Parent, parent),
            (Link::Key, self.songs[0].own.album_key),
            (Link::Artist, self.artist.max(1)),
        ]
    }

    /// If `other` belongs to this album, what to add to the numbers of its discs.
    fn disc_shift(&self, other: &Self, link: Link) -> Option<u32> {
        let (overlap, same_year) = (self.overlap(other), !self.differs_in_year(other));
        let has_releases = !self.release.is_empty() && !other.release.is_empty();
        let same_release = has_releases && self.release == other.release;
        // Discs were once released under an id each.
        let other_release = has_releases
            && !same_release
            && (overlap != Overlap::OtherDiscs || link > Link::Parent);
        let other_owner = self.owner.zip(other.owner).is_some_and(|(one, two)| one != two);
        if other_release || other_owner && !same_release {
            return None;
        }
        let is_compilation = self.is_compilation || other.is_compilation;
        let same_artist =
            self.artist == other.artist || is_compilation || self.artist.min(other.artist) == 0;
        let is_numbered = self.songs[0].tags.number > 0 && other.songs[0].tags.number > 0;
        let (here, there) = (self.location, other.location);
        let is_next = here.number > 0 && there.number == here.number + 1;
        let last_disc = self.positions.last_key_value().map_or(0, |((disc, _), _)| *disc);
        let belongs = match (link, overlap) {
            (Link::Folder, Overlap::Clash) => same_artist && same_year,
            (Link::Folder, _) => same_artist || here.named,
            (Link::Home, Overlap::Clash) => {
                let is_disc = here.folder != there.folder
                    && same_artist
                    && (same_year || is_next || is_compilation);
                return is_disc.then_some(last_disc);
            }
            (Link::Home, Overlap::Copies) => return is_next.then_some(last_disc),
            (Link::Home, Overlap::OtherNumbers) if is_next && !is_numbered => {
                return Some(last_disc);
            }
            (Link::Home, _) => same_artist || here.named,
            (Link::Parent, _) => overlap == Overlap::OtherDiscs && same_artist,
            (Link::Key, Overlap::Clash) => same_release || is_compilation && same_year,
            (Link::Key, _) => true,
            (Link::Artist, Overlap::Recoded) => same_year,
            (Link::Artist, Overlap::OtherDiscs) => {
                same_year && (self.artist != 0 || is_compilation)
            }
            (Link::Artist, Overlap::OtherNumbers) => {
                same_year && is_numbered && self.artist != 0 && !is_compilation
            }
            (Link::Artist, _) => false,
        };
        // A part without songs would tie unrelated albums together.
        let is_gone = self.positions.is_empty() || other.positions.is_empty();
        (belongs && !(is_gone && matches!(link, Link::Parent | Link::Artist))).then_some(0)
    }

    fn overlap(&self, other: &Self) -> Overlap {
        let (mut shared, mut same, mut recoded, mut shares_disc) = (0, 0, 0, false);
        for (position, song) in other.positions.iter().map(|(it, at)| (it, &other.songs[*at])) {
            shares_disc |=
                self.positions.range((position.0, 0)..=(position.0, u64::MAX)).next().is_some();
            if let Some(own) = self.positions.get(position).map(|at| &self.songs[*at]) {
                shared += 1;
                same += usize::from(own.is_same(song));
                recoded += usize::from(own.is_encoded_unlike(song));
            }
        }
        match shared {
            0 if shares_disc => Overlap::OtherNumbers,
            0 => Overlap::OtherDiscs,
            _ if same * 2 <= shared => Overlap::Clash,
            _ if recoded * 2 > shared => Overlap::Recoded,
            _ => Overlap::Copies,
        }
    }

    fn differs_in_year(&self, other: &Self) -> bool {
        !self.years.is_empty() && !other.years.is_empty() && self.years.is_disjoint(&other.years)
    }

    fn absorb(&mut self, other: Self, disc_shift: u32) {
        self.owner = self.owner.or(other.owner);
        self.artist = self.owner.unwrap_or(self.artist);
        self.is_compilation |= other.is_compilation;
        self.location = other.location;
        if self.release.is_empty() {
            self.release = other.release;
        }
        for mut song in other.songs {
            if disc_shift > 0 {
                song.disc = song.disc.max(1).saturating_add(disc_shift);
            }
            self.push(song);
        }
    }

    fn push(&mut self, song: Song<'a>) {
        if song.is_present {
            self.positions.entry(song.position()).or_insert(self.songs.len());
            self.years.extend(song.year());
        }
        self.songs.push(song);
    }
}
