//! The command line as people type it. Meaning is given to it in [`crate::commands`].

mod absent_party;
mod awaited;
pub(crate) mod cache_size;
pub(crate) mod channel;
mod complete;
mod config_file;
pub(crate) mod double_click;
mod downloads;
mod entries;
mod finding;
mod help;
pub(crate) mod hints;
pub(crate) mod hosts;
pub(crate) mod known_rooms;
mod logins;
mod own_rooms;
mod players;
mod position;
pub(crate) mod target;
mod tls;
pub(crate) mod verbs;
pub(crate) mod volume;

use std::iter::once;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, CommandFactory, FromArgMatches, Parser};
use jam_cli::{Program, is_json_asked_for, time_span};
use jam_link::{Address, Bearer, Detours};
use jam_proto::author::Author;
use jam_proto::ids::check_user_name;
use jam_world::system;

use crate::audio::Trims;
use crate::error::Failure;
use crate::net::login::Login;
use crate::print::output::Output;
use crate::surroundings;
pub use awaited::Awaited;
pub use complete::complete_entries_by;
pub use config_file::{Keys, ScreenTables, at_home};
pub use entries::Entries;
pub use position::SeekTo;
pub(crate) use position::with_plain_offsets;
pub use tls::{Server, Servers, TlsArgs};
pub(crate) use verbs::add_items::AddItems;
pub(crate) use verbs::any::{AnyVerb, MachinesVerb};
pub(crate) use verbs::app_passwords::AppPasswordVerb;
pub(crate) use verbs::backup_keys::BackupKeys;
pub(crate) use verbs::bridge::{BridgeArgs, BridgeDeviceVerb, BridgeFlags, BridgeVerb};
pub(crate) use verbs::downloads::{DownloadArgs, DownloadsVerb, OfflineVerb};
pub(crate) use verbs::host::{HostArgs, OnQuit};
pub(crate) use verbs::library::{
    CatalogVerb, LibraryVerb, ListArgs, RegionArgs, SearchArgs, SourceArgs,
};
pub(crate) use verbs::listening::{
    HereArgs, ListeningVerb, PlayerArgs, ReportArgs, ReportVerb, SpeakersVerb, VolumeChange,
};
pub(crate) use verbs::live::{LiveAction, LiveArgs, LiveSource};
pub(crate) use verbs::party::PartyVerb;
pub use verbs::people::{
    DeviceArgs, DevicesVerb, InviteArgs, InvitesVerb, MeVerb, PeopleVerb, PersonVerb, RegisterArgs,
};
pub(crate) use verbs::play_items::PlayItems;
pub(crate) use verbs::playlists::{
    CollectionVerb, FollowArgs, ImportArgs, LIKED_TYPES, LikeArgs, MoveInArgs, Page, PlayListArgs,
    PlaylistVerb, ShareArgs, SmartArgs, Which,
};
pub(crate) use verbs::podcasts::{PlayEpisodeArgs, PodcastArgs, PodcastVerb};
pub(crate) use verbs::radio::{MixArgs, RadioArgs, RadioVerb, SimilarArgs};
pub(crate) use verbs::rows::{MoveRow, OrderVerb, row};
pub(crate) use verbs::schedule::{ScheduleVerb, StartArgs, TimeVerb, When};
pub(crate) use verbs::scrobble::ScrobbleVerb;
pub(crate) use verbs::stations::{StationArgs, StationVerb};
pub use verbs::{
    AddArgs, BackupArgs, BackupPlace, BackupVerb, CalibrateArgs, CertsArgs, ClusterVerb,
    HistoryArgs, JoinArgs, LevelVerb, LookArgs, MoveArgs, QueueArgs, RoomArg, RoomsArgs, RuleVerb,
    Shell, StatusArgs, Verb, WaitArgs,
};

/// Listen to the same music at the same instant, on servers you own.
#[derive(Parser, Debug)]
#[command(
    name = "jam",
    version,
    max_term_width = 100,
    propagate_version = true,
    mut_args = help::with_heading,
    after_help = "Examples:\n  jam host ~/Music\n\n  export JAM_SERVERS=127.0.0.1:7701,127.0.0.1:7702,127.0.0.1:7703\n  jam create \"Friday night\"\n  jam add song.flac album/\n  jam play\n  jam join\n\njam is the client. To run a server, see `jamd --help`.\nWithout a room, a command applies to the room that was used last, or else to the one that you are\nhearing; `jam use` shows it.\nFlags have environment variables, such as JAM_USER for --user. Set your own defaults in\n~/.config/jam/config.toml, as in: servers = \"127.0.0.1:7701\"\n\nExit codes:\n  0  done\n  1  refused or failed; the command will never be applied\n  2  wrong usage\n  3  the outcome is unknown; run the same command again, and it is applied at most once\n     (if jam says that the session was closed, look at `jam queue` first)\n  4  done, but the result could not be written to standard output"
)]
pub struct Cli {
    /// What every command takes.
    #[command(flatten)]
    pub options: Options,
    /// What to do.
    #[command(subcommand)]
    pub verb: Verb,
}

/// What every command takes.
#[derive(Args, Debug, Clone)]
pub struct Options {
    /// Node addresses; one is enough, more allow failover. Prefix each with https:// to use TLS
    #[arg(long, global = true, value_name = "HOST:PORT,…")]
    pub servers: Vec<Servers>,
    /// By what they are known then
    #[command(flatten)]
    pub tls: TlsArgs,
    /// Your name, as others see it while you are not logged in [default: your name on this machine]
    #[arg(long, global = true, value_name = "NAME")]
    pub user: Option<String>,
    /// The client token, if the cluster has one; other users of this machine can see it in the list of processes
    #[arg(long, global = true, hide_env_values = true)]
    pub token: Option<String>,
    /// A file that holds the client token, instead of --token
    #[arg(long, global = true, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// The login for these servers, once it was looked for.
    #[arg(skip)]
    pub login: Option<Arc<Login>>,
    /// Connect to a node at a different address, for tunnels and forwarded ports
    #[arg(
        long,
        global = true,
        default_value = "",
        hide_default_value = true,
        value_name = "HOST:PORT=HOST:PORT,…"
    )]
    pub connect_to: Detours,
    /// The room to use if the command names none [default: the room that was used last]
    #[arg(short = 'r', long = "room", global = true, value_name = "ROOM")]
    pub default_room: Option<String>,
    /// Whether that stands on the command line.
    #[arg(skip)]
    pub is_room_typed: bool,
    /// Print one JSON object per line instead of text
    #[arg(long, global = true)]
    pub json: bool,
    /// Print results and errors only
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Print every notice, not a summary
    #[arg(short, long, global = true)]
    pub verbose: bool,
    /// How long to keep retrying, such as 10, 2.5 or 1m
    #[arg(long, global = true, default_value = "10", value_parser = time_span, value_name = "TIME")]
    pub deadline: Duration,
    /// Append a debug log to this file
    #[arg(long, global = true, value_name = "FILE")]
    pub log_file: Option<PathBuf>,
    /// Send traces of commands to this OpenTelemetry collector, by OTLP over HTTP
    #[arg(long, global = true, value_name = "URL")]
    pub otlp_endpoint: Option<String>,
    /// The folder for logins, sessions and known rooms [default: $XDG_STATE_HOME/jam or ~/.local/state/jam]
    #[arg(long, global = true, value_name = "DIR")]
    pub state_dir: Option<PathBuf>,
    /// The folder for cached songs [default: $XDG_CACHE_HOME/jam or ~/.cache/jam]
    #[arg(long, global = true, value_name = "DIR")]
    pub cache_dir: Option<PathBuf>,
}

/// `jam`, built from this commit.
pub fn program(commit: Option<&'static str>) -> Program {
    Program {
        name: "jam",
        version: env!("CARGO_PKG_VERSION"),
        commit,
        usage_code: 2,
        synonyms: hints::SYNONYMS,
    }
}

impl Cli {
    /// Reads this process's command line, environment and configuration file.
    ///
    /// # Errors
    /// If there is nothing to do.
    pub fn read(program: &Program) -> Result<Self, Unread> {
        let (options, verb) = read(program, Self::command(), Verb::from_arg_matches)?;
        Ok(Self { options, verb })
    }
}

/// The parser of all commands: those of [`Cli`], and those of [`AnyVerb`].
pub(crate) fn command() -> Command {
    AnyVerb::extend(Cli::command()).mut_subcommands(channel::extend)
}

/// As [`Cli::read`], with any parser.
pub(crate) fn read<V>(
    program: &Program,
    command: Command,
    verb: fn(&ArgMatches) -> Result<V, clap::Error>,
) -> Result<(Options, V), Unread> {
    let command = config_file::apply(command).map_err(Unread::Wrong)?;
    let is_full = std::env::args_os().any(|word| word == "--help" || word == "help");
    let with_help = if is_full { help::with_groups } else { help::with_overview };
    let mut command = with_help(program.prepare(command));
    let words = double_click::command_line();
    let read = command.try_get_matches_from_mut(with_plain_offsets(words)).and_then(|matches| {
        volume::VolumeSource::note(&matches);
        channel::note(&matches);
        cache_size::note(&matches, config_file::sets("cache-mb"));
        interpret(&matches, verb).map_err(|error| error.format(&mut command))
    });
    read.map_err(|mut error| {
        // To clap, a variable such as JAM_SERVERS is an argument, so `jam` alone would get no help.
        if std::env::args_os().len() == 1 && error.kind() == ErrorKind::MissingSubcommand {
            let bare = help::with_overview(Command::new("jam")).arg_required_else_help(true);
            error = bare.try_get_matches_from(["jam"]).err().unwrap_or(error);
        }
        let is_help = jam_cli::is_help(&error) && !is_json_asked_for();
        match is_help || !error.use_stderr() {
            true => Unread::Help(error),
            false => {
                let line = Vec::from_iter(std::env::args_os());
                Unread::Wrong(Failure::Usage(hints::complaint(program, &error, &command, &line)))
            }
        }
    })
}

/// Reads these arguments alone, without the environment and the configuration file.
pub(crate) fn read_arguments(arguments: &[String]) -> Result<(Options, AnyVerb), Failure> {
    let mut command = command();
    let words = once("jam").chain(arguments.iter().map(String::as_str));
    let line = with_plain_offsets(words);

    let matches = command.try_get_matches_from_mut(&line);
    let read = matches.and_then(|matches| {
        volume::VolumeSource::note(&matches);
        interpret(&matches, AnyVerb::read)
    });
    read.map_err(|error| Failure::Usage(hints::complaint(&program(None), &error, &command, &line)))
}

fn interpret<V>(
    matches: &ArgMatches,
    verb: fn(&ArgMatches) -> Result<V, clap::Error>,
) -> Result<(Options, V), clap::Error> {
    let is_room_typed = matches.value_source("default_room") == Some(ValueSource::CommandLine);
    let options = Options { is_room_typed, ..Options::from_arg_matches(matches)? };
    Ok((options, verb(matches)?))
}

/// Why there is no command to carry out.
#[derive(Debug)]
pub enum Unread {
    /// There is help to print, or the version.
    Help(clap::Error),
    /// The command line is wrong, or the configuration file.
    Wrong(Failure),
}

impl Options {
    /// The name that edits are made under.
    pub fn user(&self) -> Result<String, Failure> {
        if let Some(login) = &self.login {
            return Ok(login.saved().name.clone());
        }
        let login = || {
            system::USER_VARIABLES
                .iter()
                .find_map(|name| std::env::var(name).ok())
                .filter(|name| !name.is_empty())
        };
        let user = self.user.clone().or_else(login).unwrap_or_else(|| "anonymous".to_owned());
        check_user_name(&user)?;
        Ok(user)
    }

    /// The same, as rooms name the user.
    pub fn author(&self) -> Result<Author, Failure> {
        let id = self.login.as_ref().map(|login| login.saved().person.clone());
        Ok(Author::from_wire(&id.unwrap_or_default(), &self.user()?)?)
    }

    /// The servers, of which there must be one.
    pub fn servers(&self) -> Result<Vec<Address>, Failure> {
        let servers: Vec<Address> =
            self.given_servers().into_iter().map(|server| server.address).collect();
        if servers.is_empty() {
            let none =
                "no servers are set; use --servers HOST:PORT,… or JAM_SERVERS, or start `jam host`";
            return Err(Failure::Usage(self.stopped_party().unwrap_or_else(|| none.to_owned())));
        }
        Ok(servers)
    }

    fn given_servers(&self) -> Vec<Server> {
        self.servers.iter().flat_map(|list| list.0.iter().cloned()).collect()
    }

    fn bearer(&self) -> Result<Bearer, Failure> {
        Bearer::new(self.token_text()?.as_deref()).map_err(|error| {
            Failure::Usage(format!("{error}; pass it with --token-file, --token or JAM_TOKEN"))
        })
    }

    /// The token, from where it was given. What was typed goes before a file.
    fn token_text(&self) -> Result<Option<String>, Failure> {
        let (Some(path), None) = (&self.token_file, &self.token) else {
            return Ok(self.token.clone());
        };
        let text = jam_files::settings::read(path).map_err(|error| {
            Failure::local(format!("can't read the token file {}", path.display()), error)
        })?;
        if text.trim().is_empty() {
            return Err(Failure::Usage(format!("the token file {} is empty", path.display())));
        }
        Ok(Some(text))
    }

    /// Only a person at a terminal sees what a guess has found.
    pub(crate) fn may_guess(&self) -> bool {
        !self.json && surroundings::is_stdout_terminal()
    }

    /// Where results go.
    pub fn output(&self) -> Output {
        Output::new(self.json).quiet(self.quiet)
    }

    /// The folder of this user's sessions.
    pub fn state_dir(&self) -> Result<PathBuf, Failure> {
        self.state_dir
            .clone()
            .map_or_else(|| home_folder("XDG_STATE_HOME", ".local/state", "--state-dir"), Ok)
    }

    /// What somebody found out about this machine's outputs. Where there is no folder for that, nothing was kept.
    pub fn trims(&self) -> Result<Trims, Failure> {
        let Ok(folder) = self.state_dir() else { return Ok(Trims::default()) };
        let path = Trims::path(&folder);
        Trims::load(&path).map_err(|error| {
            let what =
                format!("can't use {}; fix or delete it, then calibrate again", path.display());
            Failure::local(what, error)
        })
    }

    /// The folder of the song cache.
    pub fn cache_dir(&self) -> Result<PathBuf, Failure> {
        self.cache_dir
            .clone()
            .map_or_else(|| home_folder("XDG_CACHE_HOME", ".cache", "--cache-dir"), Ok)
    }
}

/// The XDG base directory specification: an absolute variable, or a place below the home folder.
pub(crate) fn home_folder(
    variable: &str,
    below_home: &str,
    flag: &str,
) -> Result<PathBuf, Failure> {
    system::jam_folder(variable, below_home).ok_or_else(|| {
        Failure::Usage(format!("neither HOME nor {variable} is set; pass {flag} DIR"))
    })
}

#[cfg(test)]
mod tests;
