//! `jam host`: from a music folder to a party.
//!
//! It runs `jamd` as a child process and sets it up through the public API. Every step first checks whether it is done already, so
//! the same command resumes after a crash at any point.

mod account;
mod awake;
mod banner;
mod folder;
mod music;
mod node;
mod party;
mod subsonic;
mod watch;

use std::pin::pin;
use std::time::Duration;

use jam_proto::error_code::{ErrorCode, ErrorKind};
use tokio::time::{sleep, timeout};

use self::folder::Folder;
use self::node::Node;
use self::party::{Link, Party};
use crate::audio::OutputSpec;
use crate::cli::{HostArgs, JoinArgs, Options, RoomArg, hosts};
use crate::error::Failure;
use crate::join::signals::EndSignals;

/// How long the player gets to close its device and restore the terminal.
const PLAYER_STOP_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The default of `jam join`.
const CACHE_MB: u64 = 1024;

pub(super) async fn run(typed: &Options, args: HostArgs) -> Result<(), Failure> {
    let output = args.output.as_deref().map(OutputSpec::parse).transpose();
    output.map_err(|error| Failure::Usage(error.to_string()))?;
    let music = args.folders.iter().map(|it| music::validate(it)).collect::<Result<Vec<_>, _>>()?;
    let server = subsonic::ask(&args)?;
    let mut end =
        EndSignals::listen().map_err(|error| Failure::local("can't listen for signals", error))?;
    let folder = Folder::open(&folder::path(typed, &args)?)?;
    if !music.is_empty() || server.is_some() {
        subsonic::save(&folder, server)?;
        folder.update(|state| state.music = music.into_iter().map(Into::into).collect())?;
    }
    let mut node = Node::start(&folder, &args).await?;
    let local = node.options(typed)?;
    let ended = tokio::select! {
        ended = host(&local, &args, &folder, &mut end) => ended,
        failure = node.exited() => Err(failure),
    };
    node.stop().await;
    ended
}

/// Opens the party and plays it until a key or a signal ends it. `local` leads to the node, without credentials.
async fn host(
    local: &Options,
    args: &HostArgs,
    folder: &Folder,
    end: &mut EndSignals,
) -> Result<(), Failure> {
    loop {
        let (party, link) = tokio::select! {
            opened = open(local, args, folder) => opened?,
            () = end.recv() => return Ok(()),
        };
        let _registered = hosts::register(&local.state_dir()?, &folder.login())
            .map_err(|error| Failure::local("can't write to the state folder", error))?;
        banner::welcome(&party, &link).await?;
        let mut playing = pin!(play(&party));
        let background = async { tokio::join!(watch::run(&party, link), music::start(&party)).0 };
        let tell = async |text: String| banner::notice(&party.user, "podcasts", &text).await;
        let ended = tokio::select! {
            ended = &mut playing => ended,
            never = background => match never {},
            never = super::podcasts::keep_refreshing(&party.user, tell) => match never {},
            // The player has received the same signal.
            () = end.recv() => return timeout(PLAYER_STOP_TIMEOUT, playing).await.unwrap_or(Ok(())),
        };
        // `jam logout` or `jam close` in another terminal is no reason to take the node away from everybody.
        match ended.as_ref().map_err(Failure::code) {
            Err(ErrorCode::LoggedOut | ErrorCode::RoomClosed) => {}
            _ => return ended,
        }
    }
}

/// Retries after timeouts and elections, which are usual on a busy machine and while a node joins.
async fn open<'a>(
    local: &Options,
    args: &'a HostArgs,
    folder: &'a Folder,
) -> Result<(Party<'a>, Link), Failure> {
    loop {
        let failure = match Party::open(local, args, folder).await {
            Ok(party) => {
                let link = party.link().await;
                match link {
                    Ok(link) => return Ok((party, link)),
                    Err(failure) => failure,
                }
            }
            Err(failure) => failure,
        };
        if failure.code().kind() == ErrorKind::Refused {
            return Err(failure);
        }
        let text = format!("The node is not ready yet ({}). Trying again.", failure.code());
        banner::notice(local, "waiting", &text).await;
        sleep(RETRY_PAUSE).await;
    }
}

/// Listens to the room on this machine. The plain display leaves the QR code on the screen.
async fn play(party: &Party<'_>) -> Result<(), Failure> {
    let Party { args, user, room, .. } = party;
    let listen = async |output| {
        let args = JoinArgs {
            room: RoomArg::named(room.to_string()),
            headless: args.headless,
            plain: true,
            theme: String::new(),
            notify: false,
            no_media_keys: true,
            stay: args.stay,
            volume: args.volume,
            quality: Default::default(),
            no_normalize: false,
            output,
            host: args.host.clone(),
            trim_ms: None,
            trace: None,
            cache_mb: CACHE_MB,
        };
        crate::join::join(user, args, super::for_join(), user.output()).await
    };
    match listen(args.output.clone()).await {
        Err(failure) if failure.code() == ErrorCode::Audio => {
            let text = format!(
                "No sound card can be used, so this machine stays silent. Guests still hear the music.\n({failure})"
            );
            banner::notice(user, "no_sound", &text).await;
            listen(Some("none".to_owned())).await
        }
        ended => ended,
    }
}
