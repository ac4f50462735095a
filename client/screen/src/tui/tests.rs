//! The model and its drawing, without a terminal or a node. A [`Scene`] plays the cluster.

mod command_line;
mod edits;
mod habits;
mod live;
mod order;
mod undo;
mod views;

use std::collections::BTreeMap;
use std::sync::Arc;

use crossterm::event::{Event as Input, KeyCode};
use jam_audio::{ClockStanding, ClockView, PlayerState, PlayerStatus};
use jam_listener::listener::ListenerSnapshot;
use jam_listener::listener::follow::Followed;
use jam_listener::net::news::News;
use jam_proto::command::Command;
use jam_proto::event::{Event, EventKind, Song};
use jam_proto::ids::{Revision, RoomCode, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::loudness::Gain;
use jam_proto::quality::Quality;
use jam_proto::room::Room;
use jam_proto::sync::SharedMap;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::SubmitReply;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use self::command_line::COMMAND_LINE;
use super::draw::draw;
use super::keymap::Keymap;
use super::model::Model;
use super::theme::{Depth, Theme};
use crate::volume::Volume;

/// Ann's screen, and the room as the cluster has it. Bob owns the room.
struct Scene {
    model: Model,
    room: Room,
    /// Shared time and raw time are the same.
    now_ns: i64,
    songs: BTreeMap<TrackId, Arc<Song>>,
}

impl Scene {
    /// Bob has added songs of these titles.
    fn new(titles: &[&str]) -> Self {
        let kind =
            EventKind::Created { code: RoomCode::from_random(7), name: "Friday night".into() };
        let (revision, at) = (Revision(1), SharedTime(0));
        let created = Event { revision, stamp: at, effective_at: at, by: "bob".into(), kind };
        let room = Room::begin(&created).expect("it begins a room");
        let keymap = Keymap::new(&BTreeMap::new()).expect("the defaults");
        let theme = Theme::named("calm", &BTreeMap::new(), Depth::Sixteen).expect("built in");
        let (volume, look) = (Volume::new(80), look(&room, 0));
        let model =
            Model::new("ann".into(), keymap, theme, volume, "/music".into(), look, COMMAND_LINE);
        let mut scene = Self { model, room, now_ns: 0, songs: BTreeMap::new() };
        for title in titles {
            let song = song(title);
            let command = Command::Enqueue { track: song.track, next: false, title: String::new() };
            scene.songs.insert(song.track, song);
            scene.apply("bob", &command);
        }
        scene.pass(0);
        scene
    }

    /// Time passes, and the screen gets the room as it is.
    fn pass(&mut self, ms: i64) {
        self.now_ns += ms * 1_000_000;
        self.model.see(look(&self.room, self.now_ns));
    }

    /// The cluster applies a command. The screen hears nothing of it yet.
    fn apply(&mut self, by: &str, command: &Command) -> (Event, SubmitReply) {
        let song = match command {
            Command::Enqueue { track, .. } => self.songs.get(track).cloned(),
            _ => None,
        };
        let (by, at) = (by.into(), SharedTime(Flicks::from_nanos(self.now_ns).0));
        let judged = self.room.judge(FeatureLevel::CURRENT, command, &by, song, at);
        let kind = judged.expect("the room takes it").expect("it changes something");
        let entry = if let EventKind::Enqueued { entry, .. } = &kind { entry.id.0 } else { 0 };
        let revision = Revision(self.room.revision().0 + 1);
        let event = Event { revision, stamp: at, effective_at: at, by, kind };
        self.room.fold(&event).expect("it is the next one");
        (event, SubmitReply { revision: revision.0, entry, ..SubmitReply::default() })
    }

    fn deliver(&mut self, event: Event) {
        self.model.hear(&News::Happened(event), &[], Some(&self.room));
        self.pass(0);
    }

    /// Somebody else edits the room.
    fn commit(&mut self, by: &str, command: &Command) {
        let (event, _) = self.apply(by, command);
        self.deliver(event);
    }

    /// The cluster commits all that Ann has pending. Returns how many commands that were.
    fn settle(&mut self) -> usize {
        let mut count = 0;
        while let Some(command) = self.model.edits.send() {
            let (event, reply) = self.apply("ann", &command);
            self.model.settle(Ok(reply));
            self.deliver(event);
            count += 1;
        }
        count
    }

    /// `\r` is Enter, `\x1b` Escape and `→` the arrow.
    fn press(&mut self, keys: &str) {
        for key in keys.chars() {
            let code = match key {
                '\r' => KeyCode::Enter,
                '\x1b' => KeyCode::Esc,
                '\t' => KeyCode::Tab,
                '→' => KeyCode::Right,
                key => KeyCode::Char(key),
            };
            self.model.handle(&Input::Key(code.into()));
        }
    }

    /// The titles of the queue that is shown, in one word.
    fn queue(&self) -> String {
        self.model.queue.entries().iter().map(|entry| &*entry.title).collect()
    }

    fn toast(&self) -> &str {
        self.model.toasts.current(self.now_ns).map_or("", |toast| &toast.text)
    }

    fn screen(&mut self, columns: u16, rows: u16) -> String {
        let Ok(mut terminal) = Terminal::new(TestBackend::new(columns, rows));
        let Ok(_) =
            terminal.draw(|frame| self.model.targets = draw(&self.model, frame.buffer_mut()).1);
        terminal.backend().to_string()
    }
}

fn song(title: &str) -> Arc<Song> {
    Arc::new(Song {
        track: TrackId(blake3::hash(title.as_bytes()).into()),
        title: title.to_owned(),
        artist: "Jam".to_owned(),
        album: "House Tunes".to_owned(),
        album_artist: String::new(),
        frames: 44_100 * (180 + 7 * title.len() as u64),
        sample_rate: 44_100,
        own_gain: Some(Gain(-330)),
        titled: false,
    })
}

/// A listener that is well. Its error and its bound go up and down.
fn look(room: &Room, raw_ns: i64) -> ListenerSnapshot {
    let step = raw_ns / 1_000_000_000 % 20;
    let clock = ClockView {
        map: SharedMap { raw_ns: 0, shared: SharedTime(0), drift: 12.3e-6 },
        bound_ns: 85_000 + 1_000 * step,
        leader: 2,
        term: 3,
        epoch: 1,
        slept_ns: 0,
        standing: ClockStanding { heard_raw_ns: raw_ns, rtt_ns: 140_000, ..Default::default() },
    };
    let status = PlayerStatus {
        state: PlayerState::Playing,
        quality: Some(Quality::Original),
        error_ns: 3_000 * (step - 10),
        buffer_ms: 95_000,
        ..PlayerStatus::default()
    };
    ListenerSnapshot {
        room: Some(Arc::new(room.clone())),
        followed: Some(Followed { node: 3, outdated: None }),
        clock: Some(Arc::new(clock)),
        now: Some(SharedTime(Flicks::from_nanos(raw_ns).0)),
        raw_ns,
        status,
        song_here: true,
    }
}
