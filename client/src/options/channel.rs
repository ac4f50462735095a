//! `--channel`. The structs of the players' arguments are released, so they cannot get a field for it.

use std::sync::{Mutex, PoisonError};

use clap::{Arg, ArgMatches, Command};

use crate::audio::Channel;

const ID: &str = "channel";
const PLAYERS: [&str; 4] = ["join", "listen", "here", "host"];

static CHOSEN: Mutex<Option<Channel>> = Mutex::new(None);

/// Adds the flag to a command that plays.
pub(super) fn extend(command: Command) -> Command {
    if !PLAYERS.contains(&command.get_name()) {
        return command;
    }
    let help = "Play one side of a stereo pair, or both sides as one [default: that of the last run, or stereo]";
    let names = Channel::ALL.map(Channel::as_str);
    command.arg(Arg::new(ID).long(ID).value_name("CHANNEL").value_parser(names).help(help))
}

pub(super) fn note(matches: &ArgMatches) {
    let Some((_, verb)) = matches.subcommand() else { return };
    let Ok(Some(name)) = verb.try_get_one::<String>(ID) else { return };
    let channel = Channel::ALL.into_iter().find(|it| it.as_str() == name.as_str());
    *CHOSEN.lock().unwrap_or_else(PoisonError::into_inner) = channel;
}

/// What the flag, its variable or the config file says.
pub(crate) fn chosen() -> Option<Channel> {
    *CHOSEN.lock().unwrap_or_else(PoisonError::into_inner)
}
