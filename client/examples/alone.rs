//! Plays songs without a cluster: a room that began at a given reading of this machine's raw
//! clock.
//!
//! This measures the audio code in isolation. Processes that are given the same start play the same
//! room:
//!
//! ```text
//! cargo run --release --example alone -- START_NS SECONDS OUTPUT TRACE|- SONG…
//! ```
//! START_NS is a CLOCK_MONOTONIC_RAW reading, OUTPUT as for `jam join`. Songs are queued in order,
//! again and again.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use arc_swap::ArcSwapOption;
use jam_audio::clocks::slept_ns;
use jam_audio::{
    ClockStanding, ClockView, MissingOutput, OutputSpec, Player, PlayerConfig, PlayerInputs,
    SongFiles, Trims,
};
use jam_proto::event::{Entry, Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::limits;
use jam_proto::loudness::Gain;
use jam_proto::room::Room;
use jam_proto::sync::SharedMap;
use jam_proto::time::SharedTime;
use jam_world::World;

/// The queue lasts this much longer than the run.
const MARGIN_SECS: f64 = 300.0;

fn main() -> Result<()> {
    tracing_subscriber::fmt().with_writer(std::io::stderr).init();
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [start_ns, seconds, output, trace, songs @ ..] = arguments.as_slice() else {
        bail!("usage: alone START_NS SECONDS OUTPUT TRACE|- SONG…");
    };
    let seconds: u64 = seconds.parse().context("SECONDS")?;

    let map = SharedMap { raw_ns: 0, shared: SharedTime(0), drift: 0.0 };
    let start = map.at(start_ns.parse().context("START_NS")?);
    let (room, files) = room_of(songs, start, seconds)?;

    let slept_ns = slept_ns(World::real().clock.as_ref());
    let view = ClockView {
        map,
        bound_ns: 0,
        leader: None,
        term: 0,
        epoch: 0,
        slept_ns,
        standing: ClockStanding::default(),
    };
    let inputs = PlayerInputs {
        room: Arc::new(ArcSwapOption::from_pointee(room)),
        clock: Arc::new(ArcSwapOption::from_pointee(view)),
        songs: Arc::new(files),
    };

    let config = PlayerConfig {
        normalizes: true,
        output: OutputSpec::parse(output)?,
        host: None,
        volume: 1.0,
        trim_ns: None,
        trims: Trims::default(),
        trace: (Path::new(trace) != Path::new("-")).then(|| PathBuf::from(trace)),
        sink: None,
        urgent: true,
    };

    let player = Player::start(&World::real(), config, inputs, MissingOutput::Fail)?;
    for _ in 0..seconds {
        std::thread::sleep(Duration::from_secs(1));
        println!("{:?}", player.status());
    }
    player.stop();
    Ok(())
}

/// A room that plays the songs from `start` on, often enough for `seconds` and a few minutes more.
fn room_of(songs: &[String], start: SharedTime, seconds: u64) -> Result<(Room, SongFiles)> {
    let mut revision = 0;
    let mut next = |kind| {
        revision += 1;
        Event {
            revision: Revision(revision),
            stamp: start,
            effective_at: start,
            by: "alone".into(),
            kind,
        }
    };
    let created = EventKind::Created { code: RoomCode::from_random(0), name: "alone".into() };
    let mut room = Room::begin(&next(created)).context("a room begins with its creation")?;

    let files = SongFiles::default();
    let mut entries = Vec::new();
    for (index, song) in songs.iter().enumerate() {
        let path = PathBuf::from(song);
        let limit = jam_media::Limits { secs_max: limits::SONG_SECS_MAX };
        let info =
            jam_media::inspect(jam_media::file(&path)?, limit).with_context(|| song.clone())?;
        let track = TrackId([index as u8; 32]);
        files.add(track, path);
        entries.push(Entry {
            id: EntryId(0),
            song: Arc::new(Song {
                track,
                title: song.clone(),
                artist: String::new(),
                album: String::new(),
                album_artist: String::new(),
                frames: info.frames,
                sample_rate: info.sample_rate,
                own_gain: None,
                titled: false,
            }),
            added_by: "alone".into(),
            gain: Gain(0),
        });
    }

    let cycle_secs: f64 = entries.iter().map(|entry| entry.length().as_secs_f64()).sum();
    let cycles = ((seconds as f64 + MARGIN_SECS) / cycle_secs).ceil() as usize;
    for (index, entry) in entries.iter().cycle().take(cycles * entries.len()).enumerate() {
        let entry = Entry { id: EntryId(index as u64 + 1), ..entry.clone() };
        room.apply(&next(EventKind::Enqueued { entry, before: None }))?;
    }
    room.apply(&next(EventKind::Played))?;
    Ok((room, files))
}
