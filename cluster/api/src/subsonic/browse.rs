//! Browsing by folder and by tags.

use std::collections::BTreeMap;

use jam_features::library::catalog::IGNORED_ARTICLES;
use jam_subsonic::Element;

use super::elements::{self, Style};
use super::failure::{Answer, Failure};
use super::index::folders::Folder;
use super::index::tags::{Credited, album_id, artist_id};
use super::view::View;

pub(super) fn music_folders(view: &View) -> Answer {
    let all = view.music_folders();
    let all = all.iter().map(|(id, name)| Element::new().number("id", *id).text("name", *name));
    Ok(Element::new().list("musicFolder", all.collect()).named("musicFolders"))
}

/// The top of all music folders. The catalog has no time of its last change, so `ifModifiedSince`
/// always gets the whole answer.
pub(super) fn indexes(view: &View) -> Answer {
    let (all, mut top, mut songs) =
        (view.folders(), Vec::<&(String, String)>::new(), Vec::<Element>::new());
    for root in view.music_folders().iter().filter_map(|(id, _)| all.get(&id.to_string())) {
        top.extend(root.folders.iter());
        songs.extend(elements::songs(view, &root.songs));
    }
    top.sort_unstable();
    let top = top.into_iter().map(|(sorted_as, id)| {
        (sorted_as.as_str(), Element::new().text("id", id).text("name", &all[id].name))
    });
    Ok(by_initial(top.collect())
        .number("lastModified", view.now_unix * 1000)
        .list("child", songs)
        .named("indexes"))
}

/// The older lists and searches give albums and artists as folders, so their ids work here too.
pub(super) fn directory(view: &View) -> Answer {
    let id = view.parameters.required("id")?;
    let root = id
        .parse::<u32>()
        .ok()
        .and_then(|id| view.music_folders().into_iter().find(|root| root.0 == id));
    let (name, parent, children) = if let Some(folder) = view.folders().get(id) {
        let inner = folder.folders.iter().map(|(_, id)| subfolder(view, id, &view.folders()[id]));
        let name = root.map_or(folder.name.as_str(), |(_, name)| name);
        (name, folder.parent.as_str(), inner.chain(elements::songs(view, &folder.songs)).collect())
    } else if let Some(album) = view.album(id) {
        let artist = album.row.artists.first().map_or("", |it| it.id.as_str());
        (album.row.title.as_str(), artist, elements::songs(view, &album.songs()))
    } else if let Some(artist) = view.artist(id) {
        (artist.credit.name.as_str(), "", albums_of(view, artist, Style::Folders))
    } else {
        (root.ok_or_else(|| Failure::not_found("folder"))?.1, "", Vec::new())
    };
    let directory = Element::new().text("id", id).text("name", name).text_if_any("parent", parent);
    Ok(directory.list("child", children).named("directory"))
}

pub(super) fn genres(view: &View) -> Answer {
    let mut all: Vec<&Credited> = view.tags().genres.values().collect();
    all.sort_by(|one, other| one.sorted_as.cmp(&other.sorted_as));
    let all = all.iter().map(|it| {
        Element::new()
            .text("value", &it.credit.name)
            .number("songCount", it.songs.len())
            .number("albumCount", it.albums.len())
    });
    Ok(Element::new().list("genre", all.collect()).named("genres"))
}

pub(super) fn artists(view: &View) -> Answer {
    let tags = view.tags();
    let all = tags.artists_by_name.iter().filter(|key| tags.album_artists.contains(*key));
    let all = all.map(|key| &tags.artists[key]);
    let all = all.map(|it| (it.sorted_as.as_str(), elements::artist(view, it, Style::Tags)));
    Ok(by_initial(all.collect()).named("artists"))
}

pub(super) fn artist(view: &View) -> Answer {
    let artist =
        view.artist(view.parameters.required("id")?).ok_or_else(|| Failure::not_found("artist"))?;
    let albums = albums_of(view, artist, Style::Tags);
    Ok(elements::artist(view, artist, Style::Tags).list("album", albums).named("artist"))
}

pub(super) fn album(view: &View) -> Answer {
    let album =
        view.album(view.parameters.required("id")?).ok_or_else(|| Failure::not_found("album"))?;
    let songs = elements::songs(view, &album.songs());
    Ok(elements::album(view, album, Style::Tags).list("song", songs).named("album"))
}

/// Jam has no notes on albums, but some apps fail to show an album without this answer.
pub(super) fn album_info(view: &View) -> Answer {
    let id = view.parameters.required("id")?;
    if view.album(id).is_none() && view.item(id).is_err() && !view.folders().contains_key(id) {
        return Err(Failure::not_found("album"));
    }
    Ok(Element::new().named("albumInfo"))
}

pub(super) fn song(view: &View) -> Answer {
    Ok(elements::song(view, view.item(view.parameters.required("id")?)?).named("song"))
}

fn subfolder(view: &View, id: &str, folder: &Folder) -> Element {
    Element::new()
        .text("id", id)
        .text("parent", &folder.parent)
        .flag("isDir", true)
        .text("title", &folder.name)
        .text_if_any("coverArt", elements::cover_id(folder.cover))
        .number_if_any("userRating", folder.album.map_or(0, |key| view.rating(album_id(key))))
        .time("starred", folder.album.and_then(|key| view.stars().get(&album_id(key)).copied()))
}

/// Their own albums, and then those that they appear on. Apps tell the two apart by each album's
/// artists.
fn albums_of(view: &View, artist: &Credited, style: Style) -> Vec<Element> {
    let mut keys: Vec<u64> = artist.albums.iter().copied().collect();
    let id = artist_id(artist.credit.key).to_string();
    keys.sort_by_key(|key| {
        let row = &view.tags().albums[key].row;
        (row.artists.iter().all(|it| it.id != id), row.date.is_empty(), &row.date, &row.title)
    });
    elements::albums(view, &keys, style)
}

/// Takes artists in order, each with its folded name. Scripts without letter case would give
/// thousands of headings, and go under `#`.
fn by_initial(artists: Vec<(&str, Element)>) -> Element {
    let mut indexes = BTreeMap::<String, Vec<Element>>::new();
    for (name, artist) in artists {
        let initial = name.chars().next().filter(|it| it.is_lowercase()).unwrap_or('#');
        indexes.entry(initial.to_uppercase().to_string()).or_default().push(artist);
    }
    let indexes = indexes
        .into_iter()
        .map(|(name, all)| Element::new().text("name", name).list("artist", all));
    Element::new().text("ignoredArticles", IGNORED_ARTICLES).list("index", indexes.collect())
}
