//! The layout of `jam -h` and `jam --help`. clap has headings for flags but not for commands, so the command list is part of a template.

use clap::{Arg, Command};

const GLOBAL_OPTIONS: &str = "Global options";

/// What `jam` and `jam -h` show. With the prompt, it fits a terminal of 80 by 24.
const OVERVIEW: &[(&str, &[(&str, &str)])] = &[
    (
        "Host and play",
        &[
            ("host ~/Music", "Play a music folder, and show a QR code for guests"),
            ("play [WORDS]", "Resume, or play a song, album, artist or playlist"),
            ("add WORDS|FILE", "Request a song"),
            ("pause|skip|back", "Control the music for everybody in the room"),
            ("shuffle [--off]", "Shuffle the list that is playing"),
            ("status|queue", "Show what is playing, and what comes next"),
        ],
    ),
    (
        "Listen",
        &[
            ("join [LINK]", "Listen to a room on this device"),
            ("listen", "Listen to your personal room"),
            ("invite", "Create a link for guests"),
        ],
    ),
    (
        "Find music",
        &[
            ("search WORDS", "Search the library"),
            ("radio [WORDS]", "Play similar songs"),
            ("playlist", "List your playlists"),
        ],
    ),
];

/// The commands by task, in the order that the help lists them.
const GROUPS: &[(&str, &[&str])] = &[
    ("Room commands", &["host", "create", "rooms", "use", "status", "room", "rename", "close"]),
    ("Playback commands", &["play", "pause", "toggle", "seek", "skip", "vote", "back", "repeat"]),
    (
        "Listening commands",
        &["join", "listen", "here", "speakers", "bridge", "volume", "outputs", "calibrate"],
    ),
    ("Live sound commands", &["live"]),
    ("Offline commands", &["download", "downloads"]),
    ("History commands", &["recent", "stats", "friends", "privacy", "scrobble", "report"]),
    (
        "Queue commands",
        &[
            "add", "queue", "remove", "move", "upvote", "shuffle", "clear", "note", "history",
            "export",
        ],
    ),
    ("Library commands", &["search", "songs", "albums", "artists", "genres", "lyrics", "library"]),
    ("Playlist commands", &["playlist", "like", "unlike", "likes", "follow", "unfollow", "import"]),
    ("Recommendation commands", &["similar", "radio", "mix"]),
    ("Podcast commands", &["podcast"]),
    ("Station commands", &["station"]),
    ("Party commands", &["last-song", "recap", "wishes"]),
    ("Schedule commands", &["schedule", "announce", "wall"]),
    ("Guest and member commands", &["invite", "invites", "role", "kick", "ban", "unban"]),
    (
        "Account commands",
        &["register", "login", "logout", "whoami", "passwd", "devices", "app-password", "me"],
    ),
    ("Operator commands", &["people", "region", "cluster"]),
    ("Shell commands", &["wait", "completions", "man", "help"]),
];

/// Moves a global flag to its own section, which follows each command's own flags.
pub(super) fn with_heading(arg: Arg) -> Arg {
    if arg.is_global_set() { arg.help_heading(GLOBAL_OPTIONS) } else { arg }
}

/// Makes the top-level help show only the most common commands.
pub(super) fn with_overview(jam: Command) -> Command {
    let (header, literal) = (*jam.get_styles().get_header(), *jam.get_styles().get_literal());
    let mut text = format!("{header}Usage:{header:#} jam [OPTIONS] <COMMAND>\n");
    for (heading, commands) in OVERVIEW {
        text += &format!("\n{header}{heading}:{header:#}\n");
        for (line, about) in *commands {
            text += &format!("  {literal}jam {line:16}{literal:#}  {about}\n");
        }
    }
    jam.help_template(
        text + "\n`jam --help` lists all commands and options. `jam COMMAND --help` explains one.",
    )
}

/// Makes the top-level help list the commands by task.
pub(super) fn with_groups(jam: Command) -> Command {
    let (header, literal) = (*jam.get_styles().get_header(), *jam.get_styles().get_literal());
    let width = jam.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    // clap adds this command only when it parses.
    let help = Command::new("help").about("Print this message, or the help of a command");
    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for (heading, names) in GROUPS {
        lines.push(format!("\n{header}{heading}:{header:#}"));
        lines.extend(names.iter().filter_map(|name| {
            let mut commands = jam.get_subcommands().chain([&help]);
            let command = commands.find(|command| command.get_name() == *name)?;
            Some(format!("  {literal}{name:width$}{literal:#}  {}", summary(command)))
        }));
    }
    lines.push(format!("\n{header}{GLOBAL_OPTIONS}:{header:#}\n{{options}}{{after-help}}"));
    jam.help_template(lines.join("\n"))
}

fn summary(command: &Command) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let aliases: Vec<&str> = command.get_visible_aliases().collect();
    if aliases.is_empty() { about } else { format!("{about} [alias: {}]", aliases.join(", ")) }
}
