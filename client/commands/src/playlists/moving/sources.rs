//! Reads what a person has starred, rated and played, from a Subsonic server or an iTunes export.

use std::collections::BTreeMap;
use std::io::{self, BufRead, IsTerminal, Read, stdin};
use std::path::Path;

use jam_files::lists::ListError;
use jam_files::lists::itunes::{self, Opinion};
use jam_listener::error::Failure;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{ImportedRecord, ListedSong};
use jam_subsonic::client::{self as subsonic, Account, Client, Listing, Named, Personal};

use super::MoveInArgs;
use crate::playlists::import::{listed, read_file};

/// An album is recognised by so many of its songs.
const ALBUM_SONGS_MAX: usize = 30;
const PASSWORD_BYTES_MAX: u64 = 4096;

#[derive(Default)]
pub(super) struct Export {
    /// Those that are marked, or are on a marked album.
    pub songs: Vec<ListedSong>,
    pub marked: Vec<Marked>,
    pub playlists: usize,
}

/// Something that is starred, rated or played. The record has no id yet.
pub(super) struct Marked {
    pub subject: Subject,
    pub title: String,
    pub artist: String,
    pub record: ImportedRecord,
}

/// With indexes of [`Export::songs`].
pub(super) enum Subject {
    Song(usize),
    Album(Vec<usize>),
    Artist,
}

impl Export {
    fn add_song(&mut self, song: ListedSong, record: ImportedRecord, album: Option<&mut Marked>) {
        let (at, mut is_needed) = (self.songs.len(), says_something(&record));
        if is_needed {
            let title = if song.title.is_empty() { &song.path } else { &song.title }.clone();
            self.marked.push(Marked {
                subject: Subject::Song(at),
                title,
                artist: song.artist.clone(),
                record,
            });
        }
        if let Some(Marked { subject: Subject::Album(songs), .. }) = album
            && songs.len() < ALBUM_SONGS_MAX
        {
            songs.push(at);
            is_needed = true;
        }
        self.songs.extend(is_needed.then_some(song));
    }
}

pub(super) async fn read(
    source: &Path,
    args: &MoveInArgs,
    output: Output,
) -> Result<Export, Failure> {
    let is_url = |it: &&str| it.contains("://") || args.subsonic_user.is_some();
    let Some(url) = source.to_str().filter(is_url) else {
        let xml = read_file(source)?;
        let library =
            if itunes::detect(&xml) { itunes::parse(&xml) } else { Err(ListError::NotItunes) };
        return library.map(of_itunes).map_err(|why| {
            Failure::refused(
                ErrorCode::Invalid,
                format!("can't import {}: {why}", text::path(source)),
            )
        });
    };
    let account = |password| {
        Account::new(url, args.subsonic_user.as_deref(), password)
            .map_err(|why| Failure::Usage(why.to_owned()))
    };
    let host = account(String::new())?.host().to_owned();
    let client = Client::new(account(password(args, &host)?)?, rand::random());
    output.remark(&format!("reading the songs of {host}"));
    let export = of_subsonic(&client).await;
    export.map_err(|error| Failure::local("nothing was imported", io::Error::other(error)))
}

fn password(args: &MoveInArgs, host: &str) -> Result<String, Failure> {
    let read = match &args.subsonic_password_file {
        Some(path) => jam_files::settings::read(path)
            .map_err(|error| io::Error::other(format!("{}: {error}", text::path(path)))),
        None if stdin().is_terminal() => {
            rpassword::prompt_password(format!("Your password at {host}: "))
        }
        None => stdin().lock().take(PASSWORD_BYTES_MAX).lines().next().unwrap_or(Ok(String::new())),
    };
    let read = read.map_err(|error| Failure::local("can't read the password", error))?;
    let line = read.trim_start_matches('\u{feff}').lines().next().filter(|line| !line.is_empty());
    let missing = "the password is missing; type it, or pass it by standard input or --subsonic-password-file";
    line.map(str::to_owned).ok_or_else(|| Failure::Usage(missing.to_owned()))
}

fn of_itunes(library: itunes::Library) -> Export {
    let record = |it: Opinion| ImportedRecord {
        starred: it.is_loved,
        rating: it.stars,
        ..Default::default()
    };
    let mut export = Export { playlists: library.playlists.len(), ..Export::default() };
    let mut albums = BTreeMap::new();
    for track in library.tracks {
        let album = Some(record(track.album_opinion)).filter(says_something).map(|record| {
            let artist = if track.album_artist.is_empty() {
                &track.entry.artist
            } else {
                &track.album_artist
            };
            let (title, artist) = (track.entry.album.clone(), artist.clone());
            let subject = Subject::Album(Vec::new());
            albums.entry((title.clone(), artist.clone())).or_insert(Marked {
                subject,
                title,
                artist,
                record,
            })
        });
        let (plays, played_unix) = (track.plays, track.played_unix);
        export.add_song(
            listed(track.entry),
            ImportedRecord { plays, played_unix, ..record(track.opinion) },
            album,
        );
    }
    export.marked.extend(albums.into_values());
    export
}

async fn of_subsonic(client: &Client) -> Result<Export, subsonic::Error> {
    client.ping().await?;
    let (mut listing, mut songs, mut export) = (Listing::default(), Vec::new(), Export::default());
    while let Some(page) = listing.advance(client).await? {
        songs.extend(page);
    }
    let album = |it: &Named| Some((it.id.clone(), marked(Subject::Album(Vec::new()), it)?));
    let mut albums: BTreeMap<_, _> = listing.personal_albums().iter().filter_map(album).collect();
    for subsonic::Song { path, isrc, artist, title, album, album_id, secs, personal, .. } in songs {
        let song =
            ListedSong { path, isrc, artist, title, album, length_ms: u64::from(secs) * 1000 };
        export.add_song(song, record_of(&personal), albums.get_mut(&album_id));
    }
    export.marked.extend(albums.into_values());
    export.marked.extend(
        client.personal_artists().await?.iter().filter_map(|it| marked(Subject::Artist, it)),
    );
    Ok(export)
}

/// The plays of an album or an artist are those of its songs.
fn marked(subject: Subject, named: &Named) -> Option<Marked> {
    let record = ImportedRecord { plays: 0, played_unix: 0, ..record_of(&named.personal) };
    let (title, artist) = (named.name.clone(), named.artist.clone());
    says_something(&record).then_some(Marked { subject, title, artist, record })
}

fn record_of(personal: &Personal) -> ImportedRecord {
    let Personal { is_starred: starred, starred_unix, rating, plays, played_unix, .. } = *personal;
    ImportedRecord { id: String::new(), starred, starred_unix, rating, plays, played_unix }
}

fn says_something(record: &ImportedRecord) -> bool {
    record.starred || record.rating > 0 || record.plays > 0
}
