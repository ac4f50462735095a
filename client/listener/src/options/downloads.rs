//! Which downloads belong to a command's user, and what contact with their cluster does to them.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::node_id;
use jam_proto::people::secrets::RefreshToken;
use tokio::time::timeout;

use super::Options;
use crate::error::Failure;
use crate::error::call_error::Reason;
use crate::net::connection::ClusterConnection;
use crate::offline::ledger::{Contact, Ledger};
use crate::offline::sharing::share;
use crate::offline::store::Store;

const FOLDER: &str = "downloads";
/// The longest time that a check-in may delay a command. The rest waits for the next contact.
const CHECK_IN_TIMEOUT: Duration = Duration::from_secs(3);

impl Options {
    /// The folder for downloads from a cluster.
    pub fn downloads_from(&self, cluster: &ClusterConnection) -> Result<PathBuf, Failure> {
        if let Some(folder) = self.downloads_of_login() {
            return Ok(folder);
        }
        let hash = blake3::hash(&[cluster.id(), self.user()?.as_bytes()].concat());
        Ok(self.state_dir()?.join(FOLDER).join(hex::encode(&hash.as_bytes()[..16])))
    }

    /// Finds the downloads without asking a node. Without a login, they are those that match the
    /// flags and were renewed last.
    pub fn downloads(&self) -> Result<Option<Store>, Failure> {
        if let Some(folder) = self.downloads_of_login() {
            return Store::exists(&folder).then(|| Store::open(&folder)).transpose();
        }

        // Without servers, the downloads of every cluster match.
        let given: Vec<String> =
            self.servers().unwrap_or_default().iter().map(ToString::to_string).collect();
        let mut matching = Vec::new();
        let entries = fs::read_dir(self.state_dir()?.join(FOLDER)).into_iter().flatten().flatten();
        for folder in entries.map(|entry| entry.path()).filter(|folder| Store::exists(folder)) {
            let store = Store::open(&folder)?;
            let ledger = Ledger::read(&store)?;
            if self.user.as_ref().is_none_or(|user| *user == ledger.user)
                && (given.is_empty() || given.iter().any(|server| ledger.servers.contains(server)))
            {
                matching.push((ledger.renewed_unix, store));
            }
        }
        let newest = matching.into_iter().max_by_key(|(renewed_unix, _)| *renewed_unix);
        Ok(newest.map(|(_, store)| store))
    }

    pub fn contact(&self, cluster: &ClusterConnection) -> Result<Contact, Failure> {
        let servers = cluster.addresses().iter().map(ToString::to_string).collect();
        let has_login = self.login.is_some();
        Ok(Contact {
            node: cluster.client(),
            cluster: hex::encode(cluster.id()),
            user: self.user()?,
            servers,
            has_login,
        })
    }

    /// Renews the lease and reports plays, if there are downloads from this cluster. It never fails
    /// the command.
    pub(super) async fn check_in(&self, cluster: &ClusterConnection) {
        let Ok(folder) = self.downloads_from(cluster) else { return };
        if node_id::from_wire(cluster.status().leader).is_none() || !Store::exists(&folder) {
            return;
        }
        let (Ok(store), Ok(contact)) = (Store::open(&folder), self.contact(cluster)) else {
            return;
        };

        // After a timeout, the next command that reaches the cluster tries again.
        if let Ok(Err(failure)) = timeout(CHECK_IN_TIMEOUT, contact.check_in(&store)).await {
            tracing::warn!(%failure, "could not renew the lease or report offline plays");
            self.notice_logout(&failure);
        }
    }

    /// Removes the login's downloads if a failure says that the login has ended. Another cluster at
    /// its address can't say that, and may be a restore that lacks these songs.
    pub(super) fn notice_logout(&self, failure: &Failure) {
        if failure.code() == ErrorCode::LoggedOut
            && failure.reason() != Some(Reason::OtherCluster)
            && let Err(failure) = self.remove_downloads()
        {
            self.output().remark(&format!("! {failure}"));
        }
    }

    /// Removes the login's downloads, if it has any.
    pub fn remove_downloads(&self) -> Result<(), Failure> {
        if let Some(folder) = self.downloads_of_login().filter(|folder| folder.exists()) {
            Store::remove(&folder)?;
            self.output().remark("removed this login's downloads from this device");
        }
        Ok(())
    }

    /// Gives a new login the downloads of the same person's login that it replaces. Otherwise it
    /// shares those of their login at another address. The cluster may have left that address, but
    /// the new one may as well be a trial of a restore, so they also stay where they are.
    pub fn pass_downloads_to(&self, person: &[u8], token: &RefreshToken) {
        if let Some(saved) = self.login.as_ref().map(|login| login.saved())
            && saved.person == person
        {
            self.move_downloads(&RefreshToken(saved.refresh).device().0, token);
        }

        let Ok(all) = self.state_dir().map(|folder| folder.join(FOLDER)) else { return };
        let folder_of = |refresh| all.join(hex::encode(RefreshToken(refresh).device().0));
        let logins = self.logins_of(person);
        // The author of a guest's link chose the server, which can name any person.
        let is_guest = logins.iter().any(|saved| saved.reach.as_guest);
        if is_guest || Store::exists(&folder_of(token.0)) {
            return;
        }
        let Some(other) = logins.iter().find(|saved| Store::exists(&folder_of(saved.refresh)))
        else {
            return;
        };

        let scheme = if other.reach.tls { "https://" } else { "" };
        let server = other.reach.servers.first().map_or("", String::as_str);
        self.output().remark(&match share(&folder_of(other.refresh), &folder_of(token.0)) {
            Ok(()) => format!(
                "your downloads from {server} are here too; if the cluster has left that address, run `jam logout --servers {scheme}{server}`"
            ),
            Err(failure) => format!("! your downloads stay with the login at {server}: {failure}"),
        });
    }

    /// Gives the downloads of an earlier login's device to a new login.
    pub fn move_downloads(&self, device: &[u8], token: &RefreshToken) {
        if let Ok(old) =
            self.state_dir().map(|folder| folder.join(FOLDER).join(hex::encode(device)))
            && Store::exists(&old)
            && let Err(error) = fs::rename(&old, old.with_file_name(hex::encode(token.device().0)))
        {
            tracing::warn!(%error, "could not keep the downloads for the new login");
        }
    }

    fn downloads_of_login(&self) -> Option<PathBuf> {
        let device = RefreshToken(self.login.as_ref()?.saved().refresh).device();
        Some(self.state_dir().ok()?.join(FOLDER).join(hex::encode(device.0)))
    }
}
