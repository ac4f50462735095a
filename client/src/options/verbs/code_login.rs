//! `jam login --code`. The public [`PersonVerb`](super::PersonVerb) has no field for the flag.

use clap::{Arg, ArgAction, ArgMatches, Command};

#[derive(Clone, Debug)]
pub(crate) struct CodeLogin {
    pub device: Option<String>,
}

impl CodeLogin {
    pub(super) fn extend(login: Command) -> Command {
        let examples = login.get_after_help().map(ToString::to_string).unwrap_or_default();
        let code =
            Arg::new("code").long("code").action(ArgAction::SetTrue).conflicts_with("name").help(
                "Show a code to confirm in a logged-in browser, instead of asking for a password",
            );
        login.arg(code).after_help(format!("{examples}\n  jam login --code"))
    }

    pub(super) fn read(jam: &ArgMatches) -> Option<Self> {
        let Some(("login", args)) = jam.subcommand() else { return None };
        args.get_flag("code").then(|| Self { device: args.get_one::<String>("device").cloned() })
    }
}
