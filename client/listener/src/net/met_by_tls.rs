//! Remembers the nodes that a user has reached over TLS, so that forgetting `https://` one day does
//! not send a token in plaintext.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use jam_link::Address;

use crate::error::Failure;
use crate::state_file;

const FILE: &str = "met-by-tls";

/// The addresses that were given for clusters that were reached over TLS.
pub struct MetByTls {
    path: PathBuf,
    addresses: Vec<String>,
}

impl MetByTls {
    /// Reads the list from a user's state folder. A missing file counts as empty.
    pub fn load(state_dir: &Path) -> io::Result<Self> {
        let path = state_dir.join(FILE);
        let bytes = state_file::read(&path)?.unwrap_or_default();
        let addresses = String::from_utf8_lossy(&bytes).lines().map(str::to_owned).collect();
        Ok(Self { path, addresses })
    }

    /// Records that a cluster was reached over TLS at these addresses. Loopback addresses are left
    /// out, since nobody can intercept their traffic.
    ///
    /// # Errors
    /// If the file can't be written.
    pub fn note(&mut self, servers: &[Address]) -> io::Result<()> {
        let before = self.addresses.len();
        let elsewhere = servers.iter().filter(|address| !is_loopback(address.host()));
        for address in elsewhere.map(Address::to_string) {
            if !self.addresses.contains(&address) {
                self.addresses.push(address);
            }
        }
        if self.addresses.len() == before {
            return Ok(());
        }

        if let Some(folder) = self.path.parent() {
            fs::create_dir_all(folder)?;
        }
        // The file is replaced atomically, since other commands may be reading it.
        let part = self.path.with_extension(format!("{}.part", std::process::id()));
        fs::write(&part, self.addresses.join("\n") + "\n")
            .and_then(|()| fs::rename(&part, &self.path))
    }

    /// Fails if one of these addresses was reached over TLS before, or if that can't be ruled out.
    pub fn allow_plaintext(state_dir: &Path, servers: &[Address]) -> Result<(), Failure> {
        if servers.iter().all(|address| is_loopback(address.host())) {
            return Ok(());
        }

        let met = Self::load(state_dir).map_err(|error| {
            let message = format!(
                "can't tell whether these servers were used with TLS before; write https:// before each of --servers, or repair or remove {}",
                state_dir.join(FILE).display()
            );
            Failure::local(message, error)
        })?;

        let mut addresses = servers.iter().map(Address::to_string);
        match addresses.find(|address| met.addresses.contains(address)) {
            None => Ok(()),
            Some(address) => Err(Failure::Usage(format!(
                "{address} was used with TLS before, and without it others could eavesdrop: write https:// before each of --servers; if \
                 its operator has turned TLS off, remove {}",
                met.path.display()
            ))),
        }
    }
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}
