//! Offers the system's music folder to a person who starts a first party without naming one.

use std::io::{IsTerminal, stderr, stdin};
use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::options::{Options, double_click};
use jam_listener::print::text;
use jam_world::system;

use super::args::HostArgs;
use super::{folder, prompt, sources};

/// A script may run at a terminal with nobody to answer.
const ANSWER_TIMEOUT_SECS: u16 = 30;

/// The folder that the user chose, if they were asked. Blocks, so call it before Ctrl-C is handled.
pub(super) fn music_folder(options: &Options, args: &HostArgs) -> Result<Option<PathBuf>, Failure> {
    let names_music =
        !args.folders.is_empty() || args.subsonic.is_some() || args.fallback_music.is_some();
    let has_party = args.join.is_some() || args.rejoin || args.recover || args.restore.is_some();
    let is_scripted = args.headless || args.yes || args.stay.is_some() || options.quiet;
    let can_ask = prompt::is_attended(options) && stderr().is_terminal();
    if names_music || has_party || is_scripted || !can_ask {
        return Ok(None);
    }

    let found = system::music_folder().filter(|path| sources::validate(path).is_ok());
    // After a double click, this question is the only way to name a folder.
    let is_clicked = double_click::has_happened();
    let is_due = match folder::read_state(&super::defaults::path(options, args)?)? {
        None => is_clicked || found.is_some(),
        Some(state) => {
            is_clicked && state.music.is_empty() && state.subsonic.is_none() && !state.is_joined
        }
    };
    Ok(if is_due { ask(found.as_deref(), is_clicked) } else { None })
}

/// Asks until the user names a valid folder or declines. Unless `is_present` says that somebody is
/// there, the first question times out.
fn ask(found: Option<&Path>, mut is_present: bool) -> Option<PathBuf> {
    loop {
        match found.map(|path| text::clean(&path.to_string_lossy())) {
            Some(name) => eprint!("Play the music in {name}? [Y/n, or another folder] "),
            None => eprint!("Drag your music folder here, or leave this empty, and press Enter: "),
        }

        if !is_present && !system::wait_for_input(ANSWER_TIMEOUT_SECS) {
            eprintln!("\nNo answer; starting without a music folder.");
            return None;
        }
        is_present = true;

        let line = stdin().lines().next()?.ok()?;
        // Terminals quote the path of a folder that is dropped on them.
        let answer = line.trim().trim_matches(['"', '\'']);
        match answer.to_lowercase().as_str() {
            "" | "y" | "yes" => return found.map(Path::to_owned),
            "n" | "no" => return None,
            _ => match typed_folder(answer) {
                Ok(path) => return Some(path),
                Err(failure) => eprintln!("jam: {failure}"),
            },
        }
    }
}

/// Some terminals escape a dropped path with backslashes, which may also be part of a path.
fn typed_folder(answer: &str) -> Result<PathBuf, Failure> {
    let validate =
        |path: &str| sources::validate(Path::new(&jam_listener::options::at_home(path.to_owned())));
    validate(answer).or_else(|failure| match shlex::split(answer).as_deref() {
        Some([unescaped]) => validate(unescaped).map_err(|_| failure),
        _ => Err(failure),
    })
}

#[cfg(all(test, unix))]
mod tests {
    #[test]
    fn a_folder_is_found_with_or_without_escapes() {
        let home = tempfile::tempdir().expect("a folder");
        std::fs::create_dir_all(home.path().join("Ann's Songs/Live")).expect("created");
        for typed in ["Ann's Songs", r"Ann\'s\ Songs"] {
            let found = super::typed_folder(&format!("{}/{typed}", home.path().display()));
            assert!(found.is_ok_and(|path| path.ends_with("Ann's Songs")), "{typed}");
        }
    }
}
