//! `jam join`: listens to a room in a terminal.
//!
//! A [`Listener`] plays the room. One of two frontends shows it: the full screen ([`tui`]), or
//! scrolling lines ([`plain`](crate::plain)).

use futures_util::future::OptionFuture;
use jam_audio::{Channel, MissingOutput, OutputSpec, PlayerConfig, Trims};
use jam_listener::error::Failure;
use jam_listener::listener::output_claim::{Arrival, OutputClaim};
use jam_listener::listener::speaker::standby::{Assignment, Standby};
use jam_listener::listener::speaker::{Speaker, SpeakerConfig, Start};
use jam_listener::listener::{Listener, ListenerConfig};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::offline::source::Downloaded;
use jam_listener::options::Options;
use jam_listener::options::player_args::PlayerArgs;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::songs::disk::{CacheLimit, DiskCache};
use jam_listener::surroundings::is_simulated;
use jam_proto::author::Author;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, TrackId};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::commands::{CommandLine, Commands};
use crate::device::{Device, Identity, Move};
use crate::listening::Listening;
use crate::memory::DeviceMemory;
use crate::offline::{self, OfflinePlayer};
use crate::plain::Plain;
use crate::signals::EndSignals;
use crate::tui::{self, Tui};
use crate::{house, presence, screen};

/// The device name under which `jam host` saves its volume. It cannot collide with a speaker's
/// name, which has no control characters.
const HOST_DEVICE_NAME: &str = "\0host";

/// The room in which a player begins.
#[allow(clippy::large_enum_variant, reason = "a player has one")]
pub enum FirstRoom<'a> {
    Found(Target),
    /// The room that this word names, or the default room if there is no word.
    Named(Option<&'a str>),
}

/// Listens until the time of `--for` is over, or until a key or a signal ends the player. When the
/// speaker is asked to play another room, it continues there.
pub async fn join(
    options: &Options,
    room: FirstRoom<'_>,
    args: &PlayerArgs,
    identity: Identity,
    commands: Commands,
    output: Output,
) -> Result<(), Failure> {
    let spec = OutputSpec::parse(args.output.as_deref().unwrap_or("default"));
    let spec = spec.map_err(|error| Failure::Usage(error.to_string()))?;
    let user = options.author()?;
    let leave_at = args.stay.map(|stay| Instant::now() + stay);
    let mut session = Session {
        options,
        args,
        commands,
        output,
        spec,
        user,
        identity,
        leave_at,
        has_moved: false,
        is_returning: false,
        is_back_in_silence: false,
    };

    let mut departure = session.listen(room).await?;
    while let Some(Departure { cluster, from, to, volume, channel }) = departure {
        // After a loan, a house speaker still takes the sound when its owner starts the music and
        // no other one plays.
        let volunteers = session.identity.is_house && session.identity.start != Start::Silent;
        session.identity.start = if volunteers { Start::Remote } else { Start::Silent };
        session.has_moved = true;
        session.is_returning = false;
        session.is_back_in_silence = false;

        let room = match to {
            Move::To(room) => room,
            Move::Ask => {
                let next = Box::pin(session.stand_by(&cluster, volume, channel)).await?;
                let Some(Assignment { room, row, .. }) = next else { break };
                // The end of a loan asks it to sound beside the others, or leaves it silent.
                session.is_returning = room == from && row.asked_also && !row.asked_room.is_empty();
                session.is_back_in_silence = room == from && row.asked_room.is_empty();
                room
            }
        };
        let target = Target::new(options, cluster, room);
        departure = session.listen(FirstRoom::Found(target)).await?;
    }
    Ok(())
}

/// Plays downloaded songs until the time is over, or a key or a signal ends it.
pub async fn play_offline(
    options: &Options,
    args: &PlayerArgs,
    downloaded: Downloaded,
    queue: &[TrackId],
    line: CommandLine,
) -> Result<(), Failure> {
    let spec = OutputSpec::parse(args.output.as_deref().unwrap_or("default"));
    let spec = spec.map_err(|error| Failure::Usage(error.to_string()))?;
    let mut end =
        EndSignals::listen().map_err(|error| Failure::local("can't listen for signals", error))?;

    let memory = DeviceMemory::open(options, "", args)?;
    let args = &PlayerArgs { volume: memory.get().volume, ..args.clone() };
    let config = player_config(spec.clone(), args, options.trims()?);
    let output = options.output();

    let mut player = OfflinePlayer::start(options.author()?, config, downloaded, queue)?;
    player.player.set_channel(memory.get().channel);
    let state_dir = options.state_dir()?;
    player.claim =
        OutputClaim::start(&state_dir, &spec, &RoomCode::OUTSIDE, &player.player, Arrival::New);

    let wants_full_screen = !args.headless && !args.plain;
    let frontend = async {
        if wants_full_screen && screen::can_be_full(output) {
            tui::offline::run(&mut player, args, line, output).await
        } else {
            offline::lines::run(&mut player, args, output).await
        }
    };
    let ended = tokio::select! {
        ended = frontend => ended,
        Some(()) = OptionFuture::from(args.stay.map(sleep)) => player.expect_output(),
        () = end.recv() => Ok(()),
    };

    let stopped = player.stop();
    ended.and(stopped)
}

/// The state of a player that lasts from room to room.
struct Session<'a> {
    options: &'a Options,
    args: &'a PlayerArgs,
    commands: Commands,
    output: Output,
    spec: OutputSpec,
    user: Author,
    identity: Identity,
    leave_at: Option<Instant>,
    /// Whether the player has left its first room.
    has_moved: bool,
    /// Set after a loan has ended. The player then takes neither the output nor the default room
    /// from the user's other players.
    is_returning: bool,
    /// Set after a loan has ended and left the player silent. The default room does not change, but
    /// a later hand-off gives the player the output.
    is_back_in_silence: bool,
}

/// The state in which a player has left a room, and where it continues.
struct Departure {
    cluster: ClusterConnection,
    from: RoomCode,
    to: Move,
    volume: u8,
    channel: Channel,
}

impl Session<'_> {
    /// Listens to one room. Returns where the player goes next, unless it ends.
    async fn listen(&self, room: FirstRoom<'_>) -> Result<Option<Departure>, Failure> {
        let &Self { options, args, output, leave_at, .. } = self;
        let is_full = !args.headless && !args.plain && screen::can_be_full(output);
        let settings = if is_full { Some(tui::Settings::read(args)?) } else { None };
        let cache = self.open_cache()?;

        let mut target = match room {
            FirstRoom::Found(target) => target,
            FirstRoom::Named(word) => Target::find(options, word).await?,
        };
        if !self.is_returning && !self.is_back_in_silence {
            // Remember the room as the default for later commands.
            target.used(None);
        }
        let Identity { claims_output, is_host, .. } = self.identity;
        let _registered = claims_output.then(|| target.register_player(options, is_host));

        let mut tasks = JoinSet::new();
        let mut listening = self.start(&target, cache, &mut tasks)?;
        let cluster = target.cluster.with_directory(listening.listener.nodes().clone());
        target.cluster = cluster.clone();

        let edited = Target::new(options, cluster.clone(), target.room.clone());
        let ended = self.show(&mut listening, settings, edited).await;

        let Listening { listener, summary, device, .. } = listening;
        let is_called_away = matches!(*device.moves_to.borrow(), Some(Move::Ask));
        if ended.as_ref().is_err_and(|failure| failure.code() == ErrorCode::RoomClosed) {
            target.closed();
        } else if !is_called_away && let Some(room) = listener.room() {
            target.used(Some(room.name()));
        }

        let outlives = ended.as_ref().is_err_and(|failure| self.outlive(&device, failure));
        let mut next = device.moves_to.borrow().clone();
        if outlives && next.is_none() {
            next = Some(Move::Ask);
        }
        let volume = device.own_volume();
        let channel = device.channel();
        let has_opened = listener.player().has_opened();
        let status = device.stop(listener).await;
        tasks.shutdown().await;

        if !outlives {
            ended?;
        }
        // A script must learn that nothing was played in the time of `--for`.
        let has_failed = !has_opened && leave_at.is_some_and(|at| at <= Instant::now());
        if has_failed
            && !self.identity.is_host
            && let Some(trouble) = status.trouble.clone()
        {
            return Err(Failure::refused(ErrorCode::Audio, trouble));
        }

        // `jam host` ends by saying what becomes of the party.
        if !self.identity.is_host || output.is_json() || options.verbose {
            output.show_last(|| summary.to_json(&status), || summary.to_text(&status));
        }
        let from = target.room.clone();
        Ok(next.map(|to| Departure { cluster, from, to, volume, channel }))
    }

    /// Runs the full screen if there are `settings` for it, and otherwise the plain frontend. Edits
    /// are sent to `edited`.
    async fn show(
        &self,
        listening: &mut Listening,
        settings: Option<tui::Settings>,
        edited: Target,
    ) -> Result<(), Failure> {
        let &Self { options, args, commands, output, leave_at, .. } = self;
        match settings {
            Some(settings) => {
                let tui = Tui::open(options, args, settings, commands, edited, listening);
                listening.run_frontend(tui, leave_at).await
            }
            None => {
                let plain = Plain::open(output, args, (commands.keys)(options, edited));
                listening.run_frontend(plain, leave_at).await
            }
        }
    }

    /// Keeps a house speaker running after its room is closed, or after it is removed from a room
    /// that it was sent to. Returns whether the speaker keeps running.
    fn outlive(&self, device: &Device, failure: &Failure) -> bool {
        let is_host = self.identity.is_host;
        if !device.speaker.as_ref().is_some_and(Speaker::is_in_house) {
            return false;
        }

        match failure.code() {
            // It stays listed, since the next room may be sent at any moment.
            ErrorCode::RoomClosed => {
                device.moves_to.send_replace(Some(Move::Ask));
            }
            // It leaves the list and is added again. Otherwise it would return to an open room.
            ErrorCode::NotMember if self.has_moved && !is_host => {}
            _ => return false,
        }

        if !is_host {
            house::notify_closed(self.output.is_json());
        }
        true
    }

    /// Waits for the next room of the speaker's owner, and meanwhile plays for those who borrow it.
    async fn stand_by(
        &self,
        cluster: &ClusterConnection,
        volume: u8,
        channel: Channel,
    ) -> Result<Option<Assignment>, Failure> {
        let Identity { id, name, .. } = &self.identity;
        let standby = Standby::new(cluster.directory(), *id, name, volume);
        let start = |assignment: &Assignment| {
            let cluster = assignment.connection(cluster);
            let room = &assignment.room;
            let cache = self.open_cache()?;
            let config = self.config(&cluster, room, cache, assignment.volume())?;
            let listener =
                Listener::start(ListenerConfig { missing_output: MissingOutput::Wait, ..config })?;
            self.take_output(listener, room, channel, Arrival::New)
        };
        house::stand_by(&standby, start, self.leave_at, self.output.is_json()).await
    }

    /// Sets the channel of a listener that has just started, and claims its output.
    fn take_output(
        &self,
        mut listener: Listener,
        room: &RoomCode,
        channel: Channel,
        arrival: Arrival,
    ) -> Result<Listener, Failure> {
        listener.player().set_channel(channel);

        // A claim has a real thread, for which simulated time would not wait.
        if self.identity.claims_output && !is_simulated() {
            let state_dir = self.options.state_dir()?;
            listener.claim =
                OutputClaim::start(&state_dir, &self.spec, room, listener.player(), arrival);
        }
        Ok(listener)
    }

    fn config(
        &self,
        cluster: &ClusterConnection,
        room: &RoomCode,
        cache: DiskCache,
        volume: u8,
    ) -> Result<ListenerConfig, Failure> {
        let player = PlayerConfig {
            volume: f32::from(volume) / 100.0,
            ..player_config(self.spec.clone(), self.args, self.options.trims()?)
        };
        let missing_output =
            if self.identity.waits_for_output { MissingOutput::Wait } else { MissingOutput::Fail };
        Ok(ListenerConfig {
            nodes: cluster.directory(),
            cluster: cluster.id().to_vec(),
            room: room.clone(),
            user: self.user.to_string(),
            cache,
            quality: self.args.quality,
            player,
            missing_output,
        })
    }

    fn open_cache(&self) -> Result<DiskCache, Failure> {
        let dir = self.options.cache_dir()?.join("songs");
        let to_failure =
            |error| Failure::local(format!("can't use the song cache in {}", dir.display()), error);
        let world = self.options.dialer()?.world().clone();
        let mb = self.args.choices.cache_mb;
        let limit = CacheLimit { mb, is_beside_node: self.identity.is_host };
        DiskCache::for_player(&world, dir.clone(), limit).map_err(to_failure)
    }

    /// Starts the listener for a room, and the speaker that represents it in the account's list.
    fn start(
        &self,
        target: &Target,
        cache: DiskCache,
        tasks: &mut JoinSet<()>,
    ) -> Result<Listening, Failure> {
        let Target { cluster, room, .. } = target;
        let Self { options, args, spec, user, .. } = self;
        let Identity { id, name, start, is_host, is_house, .. } = &self.identity;

        let memory =
            DeviceMemory::open(options, if *is_host { HOST_DEVICE_NAME } else { name }, args)?;
        let remembered = memory.get();
        let config = self.config(cluster, room, cache, remembered.volume)?;
        let listener = Listener::start(config)?;
        let arrival = if self.is_returning { Arrival::Returning } else { Arrival::New };
        let listener = self.take_output(listener, room, remembered.channel, arrival)?;

        // People start the other players in order to hear them. `jam host` is also started by a
        // reboot, so it stays silent if it was silent before.
        let was_silent = *is_host && remembered.is_silent && *start == Start::Sounding;
        let start = if was_silent { Start::Remote } else { *start };
        let account = options.login.as_ref().filter(|login| !login.saved().reach.as_guest);
        let speaker = account.map(|_| {
            let volume = remembered.volume;
            Speaker::new(
                &listener,
                SpeakerConfig { id: *id, name, volume, start, is_house: *is_house },
            )
        });

        let is_json = self.output.is_json();
        let has_output = *spec != OutputSpec::None;
        let mut device = Device::new(speaker, has_output, memory, is_json);
        // A house speaker that was sent here takes its volume from the list of speakers.
        if !(*is_house && self.has_moved) {
            device.restore(&listener, was_silent);
        }
        if !self.has_moved {
            device.mention_channel();
        }

        let here = presence::watch(listener.nodes().clone(), room.clone(), tasks);
        let mut listening = Listening::new(listener, device, user.clone(), here, is_json);
        if *is_host {
            listening.omit_start();
        }
        Ok(listening)
    }
}

fn player_config(output: OutputSpec, args: &PlayerArgs, trims: Trims) -> PlayerConfig {
    PlayerConfig {
        output,
        host: args.host.clone(),
        volume: f32::from(args.volume) / 100.0,
        normalizes: !args.no_normalize,
        trim_ns: args.trim_ms.map(|ms| (ms * 1e6) as i64),
        trims,
        trace: args.trace.clone(),
        sink: None,
        // In a test, the player shares its thread with everything else.
        urgent: !is_simulated(),
    }
}
