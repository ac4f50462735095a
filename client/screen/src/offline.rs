//! A player without a node. Its room exists only in this process, and its shared time is this
//! machine's raw clock.

pub(crate) mod lines;
mod plays;

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use jam_audio::clocks::slept_ns;
use jam_audio::{
    ClockStanding, ClockView, OutputSpec, Player, PlayerConfig, PlayerInputs, PlayerState,
};
use jam_listener::error::Failure;
use jam_listener::listener::ListenerSnapshot;
use jam_listener::listener::output_claim::{Demand, OutputClaim};
use jam_listener::offline::source::Downloaded;
use jam_listener::offline::store::Store;
use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::{Revision, RoomCode, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::limits::QUEUE_ENTRIES_MAX;
use jam_proto::room::Room;
use jam_proto::sync::SharedMap;
use jam_proto::time::{Flicks, SharedTime};
use jam_world::World;

use crate::volume::Volume;

use plays::PlayCounter;

const TIME: SharedMap = SharedMap { raw_ns: 0, shared: SharedTime(0), drift: 0.0 };
/// A command takes effect so much later, so that the output's buffer does not cut off the start of
/// a song.
const LEAD: Flicks = Flicks::from_millis(150);

pub(crate) struct OfflinePlayer {
    pub user: Author,
    pub player: Player,
    pub downloaded: Arc<Downloaded>,
    pub claim: Option<OutputClaim>,
    world: World,
    room: Arc<Room>,
    inputs: PlayerInputs,
    /// `None` without an output.
    plays: Option<PlayCounter>,
    has_started: bool,
    /// Whether the output was missing at the last step.
    lacked_output: bool,
}

impl OfflinePlayer {
    /// The queue begins to play once the output is ready.
    pub fn start(
        user: Author,
        config: PlayerConfig,
        downloaded: Downloaded,
        queue: &[TrackId],
    ) -> Result<Self, Failure> {
        let (world, downloaded) = (World::real(), Arc::new(downloaded));
        let now = TIME.at(world.clock.raw_ns());
        let kind = EventKind::Created { code: RoomCode::OUTSIDE, name: "Downloads".into() };
        let created =
            Event { revision: Revision(1), stamp: now, effective_at: now, by: user.clone(), kind };
        let room = Arc::new(Room::begin(&created).expect("this event begins a room"));
        let inputs = PlayerInputs {
            room: Arc::default(),
            clock: Arc::new(ArcSwapOption::from_pointee(clock_view(&world))),
            songs: downloaded.clone(),
        };
        let has_output = config.output != OutputSpec::None;
        let plays = has_output.then(|| PlayCounter::new(&downloaded.store)).transpose()?;
        let player = Player::start_or_wait(&world, config, inputs.clone())
            .map_err(|error| Failure::refused(ErrorCode::Audio, error.to_string()))?;
        let mut this = Self {
            user,
            player,
            downloaded,
            claim: None,
            world,
            room,
            inputs,
            plays,
            has_started: false,
            lacked_output: false,
        };
        for &track in queue.iter().take(QUEUE_ENTRIES_MAX) {
            this.fold(&Command::Enqueue { track, next: false, title: String::new() }, now, now)?;
        }
        this.inputs.room.store(Some(this.room.clone()));
        Ok(this)
    }

    /// Applies a command as a node would. Returns its event, if it changes anything.
    pub fn apply(&mut self, command: &Command) -> Result<Option<Event>, Failure> {
        let event = self.fold(command, self.now(), self.settled())?;
        self.inputs.room.store(Some(self.room.clone()));
        self.player.wake();
        Ok(event)
    }

    pub fn room(&self) -> &Room {
        &self.room
    }

    /// When a command that is applied now takes effect. A released output needs longer than
    /// [`LEAD`].
    pub fn settled(&self) -> SharedTime {
        let reach = Flicks::from_nanos(self.player.status().response.reach_ns.unwrap_or(0));
        (self.now() + LEAD.max(reach)).max(self.room.last_effective())
    }

    /// Fails if the output has never come.
    pub fn expect_output(&self) -> Result<(), Failure> {
        let trouble = self.player.status().trouble.filter(|_| !self.player.has_opened());
        trouble.map_or(Ok(()), |why| Err(Failure::refused(ErrorCode::Audio, why)))
    }

    pub fn look(&self) -> ListenerSnapshot {
        let (raw_ns, status) = (self.world.clock.raw_ns(), self.player.status());
        let (room, now) = (Some(self.room.clone()), Some(TIME.at(raw_ns)));
        ListenerSnapshot { room, followed: None, clock: None, now, raw_ns, status, song_here: true }
    }

    /// To be called a few times a second. Returns the problems that the music goes on after.
    pub fn step(&mut self, volume: Volume) -> Result<Vec<Failure>, Failure> {
        if !Store::exists(self.downloaded.store.folder()) {
            let why = "this device was logged out, and its downloads were removed; run `jam login`";
            return Err(Failure::refused(ErrorCode::LoggedOut, why));
        }
        // The raw clock stops while the machine sleeps, so the song goes on where it was.
        if self.inputs.clock.load_full().is_some_and(|view| !view.holds(self.world.clock.as_ref()))
        {
            self.inputs.clock.store(Some(Arc::new(clock_view(&self.world))));
        }
        if let Some(claim) = &self.claim {
            let is_room_playing = self.room.is_playing();
            claim.update(&self.player, Demand { has_sound: true, is_room_playing, takes: 0 });
        }
        let status = self.player.status();
        // An output that has just come gets one step to learn its timing.
        let has_output = status.trouble.is_none() && !self.lacked_output;
        self.lacked_output = status.trouble.is_some();
        if !self.has_started && has_output && status.state != PlayerState::Joining {
            self.has_started = true;
            let entry = self.room.at(self.settled()).entry.map(|entry| entry.id);
            self.apply(&Command::Play { entry })?;
        }
        let mut problems = Vec::from_iter(self.skip_damaged().err());
        if let Some(plays) = &mut self.plays {
            let entry = status.entry.and_then(|entry| self.room.entry(entry));
            let song = entry.and_then(|entry| self.downloaded.songs.get(&entry.track));
            let song = song.filter(|_| !volume.is_muted && volume.percent > 0);
            problems.extend(plays.step(&status, song.map(|song| song.id.as_str())).err());
        }
        Ok(problems)
    }

    /// Saves the last play, and stops.
    pub fn stop(mut self) -> Result<(), Failure> {
        self.plays.as_mut().map_or(Ok(()), PlayCounter::close)
    }

    /// Removes the current song if it can't be read, and says so as an error.
    fn skip_damaged(&mut self) -> Result<(), Failure> {
        let current = self.room.at(self.settled()).entry;
        let Some(entry) = current.filter(|it| self.downloaded.has_failed(&it.track)) else {
            return Ok(());
        };
        self.apply(&Command::Remove { entry: entry.id })?;
        self.downloaded.mark_incomplete(&entry.track)?;
        let song = text::entry_song(&entry);
        let why =
            format!("skipped {song}: its file is damaged or gone; `jam download` fetches it again");
        Err(Failure::refused(ErrorCode::Local, why))
    }

    fn now(&self) -> SharedTime {
        TIME.at(self.world.clock.raw_ns())
    }

    fn fold(
        &mut self,
        command: &Command,
        stamp: SharedTime,
        effective_at: SharedTime,
    ) -> Result<Option<Event>, Failure> {
        let song = match command {
            Command::Enqueue { track, .. } => self.downloaded.songs.get(track),
            _ => None,
        };
        let (song, by) = (song.map(|it| it.song.clone()), self.user.clone());
        let kind = self.room.judge(FeatureLevel::CURRENT, command, &by, song, effective_at)?;
        let revision = Revision(self.room.revision().0 + 1);
        let event = kind.map(|kind| Event { revision, stamp, effective_at, by, kind });
        if let Some(event) = &event {
            Arc::make_mut(&mut self.room).fold(event).expect("the event has the next revision");
        }
        Ok(event)
    }
}

fn clock_view(world: &World) -> ClockView {
    let (slept_ns, standing) = (slept_ns(world.clock.as_ref()), ClockStanding::default());
    ClockView { map: TIME, bound_ns: 0, leader: 0, term: 0, epoch: 0, slept_ns, standing }
}
