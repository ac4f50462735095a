//! Lists of albums and of songs.

use std::cmp::Reverse;

use jam_proto::library::{GroupKind, ItemId};
use jam_subsonic::{Element, Error};

use super::elements::{self, Style, year};
use super::failure::{Answer, Failure};
use super::index::tags::{Album, album_id, named};
use super::view::View;

/// Both are the protocol's.
const SIZE_DEFAULT: usize = 10;
pub(super) const SIZE_MAX: usize = 500;

pub(super) fn albums(view: &View, style: Style) -> Answer {
    let (tags, asked, size) = (view.tags(), &view.parameters, size(view, "size")?);
    let keys = match asked.required("type")? {
        "alphabeticalByName" => tags.albums_by_name.clone(),
        "alphabeticalByArtist" => tags.albums_by_artist.clone(),
        "newest" => tags.albums_by_age.iter().rev().copied().collect(),
        "random" => shuffled(tags.albums_by_age.clone()).collect(),
        // Albums that only have a star follow the rated ones.
        "highest" => ranked(view, &|it| {
            let (rating, is_starred) =
                (view.rating(album_id(it.key)), view.stars().contains_key(&album_id(it.key)));
            (rating > 0 || is_starred).then_some(rating.into())
        }),
        "starred" => ranked(view, &|it| view.stars().get(&album_id(it.key)).copied()),
        "recent" => ranked(view, &|it| view.played(&it.songs()).last_unix),
        "frequent" => ranked(view, &|it| {
            Some(view.played(&it.songs()).count as i64).filter(|count| *count > 0)
        }),
        "byGenre" => {
            let genre = named(&tags.genres, asked.required("genre")?);
            ranked(view, &|it| genre?.albums.contains(&it.key).then_some(0))
        }
        "byYear" => {
            let from: i64 = asked.number("fromYear")?.ok_or_else(|| Error::missing("fromYear"))?;
            let to: i64 = asked.number("toYear")?.ok_or_else(|| Error::missing("toYear"))?;
            ranked(view, &|it| {
                let year = i64::from(year(&it.row.date));
                (from.min(to)..=from.max(to)).contains(&year).then_some(if from > to {
                    year
                } else {
                    -year
                })
            })
        }
        _ => {
            let known = "random, newest, highest, frequent, recent, starred, alphabeticalByName, alphabeticalByArtist, byYear or byGenre";
            return Err(Error::invalid("type", known).into());
        }
    };
    let albums =
        elements::albums(view, page(&keys, asked.number("offset")?.unwrap_or(0), size), style);
    Ok(Element::new().list("album", albums).named(style.pick("albumList", "albumList2")))
}

pub(super) fn random_songs(view: &View) -> Answer {
    let (asked, library) = (&view.parameters, view.state.library());
    let years =
        asked.number("fromYear")?.unwrap_or(0)..=asked.number("toYear")?.unwrap_or(u32::MAX);
    let all = asked.get("genre").map_or_else(|| view.all_songs(), |name| of_genre(view, name));
    let fits = |id: &ItemId| {
        !library.is_spoken(*id)
            && library.item(*id).is_some_and(|it| years.contains(&year(&it.details().date)))
    };
    let songs: Vec<_> = shuffled(all.to_vec()).filter(fits).take(size(view, "size")?).collect();
    Ok(song_list(view, &songs, "randomSongs"))
}

pub(super) fn songs_by_genre(view: &View) -> Answer {
    let all = of_genre(view, view.parameters.required("genre")?);
    let songs = page(all, view.parameters.number("offset")?.unwrap_or(0), size(view, "count")?);
    Ok(song_list(view, songs, "songsByGenre"))
}

/// The songs of an artist that the caller has played most. Other people's plays are private.
pub(super) fn top_songs(view: &View) -> Answer {
    let artist = match view.parameters.get("id") {
        Some(id) => view.artist(id),
        None => named(&view.tags().artists, view.parameters.required("artist")?),
    };
    let mut songs = artist.map(|it| it.songs.clone()).unwrap_or_default();
    songs.retain(|id| view.played(&[*id]).count > 0);
    songs.sort_by_key(|id| Reverse(view.played(&[*id]).count));
    songs.truncate(SIZE_MAX.min(view.parameters.number("count")?.unwrap_or(50)));
    Ok(song_list(view, &songs, "topSongs"))
}

pub(super) fn starred(view: &View, style: Style) -> Answer {
    let mut groups: Vec<_> = view.stars().iter().collect();
    groups.sort_by_key(|(_, unix)| Reverse(**unix));
    let keys = |kind: GroupKind| -> Vec<u64> {
        groups.iter().filter(|(group, _)| group.kind == kind).map(|(group, _)| group.key).collect()
    };
    let likes = view.state.playlists().likes_of(&view.user);
    let songs: Vec<_> =
        likes.iter().flat_map(|it| it.entries.iter()).map(|entry| entry.item).collect();
    Ok(Element::new()
        .list("artist", elements::artists(view, &keys(GroupKind::Artist), style))
        .list("album", elements::albums(view, &keys(GroupKind::Album), style))
        .list("song", elements::songs(view, &songs))
        .named(style.pick("starred", "starred2")))
}

pub(super) fn song_list(view: &View, songs: &[ItemId], name: &'static str) -> Element {
    Element::new().list("song", elements::songs(view, songs)).named(name)
}

pub(super) fn page<T>(all: &[T], offset: usize, size: usize) -> &[T] {
    let rest = all.get(offset..).unwrap_or_default();
    rest.get(..size).unwrap_or(rest)
}

fn size(view: &View, name: &str) -> Result<usize, Failure> {
    Ok(SIZE_MAX.min(view.parameters.number(name)?.unwrap_or(SIZE_DEFAULT)))
}

fn of_genre<'a>(view: &'a View, name: &str) -> &'a [ItemId] {
    named(&view.tags().genres, name).map(|genre| genre.songs.as_slice()).unwrap_or_default()
}

/// The albums that have a rank, the highest first, and then by name.
fn ranked(view: &View, rank: &dyn Fn(&Album) -> Option<i64>) -> Vec<u64> {
    let all = view.tags().albums_by_name.iter();
    let mut all: Vec<_> =
        all.filter_map(|key| Some((rank(&view.tags().albums[key])?, *key))).collect();
    all.sort_by_key(|(rank, _)| Reverse(*rank));
    all.into_iter().map(|(_, key)| key).collect()
}

/// Draws only as many as are taken.
fn shuffled<T>(mut all: Vec<T>) -> impl Iterator<Item = T> {
    std::iter::from_fn(move || {
        let at = rand::random::<u64>().checked_rem(all.len() as u64)?;
        Some(all.swap_remove(at as usize))
    })
}
