//! `jam-chaos sim --growth`: two machines join a founder that has copied its library, while songs
//! are queued in every way.
//!
//! They must vote before they hold the library, and hold it in the end. The
//! [census](crate::sim::copy_counter) checks each queue entry.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{EntryId, RoomCode, SessionId};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ConfigureLibraryRequest, OpenSessionRequest, QueueRequest};

use super::{ALL, FOUNDER, Node, Party, id_of};
use crate::coded_noise::{position_coded, wav};
use crate::history::seed::Stream;

const SONGS: u64 = 60;
const SESSION: SessionId = SessionId([7; 16]);
const USER: &str = "ann";
/// Requests after the third machine has got its vote.
const LATER_REQUESTS: usize = 12;

struct Growth {
    party: Party,
    library: Vec<Vec<u8>>,
    draws: Stream,
    sent: u64,
}

pub(in crate::sim) fn simulate(seed: u64) -> Result<String> {
    let mut growth = Growth::found(seed)?;
    growth.party.join(1)?;
    growth.request(FOUNDER)?;
    growth.party.join(2)?;
    let began = growth.party.elapsed();
    while growth.party.status(FOUNDER).is_none_or(|it| it.members.iter().any(|it| !it.voter)) {
        ensure!(growth.sent < SONGS, "the new machines get no vote while songs are queued");
        growth.request(FOUNDER)?;
    }
    let (took, deferred) =
        (growth.party.elapsed() - began, state(&growth.party).deferred().count());
    ensure!(deferred > 0, "the new machines waited for the whole library");
    for machine in ALL.into_iter().cycle().take(LATER_REQUESTS) {
        growth.request(machine)?;
    }
    // The next leader goes on with a list and with the confirmations.
    growth.party.elect(1)?;
    growth.queue(2, "library".to_owned())?;
    let Growth { mut party, library, .. } = growth;
    party.wait("all confirmations", |party| state(party).deferred().next().is_none())?;
    party.songs.extend(library);
    let is_complete = |party: &Party| ALL.iter().all(|it| party.check_songs(*it).is_ok());
    party.wait("all copies", |party| party.elapsed().subsec_millis() == 0 && is_complete(party))?;
    Ok(format!("three voters after {took:?}, with {deferred} of {SONGS} songs deferred"))
}

fn state(party: &Party) -> Shard {
    party.groups[FOUNDER].get().map(|group| group.read(Shard::clone)).unwrap_or_default()
}

fn room() -> RoomCode {
    RoomCode::from_random(1)
}

impl Growth {
    fn found(seed: u64) -> Result<Self> {
        let mut party = Party::new(seed);
        let library: Vec<_> =
            (1..=SONGS).map(|it| wav(&position_coded(it, 8000, 20.0), 1, 8000)).collect();
        let (disk, folder) = (party.machines[FOUNDER].disk(), Path::new("/music"));
        disk.install_folder(folder);
        for (number, song) in library.iter().enumerate() {
            disk.install_file(&folder.join(format!("{number}.wav")), song);
        }
        party.flags[FOUNDER] += " --music=/music";
        party.start(FOUNDER)?;
        party.call(FOUNDER, async |node: &Node| {
            let (source, copy_all) = ("music".to_owned(), Some(true));
            let all = ConfigureLibraryRequest { source, copy_all, ..Default::default() };
            LibraryClient::new(node.channel()?).configure(node.request(all)?).await?;
            let open = OpenSessionRequest {
                session: SESSION.to_wire(),
                user: USER.into(),
                deadline_ms: 0,
            };
            RoomsClient::new(node.channel()?).open_session(node.request(open)?).await?;
            Ok(())
        })?;
        party
            .wait("the copies", |party| state(party).library().copies().count() == library.len())?;
        let mut growth = Self { party, library, draws: Stream::new(seed, "growth"), sent: 0 };
        growth.pause(6000)?;
        growth.send(FOUNDER, Command::Create { name: "Party".into() })?;
        growth.queue(FOUNDER, "song-1".to_owned())?;
        growth.send(FOUNDER, Command::Play { entry: Some(EntryId(1)) })?;
        Ok(growth)
    }

    fn request(&mut self, machine: usize) -> Result<()> {
        let number = self.draws.below(SONGS);
        let track = id_of(&self.library[number as usize]);
        let enqueue = |track| Command::Enqueue { track, next: false, title: String::new() };
        match self.draws.below(4) {
            0 => self.queue(machine, format!("song-{}", number + 1))?,
            1 => self.queue(machine, format!("track-{track}"))?,
            2 => self.send(machine, enqueue(track))?,
            _ => {
                self.party.add_song(FOUNDER)?;
                let upload = id_of(self.party.songs.last().context("no upload")?);
                self.send(machine, enqueue(upload))?;
            }
        }
        let millis = self.draws.below(600);
        self.pause(millis)
    }

    fn pause(&mut self, millis: u64) -> Result<()> {
        let until = self.party.elapsed() + Duration::from_millis(millis);
        self.party.wait("a pause", |party| party.elapsed() >= until)
    }

    fn send(&mut self, machine: usize, command: Command) -> Result<()> {
        self.sent += 1;
        let sent = RoomCommand { session: SESSION, number: self.sent, room: room(), command };
        let rejection = self.party.call(machine, async move |node: &Node| {
            let request = node.request(sent.to_request(0))?;
            Ok(RoomsClient::new(node.channel()?).submit(request).await?.into_inner().rejection)
        })?;
        ensure!(rejection.is_none(), "a command was refused: {rejection:?}");
        Ok(())
    }

    fn queue(&mut self, machine: usize, id: String) -> Result<()> {
        let (room, request) = (room().to_string(), self.draws.draw().to_string());
        let asked = QueueRequest { room, id, request, user: USER.into(), ..Default::default() };
        self.party.call(machine, async move |node: &Node| {
            LibraryClient::new(node.channel()?).queue(node.request(asked.clone())?).await?;
            Ok(())
        })
    }
}
