//! Finding songs by words, and by similarity.

use std::ops::Range;

use jam_proto::library::{Group, ItemId, Selection};
use jam_proto::wire::v1::{ArtistRequest, Row};
use jam_subsonic::Element;

use super::call::{Call, Reply};
use super::elements::{self, Style};
use super::failure::Failure;
use super::index::tags::artist_id;
use super::lists::{SIZE_MAX, page, song_list};
use super::view::View;

const COUNT_DEFAULT: usize = 20;
const COUNT_MAX: usize = 10_000;

pub(super) async fn search(call: &Call, style: Style) -> Reply {
    let (artists, albums, songs) =
        (range(call, "artist")?, range(call, "album")?, range(call, "song")?);
    // To list everything, apps send nothing, `""` or `*`.
    let words =
        call.parameters.get("query").unwrap_or_default().trim_matches(['"', '\'', '*', ' ']);
    if words.is_empty() {
        let everything = move |view: &View| {
            // A sync of songs needs no index of tags.
            let tags = (artists.len() + albums.len() > 0).then(|| view.tags());
            let artists = tags.map(|it| page(&it.artists_by_name, artists.start, artists.len()));
            let albums = tags.map(|it| page(&it.albums_by_age, albums.start, albums.len()));
            let songs = page(view.all_songs(), songs.start, songs.len());
            Ok(result(view, style, artists.unwrap_or_default(), albums.unwrap_or_default(), songs))
        };
        return call.show(Box::new(everything)).await;
    }
    let pages = [("artist", artists), ("album", albums), ("song", songs)];
    let [artists, albums, songs] = find(call, words, pages).await?;
    let (artists, albums) = (keys(&artists), keys(&albums));
    let songs: Vec<_> = songs.iter().filter_map(|row| ItemId::parse(&row.id)).collect();
    call.show(Box::new(move |view: &View| Ok(result(view, style, &artists, &albums, &songs)))).await
}

pub(super) async fn find<const N: usize>(
    call: &Call,
    words: &str,
    pages: [(&'static str, Range<usize>); N],
) -> Result<[Vec<Row>; N], Failure> {
    let mut view = call.view();
    view.narrow_to_folder()?;
    Ok(call.services().catalog.find(view.viewer, words, pages).await?)
}

pub(super) async fn similar_songs(call: &Call, name: &'static str) -> Reply {
    let (songs, _) = similar(call, 50).await?;
    call.show(Box::new(move |view: &View| Ok(song_list(view, &songs, name)))).await
}

/// Has the biography and the similar artists. A picture needs a login, so it has no URL here: apps
/// use the artist's `coverArt`.
pub(super) async fn artist_info(call: &Call, style: Style) -> Reply {
    let (_, artists) = similar(call, COUNT_DEFAULT).await?;
    let mut biography = String::new();
    if let Some(id) = call.compute(Box::new(artist_of)).await? {
        let request = call.request(ArtistRequest { id, ..ArtistRequest::default() });
        match call.services().sources.artist(request).await {
            // Apps show it as HTML.
            Ok(profile) => biography = profile.into_inner().biography.replace('<', "&lt;"),
            // The catalog has no artist for songs without one.
            Err(status) if status.code() == tonic::Code::NotFound => {}
            Err(status) => return Err(status.into()),
        }
    }
    let info = move |view: &View| {
        let info = Element::new()
            .prose_if_any("biography", biography)
            .list("similarArtist", elements::artists(view, &artists, style));
        Ok(info.named(style.pick("artistInfo", "artistInfo2")))
    };
    call.show(Box::new(info)).await
}

/// The id of the artist that a request names, or of the first one of its album or song.
fn artist_of(view: &View) -> Result<Option<String>, Failure> {
    let id = view.parameters.required("id")?;
    let named = view.artist(id).map(|it| artist_id(it.credit.key).to_string());
    let of_album = || Some(view.album(id)?.row.artists.first()?.id.clone());
    let of_song =
        || Some(artist_id(view.item(id).ok()?.details().artists.first()?.key).to_string());
    Ok(named.or_else(of_album).or_else(of_song))
}

/// Songs, and the keys of artists.
async fn similar(call: &Call, count: usize) -> Result<(Vec<ItemId>, Vec<u64>), Failure> {
    let count = SIZE_MAX.min(call.parameters.number("count")?.unwrap_or(count));
    let Some(seed) = call.compute(Box::new(seed)).await?.filter(|_| count > 0) else {
        return Ok(Default::default());
    };
    let viewer = call.view().viewer;
    let found = call.services().recommender.similar(viewer, seed, count).await?;
    Ok((
        found.songs.iter().map(|song| song.0.id).collect(),
        found.artists.iter().map(|it| it.key).collect(),
    ))
}

/// A folder, an album or an artist that the library itself does not have stands for its first song,
/// if it has one.
fn seed(view: &View) -> Result<Option<Selection>, Failure> {
    let id = view.library_id(view.parameters.required("id")?);
    let first = match (view.album(&id), view.artist(&id)) {
        (Some(album), _) => album.songs().first().copied(),
        (_, Some(artist)) => artist.songs.first().copied(),
        _ if id.starts_with("folder-") => view
            .folders()
            .get(&id)
            .ok_or_else(|| Failure::not_found("folder"))?
            .songs
            .first()
            .copied(),
        _ => Some(view.item(&id)?.id),
    };
    let group = Group::parse(&id).filter(|it| view.state.library().items_in(*it).next().is_some());
    Ok(group.map(Selection::Group).or(first.map(Selection::Song)))
}

fn range(call: &Call, kind: &str) -> Result<Range<usize>, Failure> {
    let count = call.parameters.number(&format!("{kind}Count"))?.unwrap_or(COUNT_DEFAULT);
    let offset = call.parameters.number::<u32>(&format!("{kind}Offset"))?.unwrap_or(0) as usize;
    Ok(offset..offset.saturating_add(COUNT_MAX.min(count)))
}

fn keys(rows: &[Row]) -> Vec<u64> {
    rows.iter().filter_map(|row| Group::parse(&row.id)).map(|group| group.key).collect()
}

fn result(view: &View, style: Style, artists: &[u64], albums: &[u64], songs: &[ItemId]) -> Element {
    Element::new()
        .list("artist", elements::artists(view, artists, style))
        .list("album", elements::albums(view, albums, style))
        .list("song", elements::songs(view, songs))
        .named(style.pick("searchResult2", "searchResult3"))
}
