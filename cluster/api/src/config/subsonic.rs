//! The flags of the Subsonic servers that a node indexes.

use std::path::{Path, PathBuf};

use clap::Args;
use jam_subsonic::client::Account;

const HEADING: &str = "Library options";
const PASSWORD_BYTES_MAX: usize = 1024;

#[derive(Clone, Debug, Args)]
pub(super) struct SubsonicFlags {
    /// A Subsonic server, such as Navidrome, to index for the library; it is only read. NAME
    /// defaults to its host. Repeatable
    #[arg(long, value_name = "[NAME=]URL", hide_env_values = true, help_heading = HEADING)]
    subsonic: Vec<String>,
    /// The account at each --subsonic server, unless the URLs contain USER@HOST
    #[arg(long, value_name = "USER", help_heading = HEADING)]
    subsonic_user: Vec<String>,
    /// A file with that account's password, one for each --subsonic; the password stays on this
    /// node
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    subsonic_password_file: Vec<PathBuf>,
}

/// One validated `--subsonic` flag.
pub(super) struct Server<'a> {
    /// The name of the source, if one was given.
    pub name: Option<&'a str>,
    pub account: Account,
}

impl SubsonicFlags {
    /// Validates the flags and reads the passwords. It contacts no server.
    pub fn check(&self) -> Result<Vec<Server<'_>>, String> {
        let count = self.subsonic.len();
        if self.subsonic_password_file.len() != count {
            return Err("give one --subsonic-password-file for each --subsonic".to_owned());
        }
        if ![0, count].contains(&self.subsonic_user.len()) {
            return Err("give one --subsonic-user for each --subsonic".to_owned());
        }

        let mut servers = Vec::new();
        for (index, value) in self.subsonic.iter().enumerate() {
            let (name, url) = match value.split_once('=') {
                Some((name, url)) if !name.contains('/') => (Some(name), url),
                _ => (None, value.as_str()),
            };

            let user = self.subsonic_user.get(index).map(String::as_str);
            let password = read_password(&self.subsonic_password_file[index])?;
            let account =
                Account::new(url, user, password).map_err(|why| format!("--subsonic: {why}"))?;
            servers.push(Server { name, account });
        }
        Ok(servers)
    }
}

fn read_password(path: &Path) -> Result<String, String> {
    let flag = format!("--subsonic-password-file {}", path.display());
    let text =
        jam_files::settings::read(path).map_err(|error| format!("can't read {flag}: {error}"))?;

    let line = text.split(['\r', '\n']).next().unwrap_or_default();
    if line.is_empty() || line.len() > PASSWORD_BYTES_MAX {
        return Err(format!(
            "{flag} must have a password of at most {PASSWORD_BYTES_MAX} bytes on its first line"
        ));
    }
    Ok(line.to_owned())
}
