//! Personal listening: speakers, history and reports.

use super::plays::{self, report};
use super::{downloads, speakers};
use crate::error::Failure;
use crate::join::Commands;
use crate::options::{ListeningVerb, Options, ReportVerb, RoomArg};

pub(super) async fn run(
    options: &Options,
    verb: ListeningVerb,
    commands: Commands,
) -> Result<(), Failure> {
    match verb {
        ListeningVerb::Listen { mut player, silent, offline, shuffle, words } => {
            if let Some(first) = player.join.room.word().filter(|_| !words.is_empty()) {
                player.join.room = RoomArg::named(format!("{first} {}", words.join(" ")));
            }
            match offline {
                true => Box::pin(downloads::listen(options, &player.join, shuffle)).await,
                false => speakers::listen(options, player, silent, commands).await,
            }
        }
        ListeningVerb::Here(args) => speakers::here(options, args, commands).await,
        ListeningVerb::Speakers { verb: None } => speakers::show(options).await,
        ListeningVerb::Speakers { verb: Some(verb) } => speakers::change(options, verb).await,
        ListeningVerb::Volume { change, on } => speakers::volume(options, change, on).await,
        ListeningVerb::Recent { room, limit } => plays::recent(options, room, limit).await,
        ListeningVerb::Stats { period, limit } => {
            plays::stats(options, period.read(!options.json), limit).await
        }
        ListeningVerb::Friends => plays::friends(options).await,
        ListeningVerb::Privacy { setting, value } => {
            plays::privacy(options, setting.zip(value)).await
        }
        ListeningVerb::Report(ReportVerb::Plays(args)) => report::plays(options, args).await,
    }
}
