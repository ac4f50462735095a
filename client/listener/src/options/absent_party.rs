//! Error messages for a command whose party (the cluster of `jam host`) is not running.

use std::path::Path;

use jam_proto::error_code::ErrorCode;
use jam_world::World;

use super::{Options, home_folder, hosts};
use crate::error::Failure;
use crate::net::login::Saved;
use crate::print::text;

impl Options {
    /// The command that starts the party in this data folder.
    pub fn host_command(&self, data: &Path) -> String {
        let home = || home_folder("XDG_DATA_HOME", ".local/share", "--data").ok();
        let base = self.state_dir.clone().or_else(home);
        let default = base.and_then(|base| std::path::absolute(base.join(hosts::FOUNDED)).ok());
        if default.as_deref() == Some(data) {
            return "jam host".to_owned();
        }

        let path = text::path(data);
        format!("jam host --data {}", shlex::try_quote(&path).unwrap_or_default())
    }

    /// The error message for a command without servers, if that is because `jam host` has stopped.
    pub fn stopped_party(&self) -> Option<String> {
        if !self.given_servers().is_empty() {
            return None;
        }
        let command = self.host_command(hosts::stopped(&self.state_dir().ok()?)?.parent()?);
        Some(format!(
            "your party is not running; run `{command}`, or name another cluster with --servers"
        ))
    }

    /// Adds how to start the party, if the servers that do not answer are those of a stopped
    /// `jam host`.
    pub fn mention_stopped_host(&self, failure: Failure) -> Failure {
        let command = || {
            let login = hosts::stopped(&self.state_dir().ok()?)?;
            let host = Saved::read(World::real().disk.as_ref(), &login).ok()?;
            let tried = self.logged_in().reach().ok()?.servers;
            let was_tried = host.reach.servers.iter().any(|server| tried.contains(server));
            if !was_tried {
                return None;
            }
            login.parent().map(|data| self.host_command(data))
        };

        if matches!(failure, Failure::Unreachable { .. })
            && let Some(command) = command()
        {
            let message = format!("{failure}. Your party is not running here; run `{command}`");
            return Failure::refused(ErrorCode::Unreachable, message);
        }
        failure
    }

    /// Replaces the advice to log in for a guest, who has no password.
    pub fn advise_guest(&self, failure: Failure) -> Failure {
        let is_guest = || self.logged_in().login.is_some_and(|login| login.saved().reach.as_guest);
        if failure.code() != ErrorCode::LoggedOut || !is_guest() {
            return failure;
        }

        let advice = "ask the host for the new link, and run `jam join LINK`";
        Failure::refused(ErrorCode::LoggedOut, failure.with_advice(advice))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::Parser;
    use jam_proto::denial::Denial;
    use jam_proto::people::secrets::RefreshToken;
    use jam_proto::wire::v1 as wire;

    use super::*;
    use crate::net::login::Reach;
    use crate::options::Servers;
    use crate::options::tests::Cli;

    fn options(state_dir: &Path) -> Options {
        let state_dir = state_dir.to_str().expect("UTF-8");
        Cli::parse_from(["jam", "rooms", "--state-dir", state_dir]).options
    }

    fn write_login(path: &Path, as_guest: bool) {
        fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
        let reach = Reach { servers: vec!["home:1".to_owned()], as_guest, ..Reach::default() };
        let saved = Saved::new(reach, RefreshToken([0; 48]), wire::Login::default(), 0);
        saved.write(World::real().disk.as_ref(), path).expect("written");
    }

    #[test]
    fn a_stopped_host_is_named_with_its_command() {
        let state = tempfile::tempdir().expect("a folder");
        let options = options(state.path());
        let message = || options.servers().expect_err("none").to_string();
        assert!(message().starts_with("no servers are set"));

        for (folder, command) in [("host", "run `jam host`"), ("other", "run `jam host --data ")] {
            let login = state.path().join(folder).join("login.json");
            write_login(&login, false);
            let running = hosts::register(state.path(), &login).expect("registered");
            assert_eq!(options.stopped_party(), None);
            drop(running);
            assert!(
                message().starts_with("your party is not running") && message().contains(command)
            );
        }

        for (server, is_named) in [("home:1", true), ("elsewhere:1", false)] {
            let servers = vec![server.parse::<Servers>().expect("an address")];
            let failure = Failure::Unreachable { tried: String::new() };
            let failure = Options { servers, ..options.clone() }.mention_stopped_host(failure);
            assert_eq!(failure.to_string().contains("`jam host"), is_named, "{failure}");
        }

        fs::remove_dir_all(state.path().join("other")).expect("removed");
        assert!(message().starts_with("no servers are set"));
    }

    #[test]
    fn only_a_guest_is_sent_for_a_new_link() {
        for as_guest in [true, false] {
            let state = tempfile::tempdir().expect("a folder");
            write_login(&state.path().join("logins/home.json"), as_guest);
            let failure = Failure::refused(ErrorCode::LoggedOut, Denial::OtherCluster.to_string());
            let message = options(state.path()).advise_guest(failure).to_string();
            assert_eq!(message.contains("the new link"), as_guest, "{message}");
            assert_eq!(message.contains("`jam login`"), !as_guest, "{message}");
        }
    }
}
