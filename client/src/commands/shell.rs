//! What `jam` tells the shell around it: completions and manual pages.

use std::io::{Write, stdout};

use clap_complete::env::Shells;
use clap_mangen::Man;

use crate::cli::{self, Shell};
use crate::error::Failure;

/// The variable by which a shell asks for completions; the library's own.
const VARIABLE: &str = "COMPLETE";

pub(super) fn completions(shell: Shell) -> Result<(), Failure> {
    let name = match shell {
        Shell::Bash => "bash",
        Shell::Fish => "fish",
        Shell::Zsh => "zsh",
    };
    let mut script = Vec::new();
    let shells = Shells::builtins();
    let completer = shells.completer(name).expect("the library has these three");
    let written = completer.write_registration(VARIABLE, "jam", "jam", "jam", &mut script);
    written.and_then(|()| stdout().write_all(&script)).map_err(unwritten)
}

pub(super) fn manual(command: Option<&str>) -> Result<(), Failure> {
    let mut jam = jam_cli::with_rules(cli::command());
    // Each subcommand then knows its whole name, and the options that all have.
    jam.build();
    let command = match command {
        None => jam,
        Some(name) => jam.find_subcommand(name).cloned().ok_or_else(|| {
            Failure::Usage(format!("there is no command '{}'; see `jam help`", name.escape_debug()))
        })?,
    };
    let mut page = Vec::new();
    let written = Man::new(command).render(&mut page);
    written.and_then(|()| stdout().write_all(&page)).map_err(unwritten)
}

fn unwritten(error: std::io::Error) -> Failure {
    Failure::local("can't print it", error)
}
