//! What the nodes of a run and their clients need to speak TLS with each other.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::Context;
use jam_link::tls::{Connector, Trust};
use jam_world::World;

use crate::harness::certificates::{CLUSTER, Certificates, Flaw};

/// The certificates of a run, in its folder.
pub struct Tls {
    folder: PathBuf,
    certificates: Certificates,
}

impl Tls {
    /// Makes them for as many nodes.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn create(dir: &Path, nodes: u64) -> anyhow::Result<Self> {
        let folder = dir.join("certificates");
        fs::create_dir_all(&folder).with_context(|| format!("can't make {}", folder.display()))?;
        let tls = Self { folder, certificates: Certificates::new(SystemTime::now())? };
        tls.write("ca.pem", &tls.certificates.ca)?;
        (1..=nodes).try_for_each(|place| tls.certify(place, None))?;
        Ok(tls)
    }

    /// Gives a node a certificate, in place of the one that it has.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn certify(&self, place: u64, flaw: Option<Flaw>) -> anyhow::Result<()> {
        let pair = self.certificates.issue(place, flaw, SystemTime::now())?;
        self.write(&format!("{place}-key.pem"), &pair.key)?;
        self.write(&format!("{place}.pem"), &pair.certificate)
    }

    /// The flags of the node at a place, for both of its doors.
    pub fn node_flags(&self, place: u64) -> Vec<String> {
        let certificate = self.path(&format!("{place}.pem"));
        let key = self.path(&format!("{place}-key.pem"));
        [
            ("--cert", certificate.clone()),
            ("--key", key.clone()),
            ("--peer-cert", certificate),
            ("--peer-key", key),
            ("--peer-ca", self.path("ca.pem")),
            ("--cluster-name", CLUSTER.to_owned()),
        ]
        .into_iter()
        .flat_map(|(flag, value)| [flag.to_owned(), value])
        .collect()
    }

    /// The file with the CA.
    pub fn ca(&self) -> String {
        self.path("ca.pem")
    }

    /// Encrypts the connections of those within this process.
    ///
    /// # Errors
    /// The library refuses.
    pub fn connector(&self) -> anyhow::Result<Arc<Connector>> {
        let authorities = jam_certs::certificates(self.certificates.ca.as_bytes())?;
        let trusting = Trust::Authorities(authorities).config(World::real().clock)?;
        Ok(Connector::new(trusting, false))
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let path = self.folder.join(name);
        fs::write(&path, text).with_context(|| format!("can't write {}", path.display()))
    }
}
