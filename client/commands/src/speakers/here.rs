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
use jam_proto::wire::v1::{self as wire, Speaker, SpeakerList};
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
            if !take_over
                && let Some(house) = speakers::in_house(&speaker, &list.house)
                && house.is_busy
                && house.room != room
            {
                sharing::confirm_takeover(options, house)?;
                take_over = true;
            }

            let request = wire::SendSoundRequest {
                speaker: speaker.id.clone(),
                room,
                also,
                request: request_id(),
                take_over,
            };
            return send(options, target.cluster, view.room.name(), speaker, request).await;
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

/// Sends a room's sound to a speaker, and returns when the speaker has taken it.
async fn send(
    options: &Options,
    mut cluster: ClusterConnection,
    room_name: &str,
    to: Speaker,
    request: wire::SendSoundRequest,
) -> Result<(), Failure> {
    let name = text::clean(&to.name);
    cluster.extend(options.deadline);
    let list = cluster
        .edit("the hand-off", &mut false, async |node, _| {
            node.speakers().send(request.clone()).await
        })
        .await?;

    // The request has been accepted, so after any failure of this wait the outcome is unknown.
    cluster.extend(options.deadline);
    let answered = wait_for_answer(&mut cluster, list, &to);
    let list = match timeout(options.deadline, answered).await {
        Ok(Ok(list)) => list,
        Ok(Err(failure)) => return Err(unanswered(&name, Some(failure))),
        Err(_) => return Err(unanswered(&name, None)),
    };

    let Some(taker) = sounding_in(&list, &to, &request.room) else {
        let why = format!("{name} did not take the sound; see `jam speakers`");
        return Err(Failure::refused(ErrorCode::Invalid, why));
    };

    let too = if request.also { " too" } else { "" };
    let summary = || format!("The sound of {} is on {name}{too}.", text::clean(room_name));
    options.output().show(|| speakers::json(&taker, &list.house), summary);
    Ok(())
}

/// The speaker's row, if it has the sound of `room`. Its number of takes proves nothing, because a
/// void answer raises that too.
fn sounding_in(list: &SpeakerList, speaker: &Speaker, room: &str) -> Option<Speaker> {
    let mut rows = speakers::rows(list).into_iter();
    rows.find(|row| is_same(row, speaker) && row.room == room && row.sounds)
}

/// The failure of a hand-off whose wait ended with `cause`, or ran out of time.
fn unanswered(speaker_name: &str, cause: Option<Failure>) -> Failure {
    let last = match cause {
        Some(cause) if cause.code() != ErrorCode::Timeout => cause.to_string(),
        _ => format!("{speaker_name} is not ready yet, and a browser may need a tap first"),
    };
    Failure::Unknown { what: "the hand-off".into(), last }
}

/// Watches the list of speakers until `to` has no pending request to take a room, and returns that
/// list.
async fn wait_for_answer(
    cluster: &mut ClusterConnection,
    mut list: SpeakerList,
    to: &Speaker,
) -> Result<SpeakerList, Failure> {
    let is_pending = |speaker: &Speaker| is_same(speaker, to) && !speaker.asked_room.is_empty();
    while list.speakers.iter().any(is_pending) {
        let request =
            wire::WatchSpeakersRequest { speaker: String::new(), revision: list.revision };
        let next = cluster
            .ask("the hand-off", async |node, _| node.speakers().watch(request.clone()).await)
            .await?;
        list = std::cmp::max_by_key(list, next, |list| list.revision);
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hand_off_has_succeeded_only_if_the_speaker_sounds_in_that_room() {
        let before = Speaker { id: "den".into(), ..Default::default() };
        let has_succeeded = |room: &str, sounds| {
            let after = Speaker { room: room.into(), sounds, take: 1, ..before.clone() };
            let list = SpeakerList { speakers: vec![after], ..Default::default() };
            sounding_in(&list, &before, "party").is_some()
        };

        assert!(has_succeeded("party", true));
        assert!(!has_succeeded("other", true));
        assert!(!has_succeeded("party", false));
    }

    #[test]
    fn only_a_timeout_is_blamed_on_the_speaker() {
        let after =
            |code| unanswered("kitchen", Some(Failure::refused(code, "the cause"))).to_string();
        assert!(after(ErrorCode::Timeout).contains("kitchen is not ready"));
        assert!(after(ErrorCode::LoggedOut).contains("the cause"));
    }
}
