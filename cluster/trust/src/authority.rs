//! The key with which a machine signs certificates.

use std::time::{Duration, SystemTime};

use jam_certs::{Fingerprint, NodeName, Unusable, certificates};
use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData, SanType, SerialNumber,
    SignatureAlgorithm,
};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use x509_parser::parse_x509_certificate;

use crate::{Key, cluster_name};

/// Certificates are valid from this long before they were made, to allow for clock skew.
const BACKDATING: Duration = Duration::from_secs(24 * 3600);
const KEY_HEADER: &str = "-----BEGIN PRIVATE KEY-----";

/// A private key, its certificate, and the certificates that lead from there to the founder's.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    chain_pem: String,
    fingerprint: Fingerprint,
}

/// Why nothing can be signed.
#[derive(Debug, thiserror::Error)]
pub enum NotSigned {
    /// A file has no certificate or no key.
    #[error(transparent)]
    Unusable(#[from] Unusable),
    /// rcgen reported an error.
    #[error("the certificate can't be made: {0}")]
    Refused(#[from] rcgen::Error),
}

/// A new private key, in PEM.
pub fn new_key() -> Result<String, NotSigned> {
    Ok(KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?.serialize_pem())
}

/// The public half of a private key in PEM.
pub fn public_key(key_pem: &str) -> Result<Key, NotSigned> {
    Ok(Key(parse_key(key_pem)?.public_key_raw().to_vec()))
}

impl Authority {
    /// Returns `None` if the first certificate is for another key. One text may hold both the chain
    /// and the key.
    pub fn load(chain_pem: &str, key_pem: &str) -> Result<Option<Self>, NotSigned> {
        let key = parse_key(key_pem)?;
        let own = certificates(chain_pem.as_bytes())?.swap_remove(0);
        let (_, parsed) = parse_x509_certificate(&own).map_err(|_| Unusable::NoCertificate)?;
        if *parsed.public_key().subject_public_key.data != *key.public_key_raw() {
            return Ok(None);
        }

        let without_key = chain_pem.split(KEY_HEADER).next().unwrap_or_default();
        Ok(Some(Self {
            issuer: Issuer::from_ca_cert_der(&own, key)?,
            chain_pem: without_key.to_owned(),
            fingerprint: Fingerprint::of(&own),
        }))
    }

    /// Its own certificate, and then the others up to the founder's.
    pub fn chain_pem(&self) -> &str {
        &self.chain_pem
    }

    /// What the log records of it.
    pub fn public_key(&self) -> Key {
        Key(self.issuer.key().public_key_raw().to_vec())
    }

    /// The fingerprint of its own certificate.
    pub fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    /// A new certificate chain and key for TLS, in PEM. The dates of the authority's own
    /// certificate do not limit it, since they are only what a clock once showed.
    pub fn issue(
        &self,
        node: u64,
        hosts: &[String],
        lifetime: Duration,
        now: SystemTime,
    ) -> Result<String, NotSigned> {
        let mut params = params_for(node, "node", hosts)?;
        params.not_before = (now - BACKDATING).into();
        params.not_after = (now + lifetime).into();
        // A node is both a server and a client of its peers.
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];

        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(certificate.pem() + &self.chain_pem + &key.serialize_pem())
    }

    /// States that `key` is the authority of `node`, and returns that authority's chain in PEM.
    ///
    /// The certificate is not marked as a CA's. Otherwise a joining machine of an earlier release
    /// would take any machine for the founder.
    pub fn endorse(&self, node: u64, key: &Key) -> Result<String, NotSigned> {
        let params = params_for(node, "authority", &[])?;
        Ok(params.signed_by(key, &self.issuer)?.pem() + &self.chain_pem)
    }
}

impl PublicKeyData for Key {
    fn der_bytes(&self) -> &[u8] {
        &self.0
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ECDSA_P256_SHA256
    }
}

fn parse_key(pem: &str) -> Result<KeyPair, NotSigned> {
    let der = PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| Unusable::NoKey)?;
    Ok(KeyPair::try_from(&der)?)
}

/// The parameters of a certificate that names `node`, and in effect never ends.
fn params_for(node: u64, role: &str, hosts: &[String]) -> Result<CertificateParams, rcgen::Error> {
    let name = NodeName { cluster: cluster_name(), node_id: node };
    let mut params = CertificateParams::new(hosts)?;
    params.subject_alt_names.push(SanType::URI(name.to_string().try_into()?));
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, format!("Jam {role} {node}"));
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.serial_number = Some(SerialNumber::from(rand::random::<u64>()));
    Ok(params)
}
