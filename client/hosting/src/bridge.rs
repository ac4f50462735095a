//! `jam bridge`: a listener whose player runs ahead of the room, and feeds [`jam_bridge`] instead
//! of a sound card.
//!
//! In its own room it takes no part in hand-offs and records no plays. With an account it is also a
//! house speaker.

pub mod args;
mod devices;
mod events;
mod house;

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::OptionFuture;
use jam_audio::{MissingOutput, OutputSpec, PlayerConfig, Sink, Trims, VirtualSpec};
use jam_bridge::{Bridge, State, Status};
use jam_commands::common::run::{Context, Run};
use jam_commands::common::view::View;
use jam_commands::people;
use jam_listener::error::Failure;
use jam_listener::listener::bridge_link::{BridgeLink, explain};
use jam_listener::listener::speaker::standby::{Assignment, Standby};
use jam_listener::listener::{Listener, ListenerConfig, ListenerSnapshot, Relay};
use jam_listener::options::Options;
use jam_listener::options::player_args::chosen_cache_mb;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::playing::Caption;
use jam_listener::print::text;
use jam_listener::songs::disk::{CacheLimit, DiskCache};
use jam_proto::author::Author;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, device_label};
use jam_proto::live::DELAY_MS_MIN;
use jam_proto::playing::{Playing, Sound};
use jam_proto::room::Room;
use jam_screen::commands::JobKind;
use jam_screen::expelled;
use jam_screen::signals::EndSignals;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use self::args::{BridgeArgs, BridgeDeviceVerb, BridgeFlags, BridgeVerb};
use self::house::{FULL_VOLUME, HouseBridge};

const FAREWELL_TIMEOUT: Duration = Duration::from_secs(1);

impl Run for BridgeArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let typed = context.typed;
        if let Some(verb) = self.verb {
            return devices::run(&typed.logged_in(), self.room.word(), verb).await;
        }

        self.flags.validate()?;
        if !self.flags.is_on() {
            let why =
                "say what to serve: --snapcast, --stream, --upnp, --cast, --to NAME or --pipe PATH";
            return Err(Failure::Usage(why.into()));
        }

        if self.login_by_code {
            tokio::select! {
                Some(()) = OptionFuture::from(self.stay.map(sleep)) => {
                    let why = "there was no login within the time of --for";
                    return Err(Failure::refused(ErrorCode::Unauthenticated, why));
                }
                logged_in = Box::pin(people::login::wait_for_login(typed)) => logged_in?,
            }
        }

        let find = async |typed: &Options| find_room(typed, &self).await;
        let (mut options, target) = typed.wait_for_cluster(self.stay, find).await?;
        // Only the repeated attempts are quiet.
        options.quiet = typed.quiet;

        let mut end = EndSignals::listen()
            .map_err(|error| Failure::local("can't listen for signals", error))?;
        let stop = async {
            tokio::select! {
                Some(()) = OptionFuture::from(self.stay.map(sleep)) => {}
                () = end.recv() => {}
            }
        };

        let cache =
            CacheLimit { mb: chosen_cache_mb(&self.sources, self.cache_mb), is_beside_node: false };
        let playback = Playback { normalizes: !self.no_normalize, cache };
        serve(&options, target, &self.flags, playback, stop).await
    }

    fn changes_something(&self) -> bool {
        match &self.verb {
            None | Some(BridgeVerb::Urls) => false,
            Some(BridgeVerb::Devices { verb: None | Some(BridgeDeviceVerb::List) }) => false,
            Some(_) => true,
        }
    }

    fn on_screen(&self) -> Option<JobKind> {
        // Without a subcommand, the bridge runs until it is stopped.
        self.verb.is_some().then_some(JobKind::Other)
    }
}

/// Finds the room, which succeeds once a majority answers. Also returns the options with their
/// login, since following an invite link may have created one.
async fn find_room(typed: &Options, args: &BridgeArgs) -> Result<(Options, Target), Failure> {
    let mut room = args.room.clone();
    let options = people::follow_link(typed, &mut room).await?;
    let mut target = match room.word() {
        None if args.login_by_code => Target::find_to_play(&options).await?,
        word => Target::find(&options, word).await?,
    };
    View::of(&mut target).await?;
    target.cluster.extend(options.deadline);
    Ok((options, target))
}

/// How a bridge plays its rooms.
#[derive(Clone, Copy)]
pub(crate) struct Playback {
    pub normalizes: bool,
    pub cache: CacheLimit,
}

/// Bridges the room until `stop`, or until the user may no longer hear it. Dropping the future
/// closes all streams too.
pub(crate) async fn serve(
    options: &Options,
    mut target: Target,
    flags: &BridgeFlags,
    playback: Playback,
    stop: impl Future<Output = ()>,
) -> Result<(), Failure> {
    let mut stop = pin!(stop);
    let speaker = rand::random();
    loop {
        let served = serve_room(options, target, flags, playback, speaker, &mut stop);
        let Some(next) = Box::pin(served).await? else { return Ok(()) };
        target = Target::new(options, options.find().await?, next);
    }
}

/// Bridges one room. Returns the room that the bridge was assigned after this one was closed, or
/// `None` after `stop`.
async fn serve_room(
    options: &Options,
    mut target: Target,
    flags: &BridgeFlags,
    Playback { normalizes, cache }: Playback,
    speaker: u64,
    stop: impl Future<Output = ()>,
) -> Result<Option<RoomCode>, Failure> {
    let user = options.author()?;
    let state_file = state_file(options, flags)?;

    // No port opens for somebody who may not hear the room.
    let room = View::of(&mut target).await?.room;
    let mut config = flags.config(room.name(), state_file.clone())?;
    config.room = room.code().to_string();
    config.is_private = flags.only_me;
    let ahead_ns = i64::try_from(config.buffer.as_nanos()).unwrap_or(i64::MAX);
    let (bridge, input) = Bridge::start(config).map_err(|error| match error {
        jam_bridge::Error::Invalid(why) => Failure::Usage(why),
        error => Failure::refused(ErrorCode::Local, explain(&error)),
    })?;

    let bridge = Arc::new(bridge);
    let name = device_label(&state_file.file_stem().unwrap_or_default().to_string_lossy());
    let account = options.login.as_ref().filter(|login| !login.saved().reach.as_guest);
    let standby = account.map(|_| {
        Standby::new(target.cluster.directory(), speaker, &name, FULL_VOLUME).bridging(room.code())
    });
    let house = HouseBridge::new(input, standby, options.json);

    let own_player = player(house.own_sink(), ahead_ns, normalizes);
    let mut listener = listen(options, &target, cache, own_player)?;
    let instance = state_file.to_string_lossy();
    let mut link = BridgeLink::new(&listener, bridge.clone(), &instance, flags.only_me);
    let (refusal, refusals) = watch::channel(None);

    let own = async {
        tokio::select! {
            failure = follow(&mut listener, &bridge, &house, &user, ahead_ns, options.output()) => failure,
            never = link.run(refusal) => match never {},
            never = events::print(options, &room, &bridge, refusals) => match never {},
        }
    };

    let start = |assignment: &Assignment, sink: Box<dyn Sink>| {
        let connection = assignment.connection(&target.cluster);
        let away = Target::new(options, connection, assignment.room.clone());
        let volume = f32::from(assignment.volume()) / f32::from(FULL_VOLUME);
        listen(options, &away, cache, PlayerConfig { volume, ..player(sink, ahead_ns, normalizes) })
    };

    let status = bridge.status();
    let relay = || {
        let status = status.borrow();
        // The readers of the stream's URLs and of the pipe hear nothing of another room.
        let is_heard = status.devices.iter().any(|device| device.state == State::Playing);
        Relay { ahead_ns, audience: if is_heard { audience(&status) } else { None } }
    };

    let ended = tokio::select! {
        ended = house.run(own, start, relay, stop) => ended,
        never = house.wake_for_alarms(&bridge) => match never {},
    };
    let ended = ended.map_err(|failure| expelled::explain(failure, listener.room().as_deref()));

    // Without an answer, the leader drops the bridge within seconds.
    let _ = tokio::join!(bridge.shutdown(), timeout(FAREWELL_TIMEOUT, link.leave()));
    listener.stop().await;
    ended
}

fn state_file(options: &Options, flags: &BridgeFlags) -> Result<PathBuf, Failure> {
    let path = match &flags.bridge_state {
        Some(path) => path.clone(),
        None => options.state_dir()?.join("bridge.json"),
    };
    std::path::absolute(path).map_err(|error| Failure::local("can't use --bridge-state", error))
}

/// Starts a listener on the room of `target`, with the user's song cache.
fn listen(
    options: &Options,
    target: &Target,
    cache: CacheLimit,
    player: PlayerConfig,
) -> Result<Listener, Failure> {
    let cluster = &target.cluster;
    let folder = options.cache_dir()?.join("songs");
    let cache_problem = format!("can't use the song cache in {}", folder.display());
    let cache = DiskCache::for_player(cluster.dialer().world(), folder, cache);

    let config = ListenerConfig {
        nodes: cluster.directory(),
        cluster: cluster.id().to_vec(),
        room: target.room.clone(),
        user: options.user()?,
        cache: cache.map_err(|error| Failure::local(cache_problem, error))?,
        quality: Default::default(),
        player,
        missing_output: MissingOutput::Fail,
    };
    Listener::start(config)
}

fn player(sink: Box<dyn Sink>, ahead_ns: i64, normalizes: bool) -> PlayerConfig {
    PlayerConfig {
        output: OutputSpec::Virtual(VirtualSpec::default()),
        host: None,
        volume: 1.0,
        normalizes,
        trim_ns: Some(ahead_ns),
        trims: Trims::default(),
        trace: None,
        sink: Some(sink),
        urgent: true,
    }
}

/// Follows the room until the user can no longer hear it, and returns the reason.
async fn follow(
    listener: &mut Listener,
    bridge: &Bridge,
    house: &HouseBridge,
    user: &Author,
    ahead_ns: i64,
    output: Output,
) -> Failure {
    let status = bridge.status();
    let mut shown_title = None;
    let mut checked_stream = None;

    loop {
        listener.relay = Some(Relay { ahead_ns, audience: audience(&status.borrow()) });
        house.adapt(listener);

        let snapshot = listener.look();
        let live = snapshot.room.as_deref().and_then(Room::current_live);
        if let Some(live) = live
            && checked_stream != Some(live.stream)
        {
            checked_stream = Some(live.stream);
            if let Some(advice) = delay_advice(live.delay_ms, ahead_ns) {
                // Output that is blocked must not hold up the music.
                drop(tokio::task::spawn_blocking(move || output.warn(&advice)));
            }
        }

        let title = if house.is_away() { None } else { title(listener, &snapshot) };
        if title != shown_title {
            bridge.set_title(title.as_deref().unwrap_or_default());
            shown_title = title;
        }

        let membership = match listener.next(listener.look_every()).await {
            Ok(Some(news)) => expelled::check(user, &news, listener.room().as_deref()),
            other => other.map(drop),
        };
        if let Err(failure) = membership {
            return failure;
        }
    }
}

/// The title that speakers display.
fn title(listener: &Listener, snapshot: &ListenerSnapshot) -> Option<String> {
    let room = snapshot.room.as_deref()?;
    let entry = match Playing::at(room, room.last_effective()).sound {
        Sound::Live(live) => return Some(Caption::of_live(live, &listener.live_details()).title),
        // The player runs ahead of the room, so only it knows which entry the speakers get.
        Sound::Nothing | Sound::Entry(_) => room.entry(snapshot.status.entry?)?,
    };

    Some(match entry.artist.as_str() {
        "" => entry.title.clone(),
        artist => format!("{artist} - {}", entry.title),
    })
}

/// Advice for the user if live sound with this delay arrives too late for a bridge that runs
/// `ahead_ns` ahead of the room.
fn delay_advice(delay_ms: u32, ahead_ns: i64) -> Option<String> {
    let needed_ms = ahead_ns / 1_000_000 + i64::from(DELAY_MS_MIN);
    (i64::from(delay_ms) < needed_ms).then(|| {
        format!(
            "the live sound may have gaps on this bridge, which needs a delay of {needed_ms} ms; start it with a longer --delay, or lower --buffer-ms"
        )
    })
}

/// How the room's list of listeners describes the bridge; `None` while no device receives sound.
fn audience(status: &Status) -> Option<String> {
    let playing = status.devices.iter().filter(|device| device.state == State::Playing);
    let in_step = playing.filter(|device| device.kind.in_step()).count();
    let label = format!("bridge to {}", text::count(status.attached, "device"));

    match status.attached.saturating_sub(in_step) {
        0 => (status.attached > 0).then_some(label),
        others => Some(format!("{label}, {others} not in step")),
    }
}
