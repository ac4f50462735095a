//! What `jam` tells the shell around it: completions and manual pages.

use std::io::{Write, stdout};

use clap::Command;
use clap_complete::env::Shells;
use clap_mangen::Man;

use crate::error::Failure;
use crate::options::{self, Shell};

/// The variable by which a shell asks for completions; the library's own.
const VARIABLE: &str = "COMPLETE";

/// The library's function for bash neither removes backslashes from the typed word nor quotes its answers.
const BASH_QUOTING: &str = r#"_jam_complete() {
    local word
    IFS= read word <<<"$2"
    _clap_complete_jam "$1" "$word" "$3"
    if [[ ${COMPREPLY[*]-} = */* || $(printf %s "${COMPREPLY[@]-}") = *[![:alnum:]_=:.-]* ]]; then
        compopt -o filenames 2>/dev/null
    fi
}
eval "$(complete -p jam | sed s/_clap_complete_jam/_jam_complete/)"
"#;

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
    if name == "bash" {
        script.extend(BASH_QUOTING.bytes());
    }
    written.and_then(|()| stdout().write_all(&script)).map_err(unwritten)
}

pub(super) fn manual(command: Option<&str>) -> Result<(), Failure> {
    let mut jam = jam_cli::with_rules(options::command());
    // Each subcommand then knows its whole name, and the options that all have.
    jam.build();
    let mut command = match command {
        None => jam,
        Some(name) => find(&jam, &name.replace(' ', "-")).cloned().ok_or_else(|| {
            Failure::Usage(format!("there is no command '{}'; see `jam help`", name.escape_debug()))
        })?,
    };
    // The library's own synopsis lists every global option, without its value.
    let usage = command.render_usage().to_string();
    let command = command.override_usage(usage.trim_start_matches("Usage: ").to_owned());
    let mut page = Vec::new();
    let written = Man::new(command).render(&mut page);
    written.and_then(|()| stdout().write_all(&page)).map_err(unwritten)
}

/// Finds a nested command by the name of its page, such as `cluster-backup`. Commands may have hyphens of their own.
fn find<'a>(parent: &'a Command, name: &str) -> Option<&'a Command> {
    parent.find_subcommand(name).or_else(|| {
        name.match_indices('-')
            .find_map(|(at, _)| find(parent.find_subcommand(&name[..at])?, &name[at + 1..]))
    })
}

fn unwritten(error: std::io::Error) -> Failure {
    Failure::local("can't print it", error)
}
