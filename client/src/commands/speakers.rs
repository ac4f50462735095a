//! `jam listen`, `jam here`, `jam speakers` and `jam volume`.

mod list;
pub(super) mod outputs;
mod sharing;

use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::bridges_client::BridgesClient;
use jam_proto::wire::v1::{self as wire, Speaker};
use serde_json::json;
use tokio::time::timeout;

use self::list::{adjust, connect, is_same, named, print};
use super::{View, speaker_name};
use crate::error::Failure;
use crate::join::{Commands, Identity, join_as};
use crate::listener::speaker::{Start, request_id};
use crate::net::connection::ClusterConnection;
use crate::options::target::Target;
use crate::options::{HereArgs, Options, PlayerArgs, SpeakersVerb, VolumeChange};
use crate::print::{speakers, text};

pub(super) async fn listen(
    options: &Options,
    player: PlayerArgs,
    is_silent: bool,
    commands: Commands,
) -> Result<(), Failure> {
    let find = async |options: &Options| {
        let cluster =
            connect(options).await.map_err(|failure| mention_downloads(options, failure))?;
        target(options, cluster, &player, "").await
    };
    let target = match player.join.headless {
        true => options.wait_for_cluster(player.join.stay, find).await?,
        false => find(options).await?,
    };
    let start = if is_silent { Start::Silent } else { Start::IfAlone };
    play(options, target, player, start, commands).await
}

fn mention_downloads(options: &Options, failure: Failure) -> Failure {
    match (&failure, options.downloads()) {
        (Failure::Unreachable { .. } | Failure::Refused { .. }, Ok(Some(_))) => {
            let message = format!("{failure}; `jam listen --offline` plays your downloads");
            Failure::refused(failure.code(), message)
        }
        _ => failure,
    }
}

pub(super) async fn here(
    options: &Options,
    args: HereArgs,
    commands: Commands,
) -> Result<(), Failure> {
    let HereArgs { player, also, on, mut take_over } = args;
    let mut cluster = connect(options).await?;
    let list = list::read(&mut cluster).await?;
    if let Some(name) = on {
        let speaker = named(&list, &name)?;
        let (target, view) = room_to_send(options, player.join.room.word(), &list.room).await?;
        let room = target.room.to_string();
        let busy = speakers::in_house(&speaker, &list.house).filter(|it| it.is_busy);
        if let Some(busy) = busy.filter(|it| !take_over && it.room != room) {
            sharing::confirm_takeover(options, busy)?;
            take_over = true;
        }
        let id = speaker.id.clone();
        let request =
            wire::SendSoundRequest { speaker: id, room, also, request: request_id(), take_over };
        return send(options, target.cluster, view.room.name(), speaker, request).await;
    }
    let target = target(options, cluster, &player, &list.room).await?;
    // The cluster decides when the player is ready. This tells the usual refusal before a player starts.
    let sounding = list.speakers.iter().filter(|speaker| speaker.sounds).count();
    if also && (1..=sounding).contains(&(list.cap as usize)) {
        let why = format!(
            "this cluster lets {} of your devices sound at once; leave out --also",
            list.cap
        );
        return Err(Failure::refused(ErrorCode::Limit, why));
    }
    play(options, target, player, Start::Taking { also }, commands).await
}

pub(super) async fn show(options: &Options) -> Result<(), Failure> {
    let list = list::read(&mut connect(options).await?).await?;
    print(options, &list, |_| true);
    if let Some(takeover) = speakers::lasting_takeover(&list) {
        options.output().remark(&speakers::takeover(takeover));
    }
    if speakers::rows(&list).is_empty() {
        options.output().remark("none of your devices runs a player; `jam listen` starts one");
    }
    if list.cap > 0 {
        options.output().remark(&format!("this cluster lets {} sound at once", list.cap));
    }
    Ok(())
}

pub(super) async fn change(options: &Options, verb: SpeakersVerb) -> Result<(), Failure> {
    match verb {
        SpeakersVerb::Stop { name } => stop(options, &name).await,
        SpeakersVerb::Share { name, invite: Some(link), .. } => {
            sharing::invite(options, &name, &link).await
        }
        SpeakersVerb::Share { name, accounts, .. } => {
            sharing::share(options, &name, accounts, false).await
        }
        SpeakersVerb::Unshare { name, accounts } => {
            sharing::share(options, &name, accounts, true).await
        }
        SpeakersVerb::TakeBack { name } => sharing::take_back(options, &name).await,
        SpeakersVerb::Cap { number } => set_cap(options, number).await,
    }
}

async fn stop(options: &Options, name: &str) -> Result<(), Failure> {
    let mut cluster = connect(options).await?;
    let chosen = named(&list::read(&mut cluster).await?, name)?;
    let stop =
        wire::AdjustSpeakerRequest { speaker: chosen.id.clone(), stop: true, ..Default::default() };
    print(options, &adjust(&mut cluster, stop).await?, |speaker| is_same(speaker, &chosen));
    Ok(())
}

pub(super) async fn volume(
    options: &Options,
    change: Option<VolumeChange>,
    on: Option<String>,
) -> Result<(), Failure> {
    let mut cluster = connect(options).await?;
    let mut list = list::read(&mut cluster).await?;
    let chosen = match on {
        Some(name) => vec![named(&list, &name)?],
        None => {
            list.speakers.iter().filter(|it| it.sounds && it.room == list.room).cloned().collect()
        }
    };
    if chosen.is_empty() {
        let why = "none of your devices has the sound; start `jam listen`, or name one with --on";
        return Err(Failure::refused(ErrorCode::Invalid, why));
    }
    for speaker in &chosen {
        let (volume, muted) = match change {
            Some(VolumeChange::To(volume)) => (Some(volume), None),
            Some(VolumeChange::By(step)) => {
                (Some(speaker.volume.saturating_add_signed(step).min(100)), None)
            }
            Some(VolumeChange::Muted(muted)) => (None, Some(muted)),
            None => break,
        };
        let set = wire::AdjustSpeakerRequest {
            speaker: speaker.id.clone(),
            volume,
            muted,
            ..Default::default()
        };
        list = adjust(&mut cluster, set).await?;
    }
    print(options, &list, |speaker| chosen.iter().any(|it| it.id == speaker.id));
    if change == Some(VolumeChange::Muted(true)) && !options.json {
        mention_bridges(options, &mut cluster, chosen[0].room.clone()).await;
    }
    Ok(())
}

/// Only a hint, so it neither fails nor waits for long.
async fn mention_bridges(options: &Options, cluster: &mut ClusterConnection, room: String) {
    let asked = wire::ListBridgesRequest { room, user: options.user().unwrap_or_default() };
    let answer = cluster.ask("the bridges", async |node, _| {
        node.service(BridgesClient::new).list(asked.clone()).await
    });
    let Ok(Ok(list)) = timeout(Duration::from_secs(1), answer).await else { return };
    if list.bridges.iter().flat_map(|bridge| &bridge.devices).any(|it| it.state == "playing") {
        options.output().remark("network speakers play on; use `jam bridge devices off all`");
    }
}

async fn set_cap(options: &Options, cap: u32) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster
        .edit("the cap", &mut false, async |node, _| {
            node.speakers().set_cap(wire::SpeakerCap { cap }).await
        })
        .await?;
    let limit =
        if cap == 0 { "Any number of devices".into() } else { text::count(cap as usize, "device") };
    options
        .output()
        .show(|| json!({"cap": cap}), || format!("{limit} of an account may sound at once."));
    Ok(())
}

/// The room that was named, or else `current` unless that is empty, or else the personal room.
async fn target(
    options: &Options,
    cluster: ClusterConnection,
    player: &PlayerArgs,
    current: &str,
) -> Result<Target, Failure> {
    let word = player.join.room.word();
    if word.is_some() || options.is_room_typed {
        return Target::find(options, word).await;
    }
    if !current.is_empty() {
        return Ok(Target::new(options, cluster, RoomCode::parse(current)?));
    }
    Target::personal(options, cluster).await
}

/// The room that any other command would act on. A default room in which nothing plays gives way to `heard`, unless that is empty.
async fn room_to_send(
    options: &Options,
    word: Option<&str>,
    heard: &str,
) -> Result<(Target, View), Failure> {
    let mut target = match word {
        Some(_) => Target::find(options, word).await?,
        None => Target::find_to_play(options).await?,
    };
    let view = View::of(&mut target).await;
    let is_named = word.is_some() || options.is_room_typed;
    let has_sound = |view: &View| {
        view.room.is_sounding() && (view.current().entry.is_some() || view.room.live().is_some())
    };
    if is_named || heard.is_empty() || view.as_ref().is_ok_and(has_sound) {
        return Ok((target, view?));
    }
    let mut target = Target::for_one_command(target.cluster, RoomCode::parse(heard)?);
    let view = View::of(&mut target).await?;
    Ok((target, view))
}

async fn play(
    options: &Options,
    target: Target,
    player: PlayerArgs,
    start: Start,
    commands: Commands,
) -> Result<(), Failure> {
    let name = player.device.or_else(|| speaker_name(options, "jam listen"));
    let identity = Identity {
        is_house: player.join.headless,
        claims_output: true,
        ..Identity::new(name, start)
    };
    join_as(options, Some(target), &player.join, identity, commands, options.output()).await
}

/// Returns when the speaker has taken the sound.
async fn send(
    options: &Options,
    mut cluster: ClusterConnection,
    room_name: &str,
    to: Speaker,
    request: wire::SendSoundRequest,
) -> Result<(), Failure> {
    let name = text::clean(&to.name);
    cluster.extend(options.deadline);
    let mut list = cluster
        .edit("the hand-off", &mut false, async |node, _| {
            node.speakers().send(request.clone()).await
        })
        .await?;
    cluster.extend(options.deadline);
    let settled = async {
        while list.speakers.iter().any(|it| is_same(it, &to) && !it.asked_room.is_empty()) {
            let after =
                wire::WatchSpeakersRequest { speaker: String::new(), revision: list.revision };
            let next = cluster
                .ask("the hand-off", async |node, _| node.speakers().watch(after.clone()).await)
                .await
                .ok()?;
            list = std::cmp::max_by_key(list, next, |list| list.revision);
        }
        Some(list)
    };
    let Ok(Some(list)) = timeout(options.deadline, settled).await else {
        let last = format!("{name} is not ready yet, and a browser may need a tap first");
        return Err(Failure::Unknown { what: "the hand-off".into(), last });
    };
    let lost = || {
        Failure::refused(
            ErrorCode::Invalid,
            format!("{name} did not take the sound; see `jam speakers`"),
        )
    };
    // A house speaker that already played the room for somebody else has nothing to take.
    let has_taken = |it: &Speaker| it.take > to.take || it.sounds && it.room == request.room;
    let mut rows = speakers::rows(&list).into_iter();
    let taker = rows.find(|it| is_same(it, &to) && has_taken(it)).ok_or_else(lost)?;
    let too = if request.also { " too" } else { "" };
    let summary = || format!("The sound of {} is on {name}{too}.", text::clean(room_name));
    options.output().show(|| speakers::json(&taker, &list.house), summary);
    Ok(())
}
