//! Every command of `jam`. [`Verb`] and its arguments are public and exhaustive, so further commands and flags are added here.

use std::time::Duration;

use clap::{ArgMatches, Command, FromArgMatches, Subcommand};

use super::add_items::AddItems;
use super::app_passwords::AppPasswordVerb;
use super::backup_keys::KeyedBackup;
use super::bridge::BridgeArgs;
use super::code_login::CodeLogin;
use super::downloads::OfflineVerb;
use super::host::HostArgs;
use super::library::{CatalogVerb, SearchArgs};
use super::listening::ListeningVerb;
use super::live::LiveArgs;
use super::party::PartyVerb;
use super::play_items::PlayItems;
use super::playlists::CollectionVerb;
use super::podcasts::PodcastArgs;
use super::radio::RadioVerb;
use super::remove_machine::RemoveMachine;
use super::rows::OrderVerb;
use super::schedule::ScheduleVerb;
use super::scrobble::ScrobbleVerb;
use super::stations::StationArgs;
use super::{Verb, aliases};

#[derive(Subcommand, Debug)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
pub(crate) enum AnyVerb {
    #[command(skip)]
    Core(Verb),
    /// Host a party: play a music folder, and show a QR code for guests
    #[command(
        after_help = "Examples:\n  jam host ~/Music\n  jam host --add /mnt/usb   keeps the folders of the last run\n  jam host --join TOKEN     on a second or third machine\n  jam host --recover        when the other machines are gone\n  jam host --restore FILE ~/Music\n\nCtrl-C stops the party, and the same command resumes it."
    )]
    Host(HostArgs),
    /// Play a room on Snapcast and UPnP speakers, or as a radio stream
    #[command(
        after_help = "Examples:\n  jam bridge --snapcast --allow-all\n  jam bridge --stream --to \"Living room\"\n  jam bridge --pipe /tmp/snapfifo\n  jam bridge devices on kitchen"
    )]
    Bridge(BridgeArgs),
    /// Play a pipe, a capture device or a radio station in a room
    #[command(
        after_help = "Examples:\n  jam live https://example.org/radio.mp3\n  ffmpeg -i film.mkv -ac 2 -f wav - | jam live -\n  jam live /tmp/shairport-sync-audio --format 44100:16:2\n  jam live --input jam.monitor\n  jam live --stop\n\nThe room's queue waits, and goes on when the live sound ends or is skipped."
    )]
    Live(LiveArgs),
    /// Create, list or revoke passwords for Subsonic apps
    #[command(after_help = "Examples:\n  jam app-password create phone\n  jam app-password list")]
    AppPassword {
        #[command(subcommand)]
        verb: Option<AppPasswordVerb>,
    },
    /// Send your plays to ListenBrainz or Last.fm
    #[command(after_help = "Examples:\n  jam scrobble connect listenbrainz\n  jam scrobble")]
    Scrobble {
        #[command(subcommand)]
        verb: Option<ScrobbleVerb>,
    },
    /// Search the library, best match first
    #[command(
        after_help = "Examples:\n  jam search blue monday\n  jam search bjork --type album --limit 5\n\nWords may come in any order, lack accents and have typos. The last one may be incomplete."
    )]
    Search(SearchArgs),
    #[command(skip)]
    Machines(MachinesVerb),
    #[command(skip)]
    RemoveMachine(RemoveMachine),
    #[command(skip)]
    CodeLogin(CodeLogin),
    #[command(skip)]
    KeyedBackup(KeyedBackup),
    #[command(skip)]
    AddItems(AddItems),
    #[command(skip)]
    PlayItems(PlayItems),
    #[command(skip)]
    ShowRepeat,
    #[command(flatten)]
    Order(OrderVerb),
    #[command(flatten)]
    Catalog(CatalogVerb),
    #[command(flatten)]
    Radio(RadioVerb),
    #[command(flatten)]
    Party(PartyVerb),
    #[command(flatten)]
    Schedule(ScheduleVerb),
    #[command(flatten)]
    Offline(OfflineVerb),
    #[command(flatten)]
    Collection(CollectionVerb),
    /// Subscribe to podcasts, add audiobooks, and play them from where you stopped
    #[command(
        alias = "podcasts",
        after_help = "Examples:\n  jam podcast subscribe https://example.com/feed.xml\n  jam podcast add emma.m4b\n  jam podcast episodes\n  jam podcast play emma"
    )]
    Podcast(PodcastArgs),
    /// Save internet radio stations, and play them in a room
    #[command(
        alias = "stations",
        after_help = "Examples:\n  jam station add https://radio.example/jazz.mp3\n  jam station add stations.pls\n  jam station play jazz"
    )]
    Station(StationArgs),
    #[command(flatten)]
    Listening(ListeningVerb),
}

// More commands of `jam cluster`. A doc comment would replace that command's description.
#[derive(Subcommand, Debug)]
pub(crate) enum MachinesVerb {
    /// Print a token with which one more machine joins and gains full control
    #[command(after_help = "Examples:\n  jam cluster invite\n  jam cluster invite --for 2h")]
    Invite {
        /// How long the token is valid, 24h at most
        #[arg(long = "for", value_name = "TIME", default_value = "15m", value_parser = super::people::lifetime)]
        lifetime: Duration,
    },
    /// Show or change the cluster's settings, such as its caps on guests and members
    #[command(
        after_help = "Examples:\n  jam cluster settings\n  jam cluster settings guests 100000\n  jam cluster settings guests default"
    )]
    Settings {
        /// The setting [default: show all]
        name: Option<String>,
        /// Its new value, or `default`
        #[arg(allow_negative_numbers = true)]
        value: Option<String>,
    },
    /// Add an edge, which never votes, to a cluster that uses --id and --peers
    #[command(after_help = "Example:\n  jam cluster add-edge 4=host4:7801")]
    AddEdge {
        /// The --id of the edge. With its address for --peers, the output includes the flags to start it with
        #[arg(value_name = "NODE[=ADDRESS]", value_parser = super::cluster::new_node)]
        node: (u64, Option<jam_link::Address>),
    },
}

impl AnyVerb {
    /// Adds the further commands and flags to a parser of [`Verb`].
    pub fn extend(jam: Command) -> Command {
        // The doc comment of a flattened enum would replace it.
        let about = jam.get_about().cloned().unwrap_or_default();
        let jam = Self::augment_subcommands(jam).about(about).long_about(None);
        jam.mut_subcommands(|command| match command.get_name() {
            "add" => AddItems::extend(command),
            "play" => PlayItems::extend(command),
            "repeat" => command.mut_args(|arg| arg.required(false)),
            "login" => CodeLogin::extend(command),
            "cluster" => KeyedBackup::extend(RemoveMachine::extend(
                MachinesVerb::augment_subcommands(command),
            )),
            _ => OrderVerb::extend(command),
        })
        .mut_subcommands(aliases::extend)
    }

    /// Reads the matches of such a parser.
    pub fn read(matches: &ArgMatches) -> Result<Self, clap::Error> {
        if let Some((name, args)) = matches.subcommand()
            && let Some(verb) =
                OrderVerb::read(name, args)?.map(Self::Order).or(aliases::read(name, args))
        {
            return Ok(verb);
        }
        if let Some(login) = CodeLogin::read(matches) {
            return Ok(Self::CodeLogin(login));
        }
        if let Some(backup) = KeyedBackup::read(matches)? {
            return Ok(Self::KeyedBackup(backup));
        }
        if let Some(removal) = RemoveMachine::read(matches) {
            return Ok(Self::RemoveMachine(removal));
        }
        match matches.subcommand() {
            Some(("host", host)) => HostArgs::read(host).map(Self::Host),
            Some(("add", add)) if AddItems::is_meant(add) => {
                AddItems::read(add).map(Self::AddItems)
            }
            Some(("play", play)) if PlayItems::is_meant(play) => {
                PlayItems::read(play).map(Self::PlayItems)
            }
            Some(("repeat", repeat)) if !repeat.contains_id("what") => Ok(Self::ShowRepeat),
            Some(("cluster", cluster))
                if cluster.subcommand_name().is_some_and(MachinesVerb::has_subcommand) =>
            {
                MachinesVerb::from_arg_matches(cluster).map(Self::Machines)
            }
            Some((name, _)) if Verb::has_subcommand(name) => {
                Verb::from_arg_matches(matches).map(Self::Core)
            }
            _ => Self::from_arg_matches(matches),
        }
    }

    /// As [`Verb::changes_something`].
    pub fn changes_something(&self) -> bool {
        match self {
            Self::Host(_) | Self::Search(_) | Self::ShowRepeat => false,
            Self::PlayItems(_) => true,
            Self::Machines(_) | Self::RemoveMachine(_) | Self::CodeLogin(_) => true,
            Self::Bridge(args) => args.changes_something(),
            Self::Live(args) => !args.inputs,
            Self::AppPassword { verb } => !matches!(verb, None | Some(AppPasswordVerb::List)),
            Self::Scrobble { verb } => !matches!(verb, None | Some(ScrobbleVerb::List)),
            Self::Offline(verb) => verb.changes_something(),
            Self::Core(verb) => verb.changes_something(),
            Self::KeyedBackup(it) => Verb::Cluster(it.verb.clone()).changes_something(),
            Self::AddItems(args) => !args.dry_run,
            Self::Order(verb) => !matches!(verb, OrderVerb::ListAll(_)),
            Self::Podcast(args) => args.changes_something(),
            Self::Station(args) => args.changes_something(),
            Self::Collection(verb) => verb.changes_something(),
            Self::Party(verb) => verb.changes_something(),
            Self::Schedule(verb) => verb.changes_something(),
            Self::Radio(verb) => verb.changes_something(),
            Self::Catalog(verb) => verb.changes_something(),
            Self::Listening(verb) => verb.changes_something(),
        }
    }
}
