//! The login at the host's Subsonic server. Its password is kept in a file that only this user and
//! their node read.

use std::io::{self, BufRead, IsTerminal, Read, stdin};

use jam_listener::error::Failure;

use super::args::HostArgs;
use super::folder::{Folder, SUBSONIC_PASSWORD, Server};

/// Holds a new password until the node has read it and accepted the command line.
pub(super) const PENDING_PASSWORD: &str = "subsonic-password.new";
const LINE_BYTES_MAX: usize = 1024;

#[derive(Clone)]
pub(super) struct ServerLogin {
    pub server: Server,
    pub password: String,
}

/// Asks for the user and the password, unless the flags give them.
pub(super) fn ask(args: &HostArgs) -> Result<Option<ServerLogin>, Failure> {
    let Some(url) = &args.subsonic else { return Ok(None) };
    let user = match (has_user(url)?, &args.subsonic_user) {
        (false, None) if stdin().is_terminal() => {
            eprint!("User at the Subsonic server: ");
            Some(first_line("user", read_line())?)
        }
        (false, None) => return Err(usage("the user is missing; pass --subsonic-user NAME")),
        (_, user) => user.clone(),
    };

    let password = match &args.subsonic_password_file {
        Some(path) => jam_files::settings::read(path)
            .map_err(|error| io::Error::other(format!("{}: {error}", path.display()))),
        None if stdin().is_terminal() => {
            rpassword::prompt_password("Password at the Subsonic server: ")
        }
        None => read_line(),
    };
    let password = first_line("password", password)?;

    Ok(Some(ServerLogin { server: Server { url: url.clone(), user }, password }))
}

/// Replaces the server of the last run. That one is forgotten first, so that it never gets another
/// server's password.
pub(super) fn save(folder: &Folder, login: Option<ServerLogin>) -> Result<(), Failure> {
    folder.update(|state| state.subsonic = None)?;
    let Some(ServerLogin { server, password }) = login else {
        return folder.remove(SUBSONIC_PASSWORD);
    };
    folder.write(SUBSONIC_PASSWORD, &password)?;
    folder.update(|state| state.subsonic = Some(server))
}

pub(super) fn discard_pending(folder: &Folder) -> Result<(), Failure> {
    folder.remove(PENDING_PASSWORD)
}

/// Whether the URL names a user. The node validates the URL. The checks here keep a password in it
/// from being saved, and catch the usual mistake before the prompt.
fn has_user(url: &str) -> Result<bool, Failure> {
    let parts = url.split_once("http://").or_else(|| url.split_once("https://"));
    let (_, rest) =
        parts.ok_or_else(|| usage("write a URL such as https://USER@music.example.net"))?;
    let address = rest.split('#').next().unwrap_or_default();
    let user = address.split('/').next().and_then(|authority| authority.rsplit_once('@'));

    if address.contains('?') || user.is_some_and(|(user, _)| user.contains(':')) {
        return Err(usage(
            "the URL can't have a password or a query; type the password when asked, or pass --subsonic-password-file",
        ));
    }
    Ok(user.is_some())
}

fn read_line() -> io::Result<String> {
    let mut line = String::new();
    stdin().lock().take(2 * LINE_BYTES_MAX as u64).read_line(&mut line)?;
    Ok(line)
}

fn first_line(what: &str, text: io::Result<String>) -> Result<String, Failure> {
    let text =
        text.map_err(|error| Failure::local(format!("can't read the Subsonic {what}"), error))?;
    let line = text.trim_start_matches('\u{feff}').split(['\r', '\n']).next().unwrap_or_default();

    if line.is_empty() || line.len() > LINE_BYTES_MAX {
        return Err(usage(&format!(
            "the {what} is missing or longer than {LINE_BYTES_MAX} bytes; type it, or pass --subsonic-user and --subsonic-password-file"
        )));
    }
    Ok(line.to_owned())
}

fn usage(why: &str) -> Failure {
    Failure::Usage(format!("--subsonic: {why}"))
}
