//! What a room is playing, in words that are the same in every display.

use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::live::Live;
use jam_proto::playing::{Kind, Sound};
use jam_proto::time::Flicks;

use super::live::LiveDetails;
use super::text;

/// The texts of a sound, fit for a terminal.
#[derive(Clone, Debug, PartialEq)]
pub struct Caption {
    pub id: EntryId,
    /// For live sound, the stream's title, or else its name.
    pub title: String,
    /// For live sound, its name, unless that is the title.
    pub artist: String,
    pub album: String,
    /// The artist and the title, such as `Radio One — Slow Tide`.
    pub song: String,
    /// `None` for a stream.
    pub length: Option<Flicks>,
}

impl Caption {
    pub fn of(sound: &Sound, details: &LiveDetails) -> Option<Self> {
        match sound {
            Sound::Nothing => None,
            Sound::Entry(entry) => Some(Self::of_entry(entry)),
            Sound::Live(live) => Some(Self::of_live(live, details)),
        }
    }

    fn of_entry(entry: &Entry) -> Self {
        Self {
            id: entry.id,
            title: text::clean(&entry.title),
            artist: text::clean(&entry.artist),
            album: text::clean(&entry.album),
            song: text::entry_song(entry),
            length: Some(entry.length()),
        }
    }

    pub fn of_live(live: &Live, details: &LiveDetails) -> Self {
        let mut artist = text::clean(&live.name);
        let mut title = text::clean(&details.title);
        if title.is_empty() || title == artist {
            title = std::mem::take(&mut artist);
        }
        let song = text::song(&title, &artist);
        Self { id: live.stream, title, artist, album: String::new(), song, length: None }
    }
}

/// What messages call a sound. Unlike its caption, this does not change with a stream's title.
pub fn name(sound: &Sound) -> Option<String> {
    match sound {
        Sound::Nothing => None,
        Sound::Entry(entry) => Some(text::entry_song(entry)),
        Sound::Live(live) => Some(text::clean(&live.name)),
    }
}

/// Completes "it is".
pub fn noun(kind: Kind) -> &'static str {
    match kind {
        Kind::Song => "a song",
        Kind::Episode => "an episode",
        Kind::Announcement => "an announcement",
        Kind::Live => "live sound",
    }
}

/// What the queue waits for, if it does.
pub fn queue_waits_for(sound: &Sound) -> Option<&'static str> {
    match sound {
        Sound::Nothing | Sound::Entry(_) => None,
        Sound::Live(_) => Some("the live sound"),
    }
}

pub fn mark(is_playing: bool) -> &'static str {
    if is_playing { "▶" } else { "⏸" }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live_room::{empty_room, start_station};

    #[test]
    fn a_streams_title_stays_text() {
        assert_eq!(Caption::of(&Sound::Nothing, &LiveDetails::default()), None);

        let mut room = empty_room();
        start_station(&mut room);
        let sound = Sound::Live(room.live().expect("it is live"));
        let song = |title: &str| {
            let details = LiveDetails { title: title.into(), problem: String::new() };
            Caption::of(&sound, &details).expect("there is a sound").song
        };
        assert_eq!(song(""), "Radio One");
        assert_eq!(song("Radio One"), "Radio One");
        assert_eq!(song("Tide\u{1b}[2J\u{202e}"), "Radio One — Tide [2J");
    }
}
