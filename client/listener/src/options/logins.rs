//! Which of this machine's logins a command uses.
//!
//! A login belongs to the addresses at which it was made. It is not chosen by a cluster's id: any
//! server can name that.

use std::cmp::Reverse;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::node_id;
use jam_proto::people::secrets::ADMIN_TOKEN_PREFIX;
use jam_proto::wire::v1::ClusterStatusReply;
use jam_world::World;

use super::{Options, Servers, hosts};
use crate::error::Failure;
use crate::net::connection::addresses::{add_missing, parse_all};
use crate::net::invite_link::InviteLink;
use crate::net::login::{Login, Reach, Saved};
use crate::{state_file, surroundings};

/// A command may look up its login several times, and warns once.
static IS_UNREADABLE_REPORTED: AtomicBool = AtomicBool::new(false);

/// A login on this machine.
struct LoginFile {
    path: PathBuf,
    saved: Saved,
}

impl Options {
    /// These options with the login for their servers, if there is one. Without servers, those of
    /// the last login are used. A login overrides `--user` and the client token, and a node's admin
    /// token overrides a login.
    #[must_use]
    pub fn logged_in(&self) -> Self {
        let mut options = Self { login: None, ..self.clone() };
        if self.has_admin_token() {
            if let Some(saved) = self.host_of_token_file() {
                options.reach_as(&Saved { nodes: Vec::new(), ..saved });
            }
            return options;
        }

        let logins = self.logins();
        let found = match self.reach() {
            Ok(reach) => choose(&logins, &reach),
            Err(_) if self.given_servers().is_empty() => self.last_login(&logins),
            Err(_) => None,
        };
        if let Some(LoginFile { path, saved }) = found {
            options.reach_as(saved);
            options.login = Some(Login::new(&surroundings::world(), path.clone(), saved.clone()));
        }
        options
    }

    /// The newest login. If that is a guest's, a running `jam host` that has joined the same party
    /// overrides it.
    fn last_login<'a>(&self, logins: &'a [LoginFile]) -> Option<&'a LoginFile> {
        let last = logins.first()?;
        let hosts = self.host_logins();
        if !last.saved.reach.as_guest {
            return Some(last);
        }

        let is_host_of_same_party = |login: &&LoginFile| {
            hosts.contains(&login.path)
                && login.saved.nodes.iter().any(|node| last.saved.nodes.contains(node))
        };
        logins.iter().find(is_host_of_same_party).or(Some(last))
    }

    /// As [`Self::logged_in`], for a command that sends a password. A guest's login does not supply
    /// the servers for that, so it fails if the flags name none.
    pub fn for_password(&self) -> Result<Self, Failure> {
        let options = self.logged_in();
        if options.login.as_ref().is_none_or(|login| login.saved().reach.as_guest) {
            self.servers()?;
        }
        Ok(options)
    }

    /// The options for the cluster that a link leads to, without a login yet. Its secret goes to no
    /// other one.
    #[must_use]
    pub fn following(&self, link: &InviteLink) -> Self {
        let mut options = self.clone();
        if let Some(Servers(linked)) = link.server.as_ref().and_then(|server| server.parse().ok()) {
            let given = self.servers().unwrap_or_default();
            if !linked.iter().all(|server| given.contains(&server.address)) {
                // The token is for the servers that it was given with.
                options.servers = vec![Servers(linked)];
                options.token = None;
                options.token_file = None;
            }
        }
        options
    }

    /// Whether the login is that of a running `jam host`.
    pub fn has_host_login(&self) -> bool {
        let hosts = self.host_logins();
        self.login.as_ref().is_some_and(|login| hosts.iter().any(|path| path == login.path()))
    }

    /// Points to a running `jam host` if a saved login led to another cluster, which does not
    /// answer.
    pub fn mention_host(&self, failure: Failure) -> Failure {
        if failure.code() != ErrorCode::Unreachable
            || !self.given_servers().is_empty()
            || self.has_admin_token()
            || self.logged_in().has_host_login()
        {
            return failure;
        }

        let hosts = self.host_logins();
        let Some(host) = self.logins().into_iter().find(|login| hosts.contains(&login.path)) else {
            return failure;
        };
        let servers = host.saved.reach.servers.join(",");
        let message = format!(
            "{failure}. For the party on this machine, add `--servers {servers}`, or end the other login with `jam logout`"
        );
        Failure::refused(ErrorCode::Unreachable, message)
    }

    /// These options with the admin token of a `jam host` that has no quorum, if they lead to that
    /// host or to no cluster.
    pub fn or_waiting_host(&self) -> Self {
        let hosts = self.host_logins();
        let is_meant = |path: &&PathBuf| match &self.login {
            Some(login) => login.path() == *path,
            None => self.given_servers().is_empty(),
        };

        let waiting = hosts.iter().filter(is_meant).find_map(|login| {
            let server = std::fs::read_to_string(login.with_file_name(hosts::WAITING)).ok()?;
            let server = server.trim().to_owned();
            if self.reach().is_ok_and(|reach| !reach.servers.contains(&server)) {
                return None;
            }

            let servers = vec![server.parse().ok()?];
            let token_file = Some(login.parent()?.join(hosts::ADMIN_TOKEN));
            Some(Self { servers, token_file, token: None, login: None, ..self.clone() })
        });
        waiting.unwrap_or_else(|| self.clone())
    }

    /// A person's logins at any address, newest first, without those of `jam host`.
    pub(super) fn logins_of(&self, person: &[u8]) -> Vec<Saved> {
        let hosts = self.host_logins();
        let mut logins = self.logins();
        logins.retain(|login| login.saved.person == person && !hosts.contains(&login.path));
        logins.into_iter().map(|login| login.saved).collect()
    }

    /// The login files of the running `jam host` processes. Without a state folder, there are none.
    fn host_logins(&self) -> Vec<PathBuf> {
        self.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default()
    }

    /// The login of the running `jam host` whose admin token `--token-file` names.
    fn host_of_token_file(&self) -> Option<Saved> {
        if self.token.is_some() {
            return None;
        }

        let given = self.token_file.as_ref()?.canonicalize().ok()?;
        let login = self.host_logins().into_iter().find(|login| {
            login.with_file_name(hosts::ADMIN_TOKEN).canonicalize().is_ok_and(|path| path == given)
        })?;
        Saved::read(World::real().disk.as_ref(), &login).ok()
    }

    /// The folder of this user's logins.
    pub fn logins_dir(&self) -> Result<PathBuf, Failure> {
        Ok(self.state_dir()?.join("logins"))
    }

    /// The addresses and the TLS settings that the flags give for the cluster.
    pub fn reach(&self) -> Result<Reach, Failure> {
        Ok(Reach {
            servers: self.servers()?.iter().map(Address::to_string).collect(),
            tls: self.tls.is_wanted(&self.given_servers())?,
            ca: self.tls.ca.as_ref().and_then(|ca| std::path::absolute(ca).ok()),
            fingerprint: self.tls.fingerprint.map(|fingerprint| fingerprint.to_string()),
            ..Reach::default()
        })
    }

    pub(super) fn has_admin_token(&self) -> bool {
        self.token_text().ok().flatten().is_some_and(|token| token.starts_with(ADMIN_TOKEN_PREFIX))
    }

    /// The given servers, then the other members that the login knows.
    ///
    /// The login must have been made at one of these servers. Otherwise any cluster could attract
    /// commands by listing their address.
    pub(super) fn servers_and_members(&self) -> Result<Vec<Address>, Failure> {
        let mut servers = self.servers()?;
        if let Some(saved) = self.login.as_ref().map(|login| login.saved())
            && parse_all(&saved.reach.servers).iter().any(|server| servers.contains(server))
        {
            add_missing(&mut servers, &parse_all(&saved.nodes));
        }
        Ok(servers)
    }

    /// Saves the members with the login, unless the status may be stale, or may come from a server
    /// that the login does not know.
    pub(super) async fn save_members(&self, status: &ClusterStatusReply) {
        let (Some(login), Ok(given)) = (&self.login, self.reach()) else { return };
        let saved = login.saved();
        let is_trusted =
            |server| saved.reach.servers.contains(server) || saved.nodes.contains(server);
        if node_id::from_wire(status.leader).is_some() && given.servers.iter().all(is_trusted) {
            login.save_nodes(status.nodes.iter().map(|node| node.address.clone()).collect()).await;
        }
    }

    /// If the flags name no servers, takes those of a login, with its TLS settings.
    fn reach_as(&mut self, Saved { reach, nodes, .. }: &Saved) {
        if !self.given_servers().is_empty() {
            return;
        }

        let scheme = if reach.tls { "https://" } else { "" };
        let others = nodes.iter().filter(|node| !reach.servers.contains(node));
        let all = reach.servers.iter().chain(others);
        self.servers = all.filter_map(|node| format!("{scheme}{node}").parse().ok()).collect();

        if self.tls.ca.is_none() && self.tls.fingerprint.is_none() {
            self.tls.ca.clone_from(&reach.ca);
            self.tls.fingerprint = reach.fingerprint.as_ref().and_then(|text| text.parse().ok());
        }
    }

    /// All logins, newest first, followed by those of `jam host`. A file that can't be read is
    /// skipped with a warning.
    fn logins(&self) -> Vec<LoginFile> {
        let Ok(folder) = self.logins_dir() else { return Vec::new() };
        let disk = World::real().disk;
        let read = |path: PathBuf| {
            let saved = Saved::read(disk.as_ref(), &path);
            let saved = saved.inspect_err(|error| self.warn_of_unreadable(&path, error)).ok()?;
            Some(LoginFile { path, saved })
        };

        let listed =
            disk.list(&folder).inspect_err(|error| self.warn_of_unreadable(&folder, error));
        let names = listed.unwrap_or_default().into_iter().map(|(name, _)| name);
        let paths = names.filter(|name| name.ends_with(".json")).map(|name| folder.join(name));
        let mut logins: Vec<LoginFile> = paths.filter_map(read).collect();
        logins.sort_by_key(|login| Reverse(login.saved.reach.since_unix));
        logins.extend(self.host_logins().into_iter().filter_map(read));
        logins
    }

    fn warn_of_unreadable(&self, path: &Path, error: &io::Error) {
        if let Some(warning) = unreadable_warning(path, error)
            && !IS_UNREADABLE_REPORTED.swap(true, Ordering::Relaxed)
        {
            self.output().warn(&warning);
        }
    }
}

/// The warning names only the kind of the error, since the parser's message could quote a token.
fn unreadable_warning(path: &Path, error: &io::Error) -> Option<String> {
    if state_file::is_absent(path, error) {
        return None;
    }
    Some(format!("! ignoring any login in {}: {}", path.display(), error.kind()))
}

/// The login for the `wanted` servers. A match with the addresses that the user typed at login wins
/// over one with addresses that nodes reported. A token that came over TLS is never sent without
/// it.
fn choose<'a>(logins: &'a [LoginFile], wanted: &Reach) -> Option<&'a LoginFile> {
    let by = |addresses: fn(&Saved) -> &[String]| {
        let mut safe = logins.iter().filter(|login| wanted.tls || !login.saved.reach.tls);
        safe.find(|login| {
            addresses(&login.saved).iter().any(|known| wanted.servers.contains(known))
        })
    };
    by(|saved| &saved.reach.servers).or_else(|| by(|saved| &saved.nodes))
}

#[cfg(test)]
mod tests {
    use jam_proto::people::secrets::RefreshToken;
    use jam_proto::wire::v1 as wire;

    use super::*;

    #[test]
    fn a_token_goes_to_its_own_cluster_only() {
        let reach =
            |server: &str, tls| Reach { servers: vec![server.into()], tls, ..Reach::default() };
        let login = |server: &str, named: &str| {
            let reply = wire::Login { nodes: vec![named.into()], ..Default::default() };
            let saved = Saved::new(reach(server, true), RefreshToken([0; 48]), reply, 0);
            LoginFile { path: server.into(), saved }
        };
        let logins = [login("evil:1", "home:1"), login("home:1", "home:2")];

        let chosen = |server, tls| choose(&logins, &reach(server, tls))?.path.to_str();
        assert_eq!([chosen("home:1", true), chosen("home:2", true)], [Some("home:1"); 2]);
        assert_eq!([chosen("home:1", false), chosen("other:1", true)], [None; 2]);
    }

    #[test]
    fn a_damaged_login_is_warned_of_without_its_contents() {
        let path = Path::new("a.json");
        let damaged = io::Error::new(io::ErrorKind::InvalidData, "secret");
        let warning = unreadable_warning(path, &damaged).expect("a warning");
        assert!(warning.contains("a.json") && !warning.contains("secret"), "{warning}");
        assert_eq!(unreadable_warning(path, &io::ErrorKind::NotFound.into()), None);
    }
}
