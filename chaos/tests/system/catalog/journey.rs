//! The large test collection, from its scan to the queue, compared with its manifest.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use jam_testkit::collection::{Album, Song};
use serde_json::{Value, json};

use super::collection::Collection;

const UNTAGGED_FOLDERS: usize = 3;

#[test]
fn the_scanned_library_matches_the_manifest() -> Result<()> {
    let (site, manifest) = Collection::start_large()?;
    let songs = &manifest.songs;
    assert_eq!(songs.len(), 1000);
    check_songs(&site, songs)?;
    check_albums(&site, &manifest.albums)?;

    let mut genres = BTreeMap::new();
    for song in songs.iter().filter(|song| !song.genre.is_empty()) {
        *genres.entry(&song.genre).or_insert(0) += 1;
    }
    let listed = columns(&site.jam("host", "genres")?, "title", "songs");
    assert_eq!(listed, json!(Vec::from_iter(genres)));

    let by_artist = songs.iter().filter(|song| song.artist == "Mara Okonde").count();
    assert!(by_artist > 100);
    assert_eq!(site.titles("host", "songs --artist okonde")?.len(), by_artist);

    let sung = songs.iter().find(|song| !song.lyrics.is_empty()).context("a song with lyrics")?;
    let lyrics = site.jam("host", &format!("lyrics {}", sung.title))?.remove(0);
    let lines = lyrics["lines"].as_array().context("lines")?;
    assert_eq!(columns(lines, "start_ms", "text"), json!(sung.lyrics));

    // Queueing decodes the whole file.
    let untagged = songs.iter().find(|song| song.album.is_empty()).context("an untagged song")?;
    site.jam("host", "create Party")?;
    site.jam("host", &format!("add --find {}", untagged.title))?;
    site.wait_for_queue(&[&untagged.title])
}

fn check_songs(site: &Collection, songs: &[Song]) -> Result<()> {
    let rows = site.jam("host", "songs")?;
    assert_eq!(rows.len(), songs.len());
    for song in songs {
        let row = titled(&rows, &song.title)?;
        let (artist, album, number) = names_of(song);
        let expected = [
            ("artist", json!(artist)),
            ("album", json!(album)),
            ("album_artist", json!(song.album_artist)),
            ("disc", json!(song.disc)),
            ("number", json!(number)),
            ("date", if song.year == 0 { json!("") } else { json!(song.year.to_string()) }),
            ("compilation", json!(song.compilation)),
            ("length_ms", json!(song.secs * 1000)),
        ];
        for (field, value) in expected {
            assert_eq!(row[field], value, "{field} of {row}");
        }
        assert_eq!(row["cover"] != "", song.cover, "cover of {row}");
    }
    Ok(())
}

/// Artist, album and number. An untagged song has those of its path.
fn names_of(song: &Song) -> (&str, &str, u32) {
    if !song.album.is_empty() {
        return (&song.artist, &song.album, song.number);
    }
    let part = |back| song.path.iter().nth_back(back).and_then(|it| it.to_str()).unwrap_or("");
    (part(2), part(1), part(0).get(..2).and_then(|it| it.parse().ok()).unwrap_or(0))
}

fn check_albums(site: &Collection, albums: &[Album]) -> Result<()> {
    let rows = site.jam("host", "albums")?;
    assert_eq!(rows.len(), albums.len() + UNTAGGED_FOLDERS);
    for album in albums {
        let row = titled(&rows, &album.title)?;
        assert_eq!(row["artist"], album.artist, "{row}");
        let id = row["id"].as_str().context("an id")?;
        assert_eq!(site.titles("host", &format!("songs --album {id}"))?, album.titles);
    }
    Ok(())
}

fn titled<'a>(rows: &'a [Value], title: &str) -> Result<&'a Value> {
    rows.iter().find(|row| row["title"] == title).with_context(|| format!("{title} is missing"))
}

fn columns(rows: &[Value], first: &str, second: &str) -> Value {
    rows.iter().map(|row| json!([row[first], row[second]])).collect()
}
