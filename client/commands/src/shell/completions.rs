//! `jam completions`

use std::io::{Write, stdout};

use clap::Args;
use clap_complete::env::Shells;
use jam_listener::error::Failure;

use super::print_failure;
use crate::common::run::{Context, Run};

/// The environment variable with which a shell asks for completions. It is the default of
/// `clap_complete`.
const VARIABLE: &str = "COMPLETE";
/// Wraps the bash function of `clap_complete`, which neither removes backslashes from the typed
/// word nor quotes its answers.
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

/// Print a shell completion script for commands, rooms and songs
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  source <(jam completions bash)\n  source <(jam completions zsh)\n  jam completions fish | source"
)]
pub struct CompletionsArgs {
    /// The shell
    #[arg(value_enum)]
    pub shell: Shell,
}

/// The shells that have completions.
#[derive(clap::ValueEnum, Debug, Clone, Copy)]
pub enum Shell {
    /// GNU Bash
    Bash,
    /// fish
    Fish,
    /// Z shell
    Zsh,
}

impl Run for CompletionsArgs {
    async fn run(self, _: Context<'_>) -> Result<(), Failure> {
        let name = match self.shell {
            Shell::Bash => "bash",
            Shell::Fish => "fish",
            Shell::Zsh => "zsh",
        };

        let mut script = Vec::new();
        let shells = Shells::builtins();
        let completer = shells.completer(name).expect("the library has these three");
        completer
            .write_registration(VARIABLE, "jam", "jam", "jam", &mut script)
            .map_err(print_failure)?;
        if name == "bash" {
            script.extend(BASH_QUOTING.bytes());
        }

        stdout().write_all(&script).map_err(print_failure)
    }

    fn changes_something(&self) -> bool {
        false
    }
}
