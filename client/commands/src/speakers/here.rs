//! `jam here`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::listener::speaker::{Start, request_id};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::options::player_args::ChannelArg;
use jam_listener::options::target::Target;
use jam_listener::options::value_sources::ValueSources;
use jam_listener::print::{speakers, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::{self as wire, Speaker};
use jam_screen::commands::JobKind;
use tokio::time::timeout;

use super::list::{self, connect, is_same, named};
use super::player::{self, SpeakerArgs};
use super::sharing;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Move your music to this device, or to another one
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam here\n  jam here --also\n  jam here --on kitchen\n  jam here \"Friday night\" --on kitchen --take-over\n\nWithout a room, it takes the one that you are listening to, or else your personal room.\nWith --on, it sends the default room. If nothing plays there, it prefers the one that you are listening to."
)]
pub struct HereArgs {
    #[command(flatten)]
    sources: ValueSources,
    #[command(flatten)]
    speaker: SpeakerArgs,
    /// Add a speaker, and let the others play on
    #[arg(long)]
    also: bool,
    /// Send the sound to this running player from `jam speakers`, and exit
    #[arg(long, value_name = "NAME")]
    on: Option<String>,
    /// Take a shared speaker from the person who is using it, without a question
    #[arg(long, requires = "on")]
    take_over: bool,
    #[command(flatten)]
    channel: ChannelArg,
}

impl Run for HereArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let Self { sources, speaker: mut own, also, on, mut take_over, channel } = self;
        own.player.choose(&sources, &channel);

        let mut cluster = connect(options).await?;
        let list = list::read(&mut cluster).await?;
        if let Some(name) = on {
            let speaker = named(&list, &name)?;
            let (target, view) = room_to_send(options, own.room.as_deref(), &list.room).await?;
            let room = target.room.to_string();
            let busy = speakers::in_house(&speaker, &list.house).filter(|it| it.is_busy);
            if let Some(busy) = busy.filter(|it| !take_over && it.room != room) {
                sharing::confirm_takeover(options, busy)?;
                take_over = true;
            }
            let id = speaker.id.clone();
            let request = wire::SendSoundRequest {
                speaker: id,
                room,
                also,
                request: request_id(),
                take_over,
            };
            return send(options, target.cluster, view.room.name(), speaker, request).await;
        }

        let target = player::target(options, cluster, own.room.as_deref(), &list.room).await?;
        // The cluster decides when the player is ready. This tells the usual refusal before a
        // player starts.
        let sounding = list.speakers.iter().filter(|speaker| speaker.sounds).count();
        if also && (1..=sounding).contains(&(list.cap as usize)) {
            let why = format!(
                "this cluster lets {} of your devices sound at once; leave out --also",
                list.cap
            );
            return Err(Failure::refused(ErrorCode::Limit, why));
        }
        player::play(options, target, own, Start::Taking { also }, context.screen).await
    }

    fn changes_something(&self) -> bool {
        self.on.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        // Without --on, it starts a player.
        self.on.is_some().then_some(JobKind::Other)
    }
}

/// The room that any other command would act on. A default room in which nothing plays gives way to
/// `heard`, unless that is empty.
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
    let has_sound = |view: &View| view.room.is_sounding() && view.playing().has_sound();
    if is_named || heard.is_empty() || view.as_ref().is_ok_and(has_sound) {
        return Ok((target, view?));
    }
    let mut target = Target::for_one_command(target.cluster, RoomCode::parse(heard)?);
    let view = View::of(&mut target).await?;
    Ok((target, view))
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
