//! `jam join`: listen, in a terminal.
//!
//! A [`Listener`] does it. It has one of two faces: the full screen ([`tui`]), or lines ([`plain`]).

mod controls;
mod device;
pub(crate) mod expelled;
mod followed;
pub(crate) mod keys;
mod line;
mod listening;
mod memory;
mod notices;
mod offline;
mod order;
mod outage;
pub(crate) mod pinned;
mod plain;
mod presence;
pub(crate) mod screen;
pub(crate) mod signals;
mod summary;
mod sync;
mod tui;
mod unheard;
mod volume;

use futures_util::future::OptionFuture;
use jam_proto::author::Author;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::audio::{self, OutputSpec, PlayerConfig, Trims};
use crate::cli::target::Target;
use crate::cli::{JoinArgs, Options};
use crate::error::Failure;
use crate::listener::speaker::{Speaker, Start};
use crate::listener::{Listener, ListenerConfig};
use crate::offline::source::Downloaded;
use crate::print::output::Output;
use crate::print::text;
use crate::songs::disk::DiskCache;
pub use controls::{Commands, Edit, Pressed, Seen, Submit};
use device::Device;
pub(crate) use device::Identity;
pub use keys::RoomKey;
use listening::Listening;
use memory::DeviceMemory;
pub(crate) use notices::{event_json, event_text};
use offline::OfflinePlayer;
use plain::Plain;
use signals::EndSignals;
use tui::Tui;

/// Under this name `jam host` remembers its volume. No speaker's name has a control character.
const HOST: &str = "\0host";

/// Lists the devices that `--output` takes.
pub fn outputs(options: &Options, host: Option<&str>, output: Output) -> Result<(), Failure> {
    let trims = options.trims()?;
    let found = audio::list_outputs(host)
        .map_err(|error| Failure::refused(ErrorCode::Audio, error.to_string()))?;
    if found.is_empty() {
        output.remark("no audio device was found; `jam join --output virtual` plays without one");
    }
    for device in found {
        let default = if device.default { "  (default)" } else { "" };
        let trim_ms = trims.ms(&device.id);
        let trim = trim_ms.map_or_else(String::new, |ms| format!("  {}", text::late(ms)));
        output.show(
            || json!({"id": device.id, "name": device.name, "default": device.default, "trim_ms": trim_ms}),
            || format!("{}  {}{default}{trim}", text::pad(&device.id, 32), text::clean(&device.name)),
        );
    }
    Ok(())
}

/// Listens until the time is over, or a key or a signal ends it. It begins in the room of `target` if there is one, and goes on in
/// each room whose sound it is sent.
pub(crate) async fn join_as(
    options: &Options,
    target: Option<Target>,
    args: &JoinArgs,
    identity: Identity,
    commands: Commands,
    output: Output,
) -> Result<(), Failure> {
    let spec = OutputSpec::parse(args.output.as_deref().unwrap_or("default"));
    let spec = spec.map_err(|error| Failure::Usage(error.to_string()))?;
    let (user, leave_at) = (options.author()?, args.stay.map(|stay| Instant::now() + stay));
    let mut session = Session { options, args, commands, output, spec, user, identity, leave_at };
    let mut next = session.listen(target).await?;
    while next.is_some() {
        session.identity.start = Start::Silent;
        next = session.listen(next).await?;
    }
    Ok(())
}

/// Plays downloaded songs until the time is over, or a key or a signal ends it.
pub(crate) async fn play_offline(
    options: &Options,
    args: &JoinArgs,
    downloaded: Downloaded,
    queue: &[TrackId],
) -> Result<(), Failure> {
    let spec = OutputSpec::parse(args.output.as_deref().unwrap_or("default"));
    let spec = spec.map_err(|error| Failure::Usage(error.to_string()))?;
    let mut end =
        EndSignals::listen().map_err(|error| Failure::local("can't listen for signals", error))?;
    let memory = DeviceMemory::open(options, "", args.volume)?;
    let args = &JoinArgs { volume: memory.get().volume, ..args.clone() };
    let (config, output) = (player_config(spec, args, options.trims()?), options.output());
    let mut player = OfflinePlayer::start(options.author()?, config, downloaded, queue)?;
    let showing = async {
        match !args.headless && !args.plain && screen::can_be_full(output) {
            true => tui::offline::run(&mut player, args, output).await,
            false => offline::lines::run(&mut player, args, output).await,
        }
    };
    let ended = tokio::select! {
        ended = showing => ended,
        Some(()) = OptionFuture::from(args.stay.map(sleep)) => player.expect_output(),
        () = end.recv() => Ok(()),
    };
    ended.and(player.stop())
}

/// What stays the same from room to room.
struct Session<'a> {
    options: &'a Options,
    args: &'a JoinArgs,
    commands: Commands,
    output: Output,
    spec: OutputSpec,
    user: Author,
    identity: Identity,
    leave_at: Option<Instant>,
}

impl Session<'_> {
    /// Listens to one room. Returns the next one, if it was sent there.
    async fn listen(&self, target: Option<Target>) -> Result<Option<Target>, Failure> {
        let &Self { options, args, commands, output, leave_at, .. } = self;
        let is_full = !args.headless && !args.plain && screen::can_be_full(output);
        let settings = is_full.then(|| tui::Settings::read(args)).transpose()?;
        let cache = self.open_cache()?;
        let mut target = match target {
            Some(target) => target,
            None => Target::find(options, args.room.word()).await?,
        };
        target.used(None);
        let mut tasks = JoinSet::new();
        let mut listening = self.start(&target, cache, &mut tasks)?;
        let cluster = target.cluster.with_directory(listening.listener.nodes().clone());
        target.cluster = cluster.clone();
        let edited = Target::new(options, cluster.clone(), target.room.clone());
        let ended = match settings {
            Some(settings) => {
                let tui = Tui::open(options, args, settings, commands, edited, &listening);
                listening.attend(tui, leave_at).await
            }
            None => {
                let plain = Plain::open(output, args, (commands.keys)(options, edited));
                listening.attend(plain, leave_at).await
            }
        };
        let Listening { listener, summary, device, .. } = listening;
        if ended.as_ref().is_err_and(|failure| failure.code() == ErrorCode::RoomClosed) {
            target.closed();
        } else if let Some(room) = listener.room() {
            target.used(Some(room.name()));
        }
        let next = device.moves_to.borrow().clone();
        let has_opened = listener.player().has_opened();
        let status = device.stop(listener).await;
        tasks.shutdown().await;
        ended?;
        // A script must learn that nothing was played in the time of `--for`.
        let has_failed = !has_opened && leave_at.is_some_and(|at| at <= Instant::now());
        if let Some(trouble) =
            status.trouble.clone().filter(|_| has_failed && !self.identity.is_host)
        {
            return Err(Failure::refused(ErrorCode::Audio, trouble));
        }
        // `jam host` ends by saying what becomes of the party.
        if !self.identity.is_host || output.is_json() || options.verbose {
            output.show_last(|| summary.to_json(&status), || summary.to_text(&status));
        }
        Ok(next.map(|room| Target::new(options, cluster, room)))
    }

    fn open_cache(&self) -> Result<DiskCache, Failure> {
        let dir = self.options.cache_dir()?.join("songs");
        let cannot =
            |error| Failure::local(format!("can't use the song cache in {}", dir.display()), error);
        let world = self.options.dialer()?.world().clone();
        DiskCache::for_player(&world, dir.clone(), self.args.cache_mb, self.identity.is_host)
            .map_err(cannot)
    }

    fn start(
        &self,
        target: &Target,
        cache: DiskCache,
        tasks: &mut JoinSet<()>,
    ) -> Result<Listening, Failure> {
        let (Target { cluster, room, .. }, Self { options, args, spec, user, .. }) = (target, self);
        let Identity { id, name, start, is_host, waits_for_output } = &self.identity;
        let memory = DeviceMemory::open(options, if *is_host { HOST } else { name }, args.volume)?;
        let remembered = memory.get();
        let player = PlayerConfig {
            volume: f32::from(remembered.volume) / 100.0,
            ..player_config(spec.clone(), args, options.trims()?)
        };
        let config = ListenerConfig {
            dialer: cluster.dialer().clone(),
            cluster: cluster.id().to_vec(),
            addresses: cluster.addresses(),
            room: room.clone(),
            user: user.to_string(),
            cache,
            quality: args.quality,
            player,
        };
        let listener = Listener::start_with_output(config, cluster.directory(), *waits_for_output)?;
        let is_json = self.output.is_json();
        // People start the other players in order to hear them. `jam host` is also started by a reboot.
        let was_silent = *is_host && remembered.is_silent && *start == Start::Sounding;
        let start = if was_silent { Start::Remote } else { *start };
        let account = options.login.as_ref().filter(|login| !login.saved().reach.as_guest);
        let speaker = account.map(|_| Speaker::new(&listener, *id, name, remembered.volume, start));
        let mut device = Device::new(speaker, *spec != OutputSpec::None, memory, is_json);
        device.restore(&listener, was_silent);
        let here = presence::watch(listener.nodes().clone(), room.clone(), tasks);
        let mut listening = Listening::new(listener, device, user.clone(), here, is_json);
        if *is_host {
            listening.omit_start();
        }
        Ok(listening)
    }
}

fn player_config(output: OutputSpec, args: &JoinArgs, trims: Trims) -> PlayerConfig {
    PlayerConfig {
        output,
        host: args.host.clone(),
        volume: f32::from(args.volume) / 100.0,
        normalizes: !args.no_normalize,
        trim_ns: args.trim_ms.map(|ms| (ms * 1e6) as i64),
        trims,
        trace: args.trace.clone(),
        sink: None,
        urgent: true,
    }
}
