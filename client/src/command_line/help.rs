//! The layout of `jam -h` and `jam --help`. clap has headings for flags but not for commands, so
//! the command list is part of a template.

use clap::{Arg, Command};

use crate::commands::HELP_ENTRIES;
use crate::commands::table::{Group, HEADINGS};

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

/// The end of `jam --help`.
pub(crate) const AFTER_HELP: &str = "Examples:\n  jam host ~/Music\n\n  export JAM_SERVERS=127.0.0.1:7701,127.0.0.1:7702,127.0.0.1:7703\n  jam create \"Friday night\"\n  jam add song.flac album/\n  jam play\n  jam join\n\njam is the client. To run a server, see `jamd --help`.\nWithout a room, a command applies to the room that was used last, or else to the one that you are\nhearing; `jam use` shows it.\nFlags have environment variables, such as JAM_USER for --user. Set your own defaults in\n~/.config/jam/config.toml, as in: servers = \"127.0.0.1:7701\"\n\nExit codes:\n  0  done\n  1  refused or failed; the command will never be applied\n  2  wrong usage\n  3  the outcome is unknown; run the same command again, and it is applied at most once\n     (if jam says that the session was closed, look at `jam queue` first)\n  4  done, but the result could not be written to standard output";

/// Moves a global flag to its own section, which follows each command's own flags.
pub(crate) fn with_heading(arg: Arg) -> Arg {
    if arg.is_global_set() { arg.help_heading(GLOBAL_OPTIONS) } else { arg }
}

/// Makes the top-level help show only the most common commands.
pub(super) fn with_overview(jam: Command) -> Command {
    let header = *jam.get_styles().get_header();
    let literal = *jam.get_styles().get_literal();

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
    let header = *jam.get_styles().get_header();
    let literal = *jam.get_styles().get_literal();
    let width = jam.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    // clap adds this command only when it parses.
    let help = Command::new("help").about("Print this message, or the help of a command");

    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for (group, heading) in HEADINGS {
        let mut commands = commands_in(&jam, *group);
        if *group == Group::Shell {
            commands.push(&help);
        }

        lines.push(format!("\n{header}{heading}:{header:#}"));
        for command in commands {
            let name = command.get_name();
            lines.push(format!("  {literal}{name:width$}{literal:#}  {}", summary(command)));
        }
    }

    lines.push(format!("\n{header}{GLOBAL_OPTIONS}:{header:#}\n{{options}}{{after-help}}"));
    jam.help_template(lines.join("\n"))
}

fn commands_in(jam: &Command, group: Group) -> Vec<&Command> {
    let mut entries: Vec<_> = HELP_ENTRIES.iter().filter(|entry| entry.group == group).collect();
    entries.sort_by_key(|entry| entry.position);
    entries
        .iter()
        .filter_map(|entry| jam.get_subcommands().find(|command| entry.is_for(command)))
        .collect()
}

fn summary(command: &Command) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let aliases: Vec<&str> = command.get_visible_aliases().collect();
    if aliases.is_empty() { about } else { format!("{about} [alias: {}]", aliases.join(", ")) }
}
