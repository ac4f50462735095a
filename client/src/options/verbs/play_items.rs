//! `jam play` with the flags of `jam add`.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};

use super::PlayArgs;
use super::add_items::ItemFlags;

/// Each flag, with its help.
const FLAGS: [(&str, &str); 4] = [
    ("find", "Play the library's best match for these words"),
    ("item", "Play this song, album, artist, genre or playlist of the library; may be repeated"),
    ("all", "Play the whole library; songs that people add go ahead of it"),
    ("shuffle", "Play it in random order; without words, play the whole library so"),
];

#[derive(Debug)]
pub(crate) struct PlayItems {
    /// Files, ids or words, perhaps after a room.
    pub words: Vec<String>,
    pub flags: ItemFlags,
}

impl PlayItems {
    pub(super) fn extend(play: Command) -> Command {
        ItemFlags::augment_args(play).mut_args(|arg| {
            match FLAGS.iter().find(|it| arg.get_long() == Some(it.0)) {
                Some(&(_, help)) => arg.help(help),
                None if arg.get_long() == Some("now") => arg.hide(true),
                None => arg,
            }
        })
    }

    /// Only typed flags count. `JAM_ALL` or a `shuffle` in the config file must not make `jam play` replace the room's list.
    pub(super) fn is_meant(play: &ArgMatches) -> bool {
        FLAGS.iter().any(|(flag, _)| play.value_source(flag) == Some(ValueSource::CommandLine))
    }

    pub(super) fn read(play: &ArgMatches) -> Result<Self, clap::Error> {
        let PlayArgs { words } = PlayArgs::from_arg_matches(play)?;
        let flags = ItemFlags::from_arg_matches(play)?;
        if flags.selections() > 1 {
            let problem = "give either words, --find, --item or --all";
            return Err(clap::Error::raw(ErrorKind::ValueValidation, problem));
        }
        Ok(Self { words, flags })
    }
}
