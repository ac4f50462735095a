//! `jam join`: listen, in a terminal.
//!
//! A [`Listener`] does it. It has one of two faces: the full screen ([`tui`]), or lines ([`plain`]).

mod controls;
mod expelled;
mod followed;
pub(crate) mod keys;
mod line;
mod listening;
mod notices;
mod outage;
mod plain;
mod presence;
pub(crate) mod screen;
pub(crate) mod signals;
mod summary;
mod sync;
mod tui;
mod unheard;
mod volume;

use jam_proto::error_code::ErrorCode;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::audio::{self, OutputSpec, PlayerConfig, Trims};
use crate::cli::target::Target;
use crate::cli::{JoinArgs, Options};
use crate::error::Failure;
use crate::listener::{Listener, ListenerConfig};
use crate::print::output::Output;
use crate::print::text;
use crate::songs::disk::DiskCache;
pub use controls::{Commands, Edit, Pressed, Seen, Submit};
pub use keys::RoomKey;
use listening::Listening;
pub(crate) use notices::{event_json, event_text};
use plain::Plain;
use tui::Tui;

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

/// Listens until the time is over, a key or a signal ends it.
pub async fn join(
    options: &Options,
    args: JoinArgs,
    commands: Commands,
    output: Output,
) -> Result<(), Failure> {
    let spec = OutputSpec::parse(args.output.as_deref().unwrap_or("default"));
    let spec = spec.map_err(|error| Failure::Usage(error.to_string()))?;
    let user = options.author()?;
    let is_full = !args.headless && !args.plain && screen::can_be_full(output);
    let settings = is_full.then(|| tui::Settings::read(&args)).transpose()?;
    let leave_at = args.stay.map(|stay| Instant::now() + stay);
    let cache_dir = options.cache_dir()?.join("songs");
    let cannot = |error| {
        Failure::local(format!("can't use the song cache in {}", cache_dir.display()), error)
    };
    let dialer = options.dialer()?;
    let bytes_max = args.cache_mb.saturating_mul(1 << 20);
    let cache = DiskCache::open(dialer.world(), cache_dir.clone(), bytes_max).map_err(cannot)?;
    let mut target = Target::find(options, args.room.word()).await?;
    target.used(None);
    let Target { cluster, room, .. } = &target;
    let listener = Listener::start(ListenerConfig {
        dialer: cluster.dialer().clone(),
        cluster: cluster.id().to_vec(),
        addresses: cluster.addresses(),
        room: room.clone(),
        user: user.to_string(),
        cache,
        quality: args.quality,
        player: player_config(spec, &args, options.trims()?),
    })?;

    let mut tasks = JoinSet::new();
    let here = presence::watch(listener.nodes().clone(), room.clone(), &mut tasks);
    let mut listening = Listening::new(listener, user, here, output.is_json());
    let cluster = cluster.with_directory(listening.listener.nodes().clone());
    let edited = Target::new(options, cluster, room.clone());
    let ended = match settings {
        Some(settings) => {
            let tui = Tui::open(options, &args, settings, commands, edited, &listening);
            listening.attend(tui, leave_at).await
        }
        None => {
            let plain = Plain::open(output, &args, (commands.keys)(options, edited));
            listening.attend(plain, leave_at).await
        }
    };
    let Listening { listener, summary, .. } = listening;
    if ended.as_ref().is_err_and(|failure| failure.code() == ErrorCode::RoomClosed) {
        target.closed();
    } else if let Some(room) = listener.room() {
        target.used(Some(room.name()));
    }
    let status = listener.stop().await;
    tasks.shutdown().await;
    ended?;
    output.show_last(|| summary.to_json(&status), || summary.to_text(&status));
    Ok(())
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
