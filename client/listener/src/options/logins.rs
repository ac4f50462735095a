//! Which of this machine's logins a command uses.
//!
//! A login belongs to the addresses at which it was made. It is not chosen by a cluster's id: any
//! server can name that.

use std::cmp::Reverse;
use std::path::PathBuf;

use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::ADMIN_TOKEN_PREFIX;
use jam_proto::wire::v1::ClusterStatusReply;
use jam_world::World;

use super::{Options, Servers, hosts};
use crate::error::Failure;
use crate::net::connection::nodes::{add_missing, parse_all};
use crate::net::invite_link::InviteLink;
use crate::net::login::{Login, Reach, Saved};
use crate::surroundings;

impl Options {
    /// The same with the login for its servers, if there is one. Without servers, those of the last
    /// login count. A login goes before `--user` and the client token, and a node's admin token
    /// goes before a login.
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
            Err(_) => self.last_login(&logins).filter(|_| self.given_servers().is_empty()),
        };
        if let Some((path, saved)) = found {
            options.reach_as(saved);
            options.login = Some(Login::new(&surroundings::world(), path.clone(), saved.clone()));
        }
        options
    }

    /// The newest login. That of a guest gives way to a running `jam host` that has joined the same
    /// party.
    fn last_login<'a>(&self, logins: &'a [(PathBuf, Saved)]) -> Option<&'a (PathBuf, Saved)> {
        let last = logins.first()?;
        let hosts = self.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default();
        let is_host_there = |(path, host): &&(PathBuf, Saved)| {
            hosts.contains(path) && host.nodes.iter().any(|node| last.1.nodes.contains(node))
        };
        logins.iter().find(|it| last.1.reach.as_guest && is_host_there(it)).or(Some(last))
    }

    /// The same for a command that sends a password.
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
                (options.servers, options.token, options.token_file) =
                    (vec![Servers(linked)], None, None);
            }
        }
        options
    }

    /// Whether the login is that of a running `jam host`.
    #[doc(hidden)]
    pub fn has_host_login(&self) -> bool {
        let hosts = self.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default();
        self.login.as_ref().is_some_and(|login| hosts.iter().any(|path| path == login.path()))
    }

    /// Points to a running `jam host` if a saved login led to another cluster, which does not
    /// answer.
    #[doc(hidden)]
    pub fn mention_host(&self, failure: Failure) -> Failure {
        if failure.code() != ErrorCode::Unreachable
            || !self.given_servers().is_empty()
            || self.has_admin_token()
            || self.logged_in().has_host_login()
        {
            return failure;
        }
        let hosts = self.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default();
        let Some((_, host)) = self.logins().into_iter().find(|(path, _)| hosts.contains(path))
        else {
            return failure;
        };
        let servers = host.reach.servers.join(",");
        let message = format!(
            "{failure}. For the party on this machine, add `--servers {servers}`, or end the other login with `jam logout`"
        );
        Failure::refused(ErrorCode::Unreachable, message)
    }

    /// The same with the admin token of a `jam host` that has no quorum, if these options lead to
    /// that host or nowhere.
    #[doc(hidden)]
    pub fn or_waiting_host(&self) -> Self {
        let hosts = self.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default();
        let is_meant = |path: &&PathBuf| match &self.login {
            Some(login) => login.path() == *path,
            None => self.given_servers().is_empty(),
        };
        let waiting = hosts.iter().filter(is_meant).find_map(|login| {
            let server = std::fs::read_to_string(login.with_file_name(hosts::WAITING)).ok()?;
            let is_elsewhere =
                self.reach().is_ok_and(|it| !it.servers.contains(&server.trim().to_owned()));
            let servers = vec![server.trim().parse().ok().filter(|_| !is_elsewhere)?];
            let token_file = Some(login.parent()?.join(hosts::ADMIN_TOKEN));
            Some(Self { servers, token_file, token: None, login: None, ..self.clone() })
        });
        waiting.unwrap_or_else(|| self.clone())
    }

    /// The login of the running `jam host` whose admin token `--token-file` names.
    fn host_of_token_file(&self) -> Option<Saved> {
        let given =
            self.token_file.as_ref().filter(|_| self.token.is_none())?.canonicalize().ok()?;
        let login = hosts::logins(&self.state_dir().ok()?).into_iter().find(|login| {
            login.with_file_name(hosts::ADMIN_TOKEN).canonicalize().is_ok_and(|it| it == given)
        })?;
        Saved::read(World::real().disk.as_ref(), &login).ok()
    }

    /// The folder of this user's logins.
    pub fn logins_dir(&self) -> Result<PathBuf, Failure> {
        Ok(self.state_dir()?.join("logins"))
    }

    /// How the flags say that the cluster is reached.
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
        if status.leader != 0 && given.servers.iter().all(is_trusted) {
            login.save_nodes(status.nodes.iter().map(|node| node.address.clone()).collect()).await;
        }
    }

    /// Where the flags name no servers, takes those of a login, and what they are known by.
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

    /// The one that began last comes first, and those of `jam host` come last. A file that can't be
    /// read is no login.
    fn logins(&self) -> Vec<(PathBuf, Saved)> {
        let (Ok(folder), disk) = (self.logins_dir(), World::real().disk) else { return Vec::new() };
        let names = disk.list(&folder).unwrap_or_default().into_iter().map(|(name, _)| name);
        let paths = names.filter(|name| name.ends_with(".json")).map(|name| folder.join(name));
        let read =
            |path: PathBuf| Saved::read(disk.as_ref(), &path).ok().map(|saved| (path, saved));
        let mut logins: Vec<_> = paths.filter_map(read).collect();
        logins.sort_by_key(|(_, saved)| Reverse(saved.reach.since_unix));
        logins.extend(self.state_dir().iter().flat_map(|dir| hosts::logins(dir)).filter_map(read));
        logins
    }
}

/// Addresses that somebody typed go before those that nodes named. A token that came by TLS never
/// travels without it.
fn choose<'a>(logins: &'a [(PathBuf, Saved)], wanted: &Reach) -> Option<&'a (PathBuf, Saved)> {
    let by = |addresses: fn(&Saved) -> &[String]| {
        let mut safe = logins.iter().filter(|(_, saved)| wanted.tls || !saved.reach.tls);
        safe.find(|(_, saved)| addresses(saved).iter().any(|known| wanted.servers.contains(known)))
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
            (server.into(), Saved::new(reach(server, true), RefreshToken([0; 48]), reply, 0))
        };
        let logins = [login("evil:1", "home:1"), login("home:1", "home:2")];
        let chosen = |server, tls| choose(&logins, &reach(server, tls))?.0.to_str();
        assert_eq!([chosen("home:1", true), chosen("home:2", true)], [Some("home:1"); 2]);
        assert_eq!([chosen("home:1", false), chosen("other:1", true)], [None; 2]);
    }
}
