//! Reads what a person has starred, rated and played, from a Subsonic server or from a file.

use std::collections::BTreeMap;
use std::io::{self, BufRead, IsTerminal, Read, stdin};
use std::path::Path;

use jam_files::lists::ListError;
use jam_files::lists::itunes;
use jam_import::json;
use jam_import::ratings::{Export, Marked, is_marked, of_itunes};
use jam_listener::error::Failure;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{ImportedRecord, ListedSong};
use jam_subsonic::client::{self as subsonic, Account, Client, Listing, Named, Personal};

use super::MoveInArgs;
use crate::playlists::import::read_file;

const PASSWORD_BYTES_MAX: u64 = 4096;

/// Reads `source`, which is either the URL of a Subsonic server or an exported file.
pub(super) async fn read(
    source: &Path,
    args: &MoveInArgs,
    output: Output,
) -> Result<Export, Failure> {
    let is_url = |source: &&str| source.contains("://") || args.subsonic_user.is_some();
    let Some(url) = source.to_str().filter(is_url) else { return read_export(source) };

    let account = |password| {
        Account::new(url, args.subsonic_user.as_deref(), password)
            .map_err(|why| Failure::Usage(why.to_owned()))
    };
    // The URL is validated before the user is asked for the password.
    let host = account(String::new())?.host().to_owned();
    let password = read_password(args, &host)?;
    let account = account(password)?;
    let identity = format!("subsonic {}", account.identity());
    let client = Client::new(account, rand::random());

    output.remark(&format!("reading the songs of {host}"));
    let export = of_subsonic(&client, &identity).await;
    export.map_err(|error| Failure::local("nothing was imported", io::Error::other(error)))
}

fn read_export(path: &Path) -> Result<Export, Failure> {
    let content = read_file(path)?;
    let export = if itunes::detect(&content) {
        itunes::parse(&content).map(of_itunes).map_err(|why| why.to_string())
    } else if json::detect(path, &content) {
        json::parse(&content).map(|collection| collection.marks)
    } else {
        Err(ListError::NotItunes.to_string())
    };
    export.map_err(|why| {
        Failure::refused(ErrorCode::Invalid, format!("can't import {}: {why}", text::path(path)))
    })
}

fn read_password(args: &MoveInArgs, host: &str) -> Result<String, Failure> {
    let read = match &args.subsonic_password_file {
        Some(path) => jam_files::settings::read(path)
            .map_err(|error| io::Error::other(format!("{}: {error}", text::path(path)))),
        None if stdin().is_terminal() => {
            rpassword::prompt_password(format!("Your password at {host}: "))
        }
        None => stdin().lock().take(PASSWORD_BYTES_MAX).lines().next().unwrap_or(Ok(String::new())),
    };
    let read = read.map_err(|error| Failure::local("can't read the password", error))?;

    // A file may begin with a byte order mark.
    let line = read.trim_start_matches('\u{feff}').lines().next().filter(|line| !line.is_empty());
    let missing = "the password is missing; type it, or pass it by standard input or --subsonic-password-file";
    line.map(str::to_owned).ok_or_else(|| Failure::Usage(missing.to_owned()))
}

/// Reads the user's likes, ratings and play counts from a Subsonic server.
async fn of_subsonic(client: &Client, identity: &str) -> Result<Export, subsonic::Error> {
    client.ping().await?;
    let mut listing = Listing::default();
    let mut songs = Vec::new();
    while let Some(page) = listing.advance(client).await? {
        songs.extend(page);
    }

    let mut export = Export::of(identity);
    export.is_partial = true;

    let mut albums = BTreeMap::new();
    for Named { id, name, artist, personal, .. } in listing.personal_albums() {
        if let Some(record) = group_record(personal) {
            albums.insert(id.clone(), Marked::album(name.clone(), artist.clone(), id, record));
        }
    }

    for song in songs {
        export.list_album(&song.album, &song.album_artist, &song.album_id);
        let subsonic::Song { path, isrc, artist, title, album, .. } = song;
        let length_ms = u64::from(song.secs) * 1000;
        let listed = ListedSong { path, isrc, artist, title, album, length_ms };
        export.add_song(
            listed,
            &song.id,
            record_of(&song.personal),
            albums.get_mut(&song.album_id),
        );
    }
    export.marked.extend(albums.into_values());

    for Named { name, personal, .. } in client.personal_artists().await? {
        export.marked.extend(group_record(&personal).map(|record| Marked::artist(name, record)));
    }
    Ok(export)
}

/// The record of an album or an artist, if it is starred or rated. Its plays are left out, since
/// they are those of its songs.
fn group_record(personal: &Personal) -> Option<ImportedRecord> {
    Some(ImportedRecord { plays: 0, played_unix: 0, ..record_of(personal) }).filter(is_marked)
}

fn record_of(personal: &Personal) -> ImportedRecord {
    let Personal { is_starred: starred, starred_unix, rating, plays, played_unix, .. } = *personal;
    ImportedRecord { starred, starred_unix, rating, plays, played_unix, ..Default::default() }
}
