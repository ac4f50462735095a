//! The library for the tests of Subsonic apps, and helpers that read the responses.

use serde_json::Value;

use crate::music::{Music, PICTURE, song};

/// Path and tags. The titles are single letters, except for one that XML must escape.
pub const SONGS: [(&str, &str); 7] = [
    ("Zoë/Côte/1.wav", "TIT2=B|TPE1=Zoë|TALB=Côte|TRCK=2|TDRC=2001|TCON=R&B"),
    ("Zoë/Côte/2.wav", "TIT2=A|TPE1=Zoë|TALB=Côte|TRCK=1|TDRC=2001|TCON=R&B"),
    ("Owls/Night/1.wav", "TIT2=C|TPE1=Owls|TALB=Night|TRCK=1|TDRC=1990|TCON=Folk"),
    ("Owls/Night/2.wav", "TIT2=D|TPE1=Owls|TALB=Night|TRCK=2|TDRC=1990|TCON=Folk"),
    ("Mix/1.wav", "TIT2=E|TPE1=Owls|TALB=Mix"),
    ("Mix/2.wav", "TIT2=<Moth> & \"Flame\"|TPE1=Zoë|TALB=Mix"),
    ("G.wav", ""),
];

pub fn music() -> Music {
    let music = Music::new();
    for (sound, (path, tags)) in (1..).zip(SONGS) {
        music.write(path, &song(sound, 90, tags));
    }
    music.write("Zoë/Côte/cover.gif", PICTURE);
    music.write("Zoë/Côte/2.lrc", b"[00:01.50]one\n[00:03.00]two & three\n");
    music
}

#[track_caller]
pub fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

#[track_caller]
pub fn list(value: &Value) -> Vec<Value> {
    value.as_array().expect("a list").clone()
}

/// The titles or names in a list, with spaces between them.
#[track_caller]
pub fn names(value: &Value) -> String {
    list(value)
        .iter()
        .map(|it| text(it.get("title").unwrap_or(&it["name"])))
        .collect::<Vec<_>>()
        .join(" ")
}
