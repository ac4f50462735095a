//! The rule that decides whether a chain of certificates is a machine's.
//!
//! A machine whose key the roster has is recognized by that key alone. Any other one, such as one
//! that joined while this machine slept, needs a machine that has not been removed to vouch for it.
//! Dates play no part, so that no wrong clock and no long absence keeps machines apart.

use arc_swap::ArcSwap;
use jam_certs::{Contents, Fingerprint, NodeName};
use rustls::pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;

use crate::{FOUNDER, INVITER_NAME, Key, Roster, cluster_name};

/// More than a chain through every node id has.
const CHAIN_MAX: usize = 128;

/// What one machine trusts.
#[derive(Debug)]
pub struct Trust {
    founder: Key,
    roster: ArcSwap<Roster>,
}

/// Why a chain is not a machine's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Distrust {
    /// It can't be parsed, or names no node.
    #[error("the certificate is not one of a node")]
    Malformed,
    /// The chain leads to no key that this machine knows.
    #[error("the certificate is from another cluster")]
    Foreign,
    /// Another machine has signed for one that has its own authority.
    #[error("the certificate of node {0} is not from that machine's own authority")]
    Forged(u64),
    /// Only this machine, which was removed, vouches for it.
    #[error("the certificate is from node {0}, which was removed")]
    SignerRemoved(u64),
}

/// One certificate of a chain.
struct Link<'a> {
    /// The machine whose key it holds.
    node: u64,
    certificate: X509Certificate<'a>,
}

impl Trust {
    /// `founder` is the certificate of the founder's authority.
    pub fn new(founder: &CertificateDer<'_>, roster: Roster) -> Result<Self, Distrust> {
        let founder = Key(Link::parse(founder)?.key().to_vec());
        Ok(Self { founder, roster: ArcSwap::from_pointee(roster) })
    }

    /// All that this machine has learned so far.
    pub fn roster(&self) -> Roster {
        Roster::clone(&self.roster.load())
    }

    /// Adds facts from the log. They apply from the next connection on.
    pub fn learn(&self, facts: &Roster) {
        self.roster.rcu(|known| Roster::clone(known).merged(facts.clone()));
    }

    /// Returns the node id of the machine that has the key of `own`. `others` lead from there to
    /// the founder's authority.
    ///
    /// A removed machine is still recognized as itself, so that it can be told of its removal.
    pub fn verify(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
    ) -> Result<u64, Distrust> {
        let node = named_node(own).ok_or(Distrust::Malformed)?;
        let roster = self.roster.load();

        let mut link = Link::parse(own)?;
        let mut signers = others.iter().take(CHAIN_MAX);
        while self.key_of(&roster, link.node) != Some(link.key()) {
            let signer = Link::parse(signers.next().ok_or(Distrust::Foreign)?)?;
            let signed = link.certificate.verify_signature(Some(signer.certificate.public_key()));
            signed.map_err(|_| Distrust::Foreign)?;

            if signer.node != link.node {
                self.check_vouching(&roster, signer.node, link.node)?;
            }
            link = signer;
        }
        Ok(node)
    }

    fn key_of<'a>(&'a self, roster: &'a Roster, node: u64) -> Option<&'a [u8]> {
        let key = if node == FOUNDER { Some(&self.founder) } else { roster.keys.get(&node) };
        key.map(|key| key.0.as_slice())
    }

    /// Checks that `signer` may vouch for another machine.
    fn check_vouching(&self, roster: &Roster, signer: u64, node: u64) -> Result<(), Distrust> {
        if self.key_of(roster, node).is_some() {
            return Err(Distrust::Forged(node));
        }

        // A machine of an earlier release has only the founder's word until it is upgraded.
        let is_known = roster.members.contains(&node) || roster.removed.contains(&node);
        if roster.removed.contains(&signer) && !(signer == FOUNDER && is_known) {
            return Err(Distrust::SignerRemoved(signer));
        }
        Ok(())
    }
}

/// Checks that `own` is a certificate which the pinned authority has issued to its own machine.
pub(crate) fn verify_inviter(
    authority: Fingerprint,
    own: &CertificateDer<'_>,
    others: &[CertificateDer<'_>],
) -> Result<(), Distrust> {
    let pinned = others.iter().find(|other| Fingerprint::of(other) == authority);
    let signer = Link::parse(pinned.ok_or(Distrust::Foreign)?)?;
    let link = Link::parse(own)?;
    let signed = link.certificate.verify_signature(Some(signer.certificate.public_key()));
    signed.map_err(|_| Distrust::Foreign)?;

    let hosts = Contents::parse(own).ok_or(Distrust::Malformed)?.hosts;
    if hosts == [INVITER_NAME] { Ok(()) } else { Err(Distrust::Forged(signer.node)) }
}

impl<'a> Link<'a> {
    fn parse(der: &'a CertificateDer<'_>) -> Result<Self, Distrust> {
        let (_, certificate) = parse_x509_certificate(der).map_err(|_| Distrust::Malformed)?;
        // Only the certificate of the founder's authority names no node.
        Ok(Self { node: named_node(der).unwrap_or(FOUNDER), certificate })
    }

    fn key(&self) -> &[u8] {
        &self.certificate.public_key().subject_public_key.data
    }
}

fn named_node(der: &CertificateDer<'_>) -> Option<u64> {
    let name = NodeName::validate(&cluster_name(), &Contents::parse(der)?.uris).ok()?;
    Some(name.node_id)
}
