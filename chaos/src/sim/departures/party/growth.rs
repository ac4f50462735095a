//! `jam-chaos sim --growth`: two machines join a founder that has copied its library, while songs
//! are queued in every way.
//!
//! They must vote before they hold the library, and hold it in the end. The [copy
//! counter](crate::sim::copy_counter) checks each queue entry.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{EntryId, RoomCode, SessionId};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ConfigureLibraryRequest, OpenSessionRequest, QueueRequest};

use super::{ALL, AdminAccess, FOUNDER, Party, SONG_RATE, track_id};
use crate::coded_noise::{position_coded, wav};
use crate::history::seed::Stream;

/// The size of the founder's library.
const SONGS: u64 = 60;
const SONG_SECS: f64 = 20.0;
const SESSION: SessionId = SessionId([7; 16]);
const USER: &str = "ann";
/// How many songs are queued after the third machine has got its vote.
const LATER_REQUESTS: usize = 12;
const PAUSE_BEFORE_PARTY_MS: u64 = 6000;
const PAUSE_AFTER_REQUEST_MS_MAX: u64 = 600;

struct Growth {
    party: Party,
    /// The files in the founder's music folder.
    library: Vec<Vec<u8>>,
    draws: Stream,
    commands_sent: u64,
}

/// Simulates one seed, and returns a summary if all checks pass.
pub(in crate::sim) fn simulate(seed: u64) -> Result<String> {
    let mut growth = Growth::found_cluster(seed)?;
    growth.party.join(1)?;
    growth.queue_random_song(FOUNDER)?;
    growth.party.join(2)?;

    let joined_at = growth.party.elapsed();
    while !do_all_members_vote(&growth.party) {
        ensure!(
            growth.commands_sent < SONGS,
            "the new machines get no vote while songs are queued"
        );
        growth.queue_random_song(FOUNDER)?;
    }
    let took = growth.party.elapsed() - joined_at;
    let state = founder_state(&growth.party);
    let deferred = state.deferred_tracks().iter(state.core()).count();
    ensure!(deferred > 0, "the new machines waited for the whole library");

    for machine in ALL.into_iter().cycle().take(LATER_REQUESTS) {
        growth.queue_random_song(machine)?;
    }

    // A new leader must be able to queue a whole list, and must continue confirming the copies.
    growth.party.elect(1)?;
    growth.queue_from_library(2, "library".to_owned())?;
    let Growth { mut party, library, .. } = growth;
    party.wait_until("all confirmations", |party| {
        let state = founder_state(party);
        state.deferred_tracks().iter(state.core()).next().is_none()
    })?;

    party.songs.extend(library);
    party.wait_until("all copies", |party| {
        // The disks are compared only once per simulated second.
        let is_full_second = party.elapsed().subsec_millis() == 0;
        is_full_second && ALL.iter().all(|machine| party.check_songs(*machine).is_ok())
    })?;
    Ok(format!("three voters after {took:?}, with {deferred} of {SONGS} songs deferred"))
}

fn do_all_members_vote(party: &Party) -> bool {
    party.status(FOUNDER).is_some_and(|status| status.members.iter().all(|member| member.voter))
}

/// A copy of the founder's replicated state, which is empty until its node has started.
fn founder_state(party: &Party) -> Shard {
    party.groups[FOUNDER].get().map(|group| group.read(Shard::clone)).unwrap_or_default()
}

fn room() -> RoomCode {
    RoomCode::from_random(1)
}

impl Growth {
    /// Starts the founder alone, lets it copy its whole music folder, and makes a room play.
    fn found_cluster(seed: u64) -> Result<Self> {
        let mut party = Party::new(seed);
        let library: Vec<_> = (1..=SONGS)
            .map(|number| wav(&position_coded(number, SONG_RATE, SONG_SECS), 1, SONG_RATE))
            .collect();

        let disk = party.machines[FOUNDER].disk();
        let folder = Path::new("/music");
        disk.install_folder(folder);
        for (number, song) in library.iter().enumerate() {
            disk.install_file(&folder.join(format!("{number}.wav")), song);
        }
        party.flags[FOUNDER] += " --music=/music";
        party.start(FOUNDER)?;

        party.call(FOUNDER, async |node: &AdminAccess| {
            let copy_all = ConfigureLibraryRequest {
                source: "music".to_owned(),
                copy_all: Some(true),
                ..Default::default()
            };
            LibraryClient::new(node.channel()?).configure(node.request(copy_all)?).await?;

            let open = OpenSessionRequest {
                session: SESSION.to_wire(),
                user: USER.into(),
                deadline_ms: 0,
            };
            RoomsClient::new(node.channel()?).open_session(node.request(open)?).await?;
            Ok(())
        })?;
        party.wait_until("the copies", |party| {
            founder_state(party).library().copies().count() == library.len()
        })?;

        let mut growth =
            Self { party, library, draws: Stream::new(seed, "growth"), commands_sent: 0 };
        growth.pause(PAUSE_BEFORE_PARTY_MS)?;
        growth.submit(FOUNDER, Command::Create { name: "Party".into() })?;
        growth.queue_from_library(FOUNDER, "song-1".to_owned())?;
        growth.submit(FOUNDER, Command::Play { entry: Some(EntryId(1)) })?;
        Ok(growth)
    }

    /// Queues a song in one of four ways, and pauses. The song is named by its library id, by its
    /// track id or in a room command, or is a new upload.
    fn queue_random_song(&mut self, machine: usize) -> Result<()> {
        let number = self.draws.below(SONGS);
        let track = track_id(&self.library[number as usize]);
        let enqueue = |track| Command::Enqueue { track, next: false, title: String::new() };
        match self.draws.below(4) {
            0 => self.queue_from_library(machine, format!("song-{}", number + 1))?,
            1 => self.queue_from_library(machine, format!("track-{track}"))?,
            2 => self.submit(machine, enqueue(track))?,
            _ => {
                self.party.add_song(FOUNDER)?;
                let upload = track_id(self.party.songs.last().context("no upload")?);
                self.submit(machine, enqueue(upload))?;
            }
        }

        let millis = self.draws.below(PAUSE_AFTER_REQUEST_MS_MAX);
        self.pause(millis)
    }

    fn pause(&mut self, millis: u64) -> Result<()> {
        let until = self.party.elapsed() + Duration::from_millis(millis);
        self.party.wait_until("a pause", |party| party.elapsed() >= until)
    }

    /// Submits a room command through a machine, and fails if it is rejected.
    fn submit(&mut self, machine: usize, command: Command) -> Result<()> {
        self.commands_sent += 1;
        let command =
            RoomCommand { session: SESSION, number: self.commands_sent, room: room(), command };

        let rejection = self.party.call(machine, async move |node: &AdminAccess| {
            let request = node.request(command.to_request(0))?;
            let reply = RoomsClient::new(node.channel()?).submit(request).await?;
            Ok(reply.into_inner().rejection)
        })?;
        ensure!(rejection.is_none(), "a command was refused: {rejection:?}");
        Ok(())
    }

    /// Queues the song or the list with this library id through a machine.
    fn queue_from_library(&mut self, machine: usize, id: String) -> Result<()> {
        let request = QueueRequest {
            room: room().to_string(),
            id,
            request: self.draws.draw().to_string(),
            user: USER.into(),
            ..Default::default()
        };

        self.party.call(machine, async move |node: &AdminAccess| {
            LibraryClient::new(node.channel()?).queue(node.request(request.clone())?).await?;
            Ok(())
        })
    }
}
