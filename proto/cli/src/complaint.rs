//! What is wrong with a command line, in one sentence.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

use crate::Program;

impl Program {
    /// What is wrong with this process's command line, and what to do. `command` is the one that
    /// could not read it.
    pub fn complaint(&self, error: &Error, command: &Command) -> String {
        self.complaint_about(error, command, std::env::args_os())
    }

    /// The same for another command line, which begins with the program's name.
    pub fn complaint_about(
        &self,
        error: &Error,
        command: &Command,
        line: impl Iterator<Item = OsString>,
    ) -> String {
        let (path, command) = addressed(command, line);
        let what = match (error.kind(), error.get(ContextKind::InvalidArg)) {
            (ErrorKind::InvalidSubcommand, _) => {
                return self.unknown_command(error, &path, command);
            }
            (ErrorKind::UnknownArgument, Some(ContextValue::String(word))) => {
                unknown_argument(error, word)
            }
            (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(missing))) => {
                let mut missing: Vec<String> = missing.iter().map(|name| plain(name)).collect();
                match (missing.pop(), missing.join(", ")) {
                    (Some(last), others) if !others.is_empty() => {
                        format!("{others} and {last} are missing")
                    }
                    (last, _) => format!("{} is missing", last.unwrap_or_default()),
                }
            }
            (
                ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand | ErrorKind::MissingSubcommand,
                _,
            ) => "a command is missing".to_owned(),
            _ => first_paragraph(&error.to_string()),
        };
        if what.ends_with('?') { what } else { format!("{what}; see `{path} --help`") }
    }

    fn unknown_command(&self, error: &Error, path: &str, command: &Command) -> String {
        let word = match error.get(ContextKind::InvalidSubcommand) {
            Some(ContextValue::String(word)) => word.as_str(),
            _ => "",
        };
        let meant: Vec<String> =
            self.meant_by(word, command).iter().map(|name| format!("`{path} {name}`")).collect();
        match meant.is_empty() {
            true => format!("there is no command '{word}'; see `{path} --help`"),
            false => format!("there is no command '{word}'; did you mean {}?", meant.join(" or ")),
        }
    }

    /// The commands that somebody may have meant: by what other programs call them, by their name
    /// below another command, or else by how they are written.
    fn meant_by(&self, word: &str, command: &Command) -> Vec<String> {
        let names = || {
            let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
            commands.map(Command::get_name)
        };
        let synonym = self.synonyms.iter().find(|(synonym, _)| *synonym == word);
        if let Some((_, meant)) = synonym {
            let is_known = |line: &str| names().any(|name| line.split(' ').next() == Some(name));
            let known = meant.iter().filter(|line| is_known(line));
            let known: Vec<String> = known.map(|name| (*name).to_owned()).collect();
            if !known.is_empty() {
                return known;
            }
        }
        let parents = command.get_subcommands().filter(|parent| {
            parent.get_subcommands().any(|below| below.get_name() == word && !below.is_hide_set())
        });
        let nested: Vec<String> =
            parents.map(|parent| format!("{} {word}", parent.get_name())).collect();
        if !nested.is_empty() {
            return nested;
        }
        names().filter(|name| is_like(word, name)).map(str::to_owned).collect()
    }
}

/// The command that a line of words is about, with all of its words.
fn addressed(command: &Command, line: impl Iterator<Item = OsString>) -> (String, &Command) {
    let (mut path, mut at) = (command.get_name().to_owned(), command);
    for word in line.skip(1) {
        if let Some(below) = at.find_subcommand(&word) {
            path = format!("{path} {}", below.get_name());
            at = below;
        }
    }
    (path, at)
}

fn unknown_argument(error: &Error, word: &str) -> String {
    let what = match word.starts_with('-') {
        true => format!("there is no flag '{word}'"),
        false => format!("unexpected argument '{word}'"),
    };
    match error.get(ContextKind::SuggestedArg) {
        Some(ContextValue::String(meant)) => format!("{what}; did you mean '{meant}'?"),
        _ => what,
    }
}

/// An argument without the marks that a usage line has.
fn plain(name: &str) -> String {
    match name.strip_prefix('<') {
        Some(inner) if !inner.contains('<') => inner.replace('>', ""),
        _ => name.to_owned(),
    }
}

/// Of an error by clap, all but its mark, the usage and the hints.
fn first_paragraph(text: &str) -> String {
    let text = text.trim_start_matches("error: ");
    let lines = text.lines().map(str::trim).take_while(|line| !line.is_empty());
    lines.collect::<Vec<_>>().join(" ")
}

/// Whether one word begins as the other, or has one letter that is another, missing, too many or
/// out of place; two in a long one.
fn is_like(word: &str, name: &str) -> bool {
    let most = if name.len() > 5 { 2 } else { 1 };
    let begins = word.len() > 1 && (name.starts_with(word) || word.starts_with(name));
    begins || strsim::osa_distance(word, name) <= most
}

#[cfg(test)]
mod tests {
    use clap::{Arg, ArgAction};

    use super::*;

    const PROGRAM: Program = Program {
        name: "jam",
        version: "0",
        commit: None,
        usage_code: 2,
        synonyms: &[("stop", &["pause"]), ("list", &["queue", "rooms"])],
    };

    /// What is said of a line.
    fn said(line: &str) -> String {
        let force = Arg::new("force").long("force").action(ArgAction::SetTrue);
        let secs = Arg::new("secs").long("secs").value_parser(clap::value_parser!(u8));
        let create = Command::new("create")
            .arg(Arg::new("name").value_name("NAME").required(true))
            .args([force, secs]);
        let others = ["pause", "queue", "rooms"].map(Command::new);
        let entry = ["entry", "before"].map(|name| Arg::new(name).long(name).required(true));
        let shift = Command::new("move").args(entry);
        let mut command = Command::new("jam").subcommands([create, shift]).subcommands(others);
        command = command.subcommand_required(true);
        let words = || line.split(' ').map(OsString::from);
        let error = command.try_get_matches_from_mut(words()).expect_err(line);
        PROGRAM.complaint_about(&error, &command, words())
    }

    #[test]
    fn each_complaint_is_one_sentence_that_says_what_to_do() {
        for (line, want) in [
            ("jam", "a command is missing; see `jam --help`"),
            ("jam create", "NAME is missing; see `jam create --help`"),
            (
                "jam move",
                "--entry <entry> and --before <before> are missing; see `jam move --help`",
            ),
            ("jam create a b", "unexpected argument 'b'; see `jam create --help`"),
            ("jam create a --forse", "there is no flag '--forse'; did you mean '--force'?"),
            (
                "jam create a --secs x",
                "invalid value 'x' for '--secs <secs>': invalid digit found in string; see `jam create --help`",
            ),
            ("jam frobnicate", "there is no command 'frobnicate'; see `jam --help`"),
        ] {
            assert_eq!(said(line), want, "{line}");
        }
    }

    #[test]
    fn a_wrong_command_brings_up_the_one_that_was_meant() {
        for (line, want) in [
            ("jam stop", "`jam pause`"),
            ("jam list", "`jam queue` or `jam rooms`"),
            ("jam puase", "`jam pause`"),
            ("jam roomss", "`jam rooms`"),
        ] {
            let word = line.trim_start_matches("jam ");
            let want = format!("there is no command '{word}'; did you mean {want}?");
            assert_eq!(said(line), want);
        }
    }
}
