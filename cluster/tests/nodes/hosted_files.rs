//! The files of a real `jam host`, named by their paths and exported for other players.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;

use serde_json::Value;

use crate::cluster::wait;
use crate::hosting::host::{Home, text};
use crate::jam::Ran;
use crate::music::song;

const SHEET: &str = "FILE \"cd.wav\" WAVE\nTRACK 01 AUDIO\nTITLE \"Side A\"\nINDEX 01 00:00:00\n\
                     TRACK 02 AUDIO\nTITLE \"Side B\"\nINDEX 01 00:30:00\n";

fn write_song(home: &Home, path: &str, sound: u32, title: &str) {
    let path = home.path(path);
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, song(sound, 60, &format!("TIT2={title}"))).expect("a song");
}

/// One field of each line of a command that succeeds.
#[track_caller]
fn each(home: &Home, field: &str, words: &[&str]) -> Vec<String> {
    let ran = Ran::of(home.command().arg("--json").args(words));
    assert_eq!(ran.code, 0, "{words:?}: {ran:?}");
    let rows = ran.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    rows.map(|row| row[field].as_str().unwrap_or("none").to_owned()).collect()
}

/// The HTTP status that a player without credentials gets.
fn status(url: &str) -> String {
    let (node, path) = url.trim_start_matches("http://").split_once('/').expect("a path");
    let mut stream = TcpStream::connect(node).expect("a node");
    write!(stream, "GET /{path} HTTP/1.0\r\nHost: localhost\r\n\r\n").expect("sent");
    let mut head = [0; 12];
    stream.read_exact(&mut head).expect("a response");
    String::from_utf8_lossy(&head[9..]).into_owned()
}

#[tokio::test]
async fn hosted_files_are_the_songs_of_the_library_and_play_elsewhere() {
    let ann = Home::new("ann");
    for (number, title) in [(1, "Dawn"), (2, "Noon"), (3, "Dusk")] {
        write_song(&ann, &format!("Music/Day/{number}.wav"), number, title);
    }
    write_song(&ann, "Music/Live/cd.wav", 4, "Live");
    fs::write(ann.path("Music/Live/cd.cue"), SHEET).expect("a sheet");
    symlink(ann.path("Music/Day"), ann.path("link")).expect("a link");
    fs::write(ann.path("list.m3u"), "link/../Day/3.wav\n").expect("a list");
    let (_host, _) = ann.silent(&["Music"]).await;
    ann.notice("library").await;
    ann.jam(&["create", "Study"]);

    assert_eq!(each(&ann, "title", &["play", "link"]), ["Dawn", "Noon", "Dusk"]);
    ann.jam(&["pause"]);
    write_song(&ann, "Music/new.wav", 5, "Fresh");
    let added = each(&ann, "id", &["add", "list.m3u", "Music/Live/cd.cue", "Music/new.wav"]);
    assert!(added.len() == 4 && added.iter().all(|id| id.starts_with("song-")), "{added:?}");
    ann.jam(&["playlist", "create", "Mix"]);
    ann.jam(&["playlist", "add", "Mix", "list.m3u", "Music/Live/cd.wav", "Music/new.wav"]);
    assert_eq!(each(&ann, "id", &["playlist", "show", "Mix"]), added);

    write_song(&ann, "own.wav", 6, "Quokka");
    ann.jam(&["add", "own.wav"]);
    let locations = each(&ann, "location", &["export"]);
    let file = ann.path("Music/Day/3.wav").canonicalize().expect("a file");
    assert!(locations.iter().any(|it| file.as_os_str() == it.as_str()), "{locations:?}");
    let urls: Vec<&str> =
        locations.iter().map(String::as_str).filter(|it| it.starts_with("http://")).collect();
    assert_eq!(urls.len(), 3, "two tracks of the image, and the upload");
    assert!(urls.iter().all(|url| status(url) == "200"), "{urls:?}");
    let (upload, _) = urls[2].split_once('?').expect("a ticket");
    let (_, other_ticket) = urls[0].split_once('?').expect("a ticket");
    assert_eq!(status(upload), "401");
    assert_eq!(status(&format!("{upload}?{other_ticket}")), "401");

    let duplicate = ann.jam(&["like", "Quokka"]);
    assert!(duplicate["error"].is_null(), "{duplicate}");
    ann.jam(&["playlist", "add", "Mix", text(&duplicate["id"])]);
    let exported = each(&ann, "location", &["playlist", "export", "Mix"]);
    assert_eq!(status(exported.last().expect("the upload")), "200");
    fs::copy(ann.path("own.wav"), ann.path("Music/own.wav")).expect("a copy");
    let liked = wait("the merge", async || {
        Some(ann.jam(&["likes"])).filter(|liked| liked["source"] == "Music")
    });
    let id = text(&liked.await["id"]).to_owned();
    assert_eq!(each(&ann, "id", &["playlist", "show", "Mix"]).last(), Some(&id));
    assert_eq!(each(&ann, "id", &["search", "Quokka", "--type=song"]), [id]);
}
