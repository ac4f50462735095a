//! The line behind `:`. It takes the commands of `jam`, without that word.

use std::ffi::OsString;

use clap::{CommandFactory, Parser};

use crate::options::{self, AnyVerb, ClusterVerb, PersonVerb, Verb};

#[derive(Parser)]
#[command(name = "jam")]
struct Line {
    #[command(subcommand)]
    verb: Verb,
}

/// What a line asks for.
#[derive(Debug)]
pub(super) enum Asked {
    Run(Box<AnyVerb>),
    /// To read this help.
    Help(String),
    Quit,
}

/// Reads a line as a shell would.
///
/// # Errors
/// A sentence about what is wrong with it.
pub(super) fn read(line: &str) -> Result<Asked, String> {
    if ["q", "quit"].contains(&line.trim()) {
        return Ok(Asked::Quit);
    }
    // On Windows a backslash separates folders, and escapes nothing.
    let escaped = cfg!(windows).then(|| line.replace('\\', r"\\"));
    let words = shlex::split(escaped.as_deref().unwrap_or(line))
        .ok_or("a quote is not closed; add the other one")?;
    let words =
        ["jam".to_owned()].into_iter().chain(words).map(options::at_home).map(OsString::from);
    let mut command = AnyVerb::extend(Line::command());
    let matches =
        command.try_get_matches_from_mut(crate::options::with_plain_offsets(words.clone()));
    match matches.and_then(|matches| AnyVerb::read(&matches)) {
        Ok(verb) if is_for_screen(&verb) => Ok(Asked::Run(Box::new(verb))),
        Ok(_) => Err("that command needs a shell; suspend jam, or open another terminal".into()),
        Err(help) if jam_cli::is_help(&help) || !help.use_stderr() => {
            Ok(Asked::Help(help.to_string()))
        }
        Err(error) => Err(options::hints::complaint(
            &options::program(None),
            &error,
            &command,
            &Vec::from_iter(words),
        )),
    }
}

/// Extends the last word as far as all commands and flags that begin with it agree. Returns the line and those candidates.
pub(super) fn complete(line: &str) -> (String, Vec<String>) {
    let (before, word) = line.split_at(line.rfind(' ').map_or(0, |space| space + 1));
    let root = AnyVerb::extend(Line::command());
    let command = before
        .split_whitespace()
        .fold(&root, |command, word| command.find_subcommand(word).unwrap_or(command));
    let names = command.get_subcommands().map(|it| it.get_name().to_owned());
    let flags = command.get_arguments().filter_map(|it| Some(format!("--{}", it.get_long()?)));
    let flags = flags.filter(|_| word.starts_with('-'));
    let candidates: Vec<String> = names.chain(flags).filter(|it| it.starts_with(word)).collect();
    let mut shared = candidates.first().map_or(word, String::as_str).to_owned();
    while !candidates.iter().all(|it| it.starts_with(&shared)) {
        shared.pop();
    }
    let space = if candidates.len() == 1 { " " } else { "" };
    (format!("{before}{shared}{space}"), candidates)
}

/// The others read the keyboard, never end, change who the user is, or are not about this room.
fn is_for_screen(verb: &AnyVerb) -> bool {
    if let AnyVerb::Collection(verb) = verb {
        return !verb.needs_shell();
    }
    if let AnyVerb::Podcast(args) = verb {
        return !args.reads_stdin();
    }
    if let AnyVerb::Bridge(args) = verb {
        return args.verb.is_some();
    }
    if let AnyVerb::Listening(verb) = verb {
        return !verb.plays();
    }
    let AnyVerb::Core(verb) = verb else {
        return matches!(
            verb,
            AnyVerb::Offline(_)
                | AnyVerb::AddItems(_)
                | AnyVerb::PlayItems(_)
                | AnyVerb::ShowRepeat
                | AnyVerb::Search(_)
                | AnyVerb::Order(_)
                | AnyVerb::Party(_)
                | AnyVerb::Radio(_)
                | AnyVerb::Station(_)
                | AnyVerb::Catalog(_)
        );
    };
    match verb {
        Verb::Person(verb) => {
            matches!(verb, PersonVerb::Invite(_) | PersonVerb::Invites { .. } | PersonVerb::Whoami)
        }
        Verb::Cluster(verb) => {
            matches!(verb, ClusterVerb::Status | ClusterVerb::Members | ClusterVerb::Check)
        }
        Verb::Create { .. }
        | Verb::Use(_)
        | Verb::Export(_)
        | Verb::Wait(_)
        | Verb::Join(_)
        | Verb::Calibrate(_)
        | Verb::Completions { .. }
        | Verb::Man { .. } => false,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_takes_the_words_of_a_shell() {
        let Ok(Asked::Run(verb)) = read("rename 'Late night'") else { panic!("it is a command") };
        assert!(matches!(*verb, AnyVerb::Core(Verb::Rename { name, .. }) if name == "Late night"));
        assert!(
            matches!(read("seek --help"), Ok(Asked::Help(help)) if help.contains("jam seek 1:30"))
        );
        assert!(matches!(read(" q"), Ok(Asked::Quit)));
    }

    #[test]
    fn what_is_wrong_is_named() {
        let why = |line| read(line).err().unwrap_or_default();
        assert_eq!(why("seek"), "POSITION is missing; see `jam seek --help`");
        assert!(why("rename 'Late").starts_with("a quote is not closed"));
        assert!(why("login").starts_with("that command needs a shell"));
    }
}
