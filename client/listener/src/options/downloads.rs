//! Which downloads belong to a command's user, and what contact with their cluster does to them.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::RefreshToken;
use tokio::time::timeout;

use super::Options;
use crate::error::Failure;
use crate::net::connection::ClusterConnection;
use crate::offline::ledger::{Contact, Ledger};
use crate::offline::store::Store;

const FOLDER: &str = "downloads";
/// The longest time that a check-in may delay a command. The rest waits for the next contact.
const CHECK_IN_TIMEOUT: Duration = Duration::from_secs(3);

impl Options {
    /// The folder for downloads from a cluster.
    #[doc(hidden)]
    pub fn downloads_from(&self, cluster: &ClusterConnection) -> Result<PathBuf, Failure> {
        if let Some(folder) = self.downloads_of_login() {
            return Ok(folder);
        }
        let hash = blake3::hash(&[cluster.id(), self.user()?.as_bytes()].concat());
        Ok(self.state_dir()?.join(FOLDER).join(hex::encode(&hash.as_bytes()[..16])))
    }

    /// Finds the downloads without asking a node. Without a login, they are those that match the
    /// flags and were renewed last.
    #[doc(hidden)]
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

    #[doc(hidden)]
    pub fn contact(&self, cluster: &ClusterConnection) -> Result<Contact, Failure> {
        let servers = cluster.addresses().iter().map(ToString::to_string).collect();
        let has_login = self.login.is_some();
        Ok(Contact { node: cluster.door(), user: self.user()?, servers, has_login })
    }

    /// Renews the lease and reports plays, if there are downloads from this cluster. It never fails
    /// the command.
    pub(super) async fn check_in(&self, cluster: &ClusterConnection) {
        let Ok(folder) = self.downloads_from(cluster) else { return };
        if cluster.status().leader == 0 || !Store::exists(&folder) {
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

    /// Removes the login's downloads if a failure says that the login has ended.
    pub(super) fn notice_logout(&self, failure: &Failure) {
        if failure.code() == ErrorCode::LoggedOut
            && let Err(failure) = self.remove_downloads()
        {
            self.output().remark(&format!("! {failure}"));
        }
    }

    /// Removes the login's downloads, if it has any.
    #[doc(hidden)]
    pub fn remove_downloads(&self) -> Result<(), Failure> {
        if let Some(folder) = self.downloads_of_login().filter(|folder| folder.exists()) {
            Store::remove(&folder)?;
            self.output().remark("removed this login's downloads from this device");
        }
        Ok(())
    }

    /// Gives a new login the downloads of the same person's login that it replaces, or else of one
    /// at another address, which the cluster may have left.
    #[doc(hidden)]
    pub fn pass_downloads_to(&self, person: &[u8], token: &RefreshToken) {
        let Ok(folder) = self.state_dir().map(|folder| folder.join(FOLDER)) else { return };
        let replaced = self.login.as_ref().map(|login| login.saved());
        let replaced = replaced.filter(|saved| saved.person == person);
        let replaced = replaced.map(|saved| RefreshToken(saved.refresh));

        let tokens = replaced.into_iter().chain(self.tokens_of(person));
        let mut devices = tokens.map(|token| token.device().0);
        if let Some(device) = devices.find(|it| Store::exists(&folder.join(hex::encode(it)))) {
            self.move_downloads(&device, token);
        }
    }

    /// Gives the downloads of an earlier login's device to a new login.
    #[doc(hidden)]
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
