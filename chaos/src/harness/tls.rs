//! The certificate files and settings with which a run's nodes and clients use TLS.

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
    /// Creates a CA, and certificates for this many nodes.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn create(dir: &Path, nodes: u64) -> anyhow::Result<Self> {
        let folder = dir.join("certificates");
        fs::create_dir_all(&folder).with_context(|| format!("can't make {}", folder.display()))?;
        let tls = Self { folder, certificates: Certificates::new(SystemTime::now())? };

        tls.write("ca.pem", &tls.certificates.ca)?;
        for node_id in 1..=nodes {
            let flaw = None;
            tls.certify(node_id, flaw)?;
        }
        Ok(tls)
    }

    /// Writes a new certificate for a node, replacing its current one.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn certify(&self, node_id: u64, flaw: Option<Flaw>) -> anyhow::Result<()> {
        let pair = self.certificates.issue(node_id, flaw, SystemTime::now())?;
        self.write(&format!("{node_id}-key.pem"), &pair.key)?;
        self.write(&format!("{node_id}.pem"), &pair.certificate)
    }

    /// The flags that enable TLS on a node's client port and peer port.
    pub fn node_flags(&self, node_id: u64) -> Vec<String> {
        let certificate = self.path(&format!("{node_id}.pem"));
        let key = self.path(&format!("{node_id}-key.pem"));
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

    /// The path of the CA's certificate.
    pub fn ca(&self) -> String {
        self.path("ca.pem")
    }

    /// A connector that encrypts the connections of clients within this process.
    ///
    /// # Errors
    /// If the CA's certificate can't be used.
    pub fn connector(&self) -> anyhow::Result<Arc<Connector>> {
        let authorities = jam_certs::certificates(self.certificates.ca.as_bytes())?;
        let trusting = Trust::Authorities(authorities).config(World::real().clock)?;
        let allows_plaintext = false;
        Ok(Connector::new(trusting, allows_plaintext))
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let path = self.folder.join(name);
        fs::write(&path, text).with_context(|| format!("can't write {}", path.display()))
    }
}
