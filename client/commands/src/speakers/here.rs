//! `jam here`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::listener::speaker::{Start, request_id};
use jam_listener::options::Options;
use jam_listener::options::player_args::ChannelArg;
use jam_listener::options::target::Target;
use jam_listener::options::value_sources::ValueSources;
use jam_listener::print::{speakers, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;

use super::list::{self, connect, named};
use super::player::{self, SpeakerArgs};
use super::send;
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

        let Self { sources, speaker: mut own, also, on, take_over, channel } = self;
        own.player.choose(&sources, &channel);

        let mut cluster = connect(options).await?;
        let list = list::read(&mut cluster).await?;
        if let Some(name) = on {
            let speaker = named(&list, &name)?;
            let (mut target, view) = room_to_send(options, own.room.as_deref(), &list.room).await?;
            let request = wire::SendSoundRequest {
                speaker: speaker.id.clone(),
                room: target.room.to_string(),
                also,
                request: request_id(),
                take_over,
            };

            let house = speakers::in_house(&speaker, &list.house);
            let reply = send::ask(options, &mut target.cluster, house, &request).await?;
            let taken =
                send::confirm(options, &mut target.cluster, reply, &speaker, &request.room).await?;

            let too = if also { " too" } else { "" };
            let room_name = text::clean(view.room.name());
            let summary =
                || format!("The sound of {room_name} is on {}{too}.", text::clean(&speaker.name));
            options.output().show(|| speakers::json(&taken.speaker, &taken.house), summary);
            return Ok(());
        }

        let target = player::target(options, cluster, own.room.as_deref(), &list.room).await?;
        // The cluster enforces its cap once the player is ready. Checking it here reports the usual
        // refusal before a player starts. A cap of 0 is no limit.
        let sounding = list.speakers.iter().filter(|speaker| speaker.sounds).count();
        if also && list.cap > 0 && sounding >= list.cap as usize {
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

/// Chooses the room to send to a speaker. It is the room that any other command would act on. If
/// that is a default room in which nothing plays or that can't be read, it is `current_room`
/// instead, unless that is empty.
async fn room_to_send(
    options: &Options,
    word: Option<&str>,
    current_room: &str,
) -> Result<(Target, View), Failure> {
    let mut target = match word {
        Some(_) => Target::find(options, word).await?,
        None => Target::find_to_play(options).await?,
    };
    let view = View::of(&mut target).await;

    let is_named = word.is_some() || options.is_room_typed;
    let has_sound = |view: &View| view.room.is_sounding() && view.playing().has_sound();
    if is_named || current_room.is_empty() || view.as_ref().is_ok_and(has_sound) {
        return Ok((target, view?));
    }

    let mut target = Target::for_one_command(target.cluster, RoomCode::parse(current_room)?);
    let view = View::of(&mut target).await?;
    Ok((target, view))
}
