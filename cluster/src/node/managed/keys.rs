//! A managed node's own authority and certificate, and what it knows of the other machines' keys.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use jam_api::config::certificates::{Certificates, parse_at_any_date};
use jam_api::config::managed::Managed;
use jam_api::config::node_file::{CA, CA_KEY, IDENTITY, NodeFile, ROSTER, load_text, save};
use jam_api::services::enrollment::issuer::{Issuer, LIFETIME};
use jam_certs::Contents;
use jam_engine::group::shard::Group;
use jam_engine::task::poll;
use jam_proto::shard::{Holder, Shard};
use jam_proto::wire::peer::v1::{EnrollReply, EnrollRequest};
use jam_trust::{Authority, Key, Roster, new_key, public_key};
use jam_world::World;

use super::enroll::{Inviter, request};

/// Renewing early leaves eleven months of margin.
const RENEW_AFTER: Duration = Duration::from_secs(30 * 24 * 3600);
const CHECK_ROSTER_EVERY: Duration = Duration::from_secs(1);

/// The files of one data folder.
#[derive(Clone)]
pub(super) struct Files {
    /// This world does not apply the TLS between nodes.
    pub world: World,
    pub data: PathBuf,
}

pub(in crate::node) struct Keys {
    files: Files,
    node: u64,
    pub issuer: Arc<Issuer>,
    /// The certificate in use. `None` if it is missing or damaged, or if this machine has an
    /// authority that did not issue it.
    certificate: Option<Contents>,
}

impl Files {
    pub async fn save(&self, name: &str, text: String) -> anyhow::Result<()> {
        let disk = self.world.disk.clone();
        let path = self.data.join(name);
        Ok(self.world.try_blocking(move || save(disk.as_ref(), &path, text.as_bytes())).await?)
    }

    async fn read(&self, name: &str) -> anyhow::Result<Option<String>> {
        let disk = self.world.disk.clone();
        let path = self.data.join(name);
        Ok(self.world.try_blocking(move || load_text(disk.as_ref(), &path)).await?)
    }

    /// The private key of this machine's authority. It is saved before anybody hears of it.
    async fn authority_key(&self) -> anyhow::Result<String> {
        if let Some(key) = self.read(CA_KEY).await? {
            return Ok(key);
        }

        let key = new_key()?;
        self.save(CA_KEY, key.clone()).await?;
        Ok(key)
    }

    /// Asks to be admitted, or for a new certificate.
    pub async fn enroll(
        &self,
        inviter: &Inviter,
        request: EnrollRequest,
    ) -> anyhow::Result<EnrollReply> {
        let authority_key = public_key(&self.authority_key().await?)?.0.into();
        inviter.ask(&self.world, EnrollRequest { authority_key, ..request }).await
    }

    /// Saves the certificates and the roster of a reply.
    pub async fn keep(&self, reply: &EnrollReply) -> anyhow::Result<()> {
        self.save(CA, reply.ca_pem.clone()).await?;
        for (name, text) in [(IDENTITY, &reply.identity_pem), (ROSTER, &reply.roster_json)] {
            if !text.is_empty() {
                self.save(name, text.clone()).await?;
            }
        }
        Ok(())
    }
}

impl Keys {
    pub(super) async fn open(files: Files, node: u64) -> anyhow::Result<Self> {
        let issuer = Arc::new(Issuer::open(&files.world, &files.data)?);
        let identity = files.read(IDENTITY).await?.unwrap_or_default();

        let is_own = issuer.authority().is_none_or(|own| identity.contains(own.chain_pem()));
        let certificate = if is_own { contents(&identity).ok() } else { None };
        Ok(Self { files, node, issuer, certificate })
    }

    /// Makes the peer port accept nodes that have no certificate yet.
    pub fn accept_enrollments(&self, certificates: &Certificates) -> anyhow::Result<()> {
        if let Some(acceptor) = certificates.for_nodes() {
            acceptor.set_alternative(self.issuer.server_config(self.node)?);
        }
        Ok(())
    }

    pub(super) fn has_certificate(&self) -> bool {
        self.certificate.is_some()
    }

    pub(super) fn has_authority(&self) -> bool {
        self.issuer.authority().is_some()
    }

    /// Whether the certificate is a month old, or does not fit today's date.
    pub(super) fn is_due(&self) -> bool {
        self.time_left().is_none_or(|left| left + RENEW_AFTER < LIFETIME)
    }

    fn time_left(&self) -> Option<Duration> {
        let clock = &self.files.world.clock;
        let valid = self.certificate.as_ref().filter(|own| own.is_valid_at(clock.wall()))?;
        Some(Duration::from_secs((valid.expires_unix - clock.unix_secs()).unsigned_abs()))
    }

    /// Saves a new certificate. Only a machine without an authority needs the founder for it.
    pub(super) async fn renew(
        &mut self,
        file: &NodeFile,
        settings: &Managed,
    ) -> anyhow::Result<()> {
        if let Some(authority) = self.issuer.authority() {
            return self.issue(&authority).await;
        }

        let reply = self.files.enroll(&Inviter::founder(file)?, request(file, settings)).await?;
        if reply.identity_pem.is_empty() {
            let authority = self.adopt(reply.ca_pem).await?;
            self.issuer.set_authority(authority);
            return Ok(());
        }

        // A founder without a quorum issues short certificates, which must not replace a longer
        // one.
        let offered = contents(&reply.identity_pem)?;
        let own_end = self.time_left().and(self.certificate.as_ref()).map(|own| own.expires_unix);
        if own_end.is_some_and(|end| end > offered.expires_unix) {
            bail!("the founder can't confirm that this node is a member");
        }

        self.files.save(IDENTITY, reply.identity_pem).await?;
        self.certificate = Some(offered);
        Ok(())
    }

    /// Gives this machine an authority. The key of its present certificate vouches for it, so the
    /// founder is not needed, and a machine that has missed the news still recognizes this one.
    pub(super) async fn make_authority(
        &mut self,
        certificates: &Arc<Certificates>,
    ) -> anyhow::Result<()> {
        let identity = self.files.read(IDENTITY).await?.unwrap_or_default();
        let present = Authority::load(&identity, &identity)?.context("it has no certificate")?;
        let key = public_key(&self.files.authority_key().await?)?;
        let authority = self.adopt(present.endorse(self.node, &key)?).await?;

        // Once its key is in the log, the others refuse the earlier certificate.
        certificates.reload(&self.files.world).await;
        self.issuer.set_authority(authority);
        tracing::info!("this machine now issues its own certificates");
        Ok(())
    }

    /// Saves the chain of this machine's authority, and a certificate from it.
    async fn adopt(&mut self, chain_pem: String) -> anyhow::Result<Authority> {
        let authority = Authority::load(&chain_pem, &self.files.authority_key().await?)?;
        let authority = authority.context("the certificate is for another key")?;

        self.files.save(CA, chain_pem).await?;
        self.issue(&authority).await?;
        Ok(authority)
    }

    async fn issue(&mut self, authority: &Authority) -> anyhow::Result<()> {
        let identity = self.issuer.issue_own(authority, self.node)?;
        let certificate = contents(&identity)?;
        self.files.save(IDENTITY, identity).await?;
        self.certificate = Some(certificate);
        Ok(())
    }

    /// Keeps the roster current, in memory and on disk, for as long as the node runs.
    pub fn follow_roster(&self, group: Group) -> impl Future<Output = ()> + use<> {
        let files = self.files.clone();
        let trust = self.issuer.trust.clone();
        async move {
            let mut saved = trust.roster();
            loop {
                trust.learn(&roster_of(&group));
                let roster = trust.roster();
                if roster != saved {
                    match save_roster(&files, &roster).await {
                        Ok(()) => saved = roster,
                        Err(error) => tracing::debug!(%error, "can't save the list of machines"),
                    }
                }
                poll::pause(CHECK_ROSTER_EVERY).await;
            }
        }
    }
}

async fn save_roster(files: &Files, roster: &Roster) -> anyhow::Result<()> {
    files.save(ROSTER, serde_json::to_string_pretty(roster)?).await
}

fn roster_of(group: &Group) -> Roster {
    let mut roster = group.read(|shard: &Shard| {
        let removed = shard.replacements().filter(|(_, holder)| *holder == Holder::Vacant);
        Roster {
            keys: shard.machine_keys().map(|(node, key)| (node, Key(key.to_vec()))).collect(),
            removed: removed.map(|(node, _)| node).collect(),
            ..Roster::default()
        }
    });

    // These are read last, so that they include all who joined before any of the removals.
    roster.members = group.status().members.iter().map(|member| member.node_id).collect();
    roster
}

fn contents(identity: &str) -> anyhow::Result<Contents> {
    Ok(parse_at_any_date(identity.as_bytes(), identity.as_bytes())?.contents)
}
