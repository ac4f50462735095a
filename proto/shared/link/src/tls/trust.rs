//! How a client verifies the certificates of nodes.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use jam_certs::{Contents, Fingerprint, provider};
use jam_world::Clock;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, Error, RootCertStore};

use super::verifier::{Rule, ServerVerifier};
use super::{HTTP_2, TimeOfDay};

/// The certificates that a client trusts.
#[derive(Clone, Debug)]
pub enum Trust {
    /// The CAs that this machine trusts.
    System,
    /// These CAs, and no others.
    Authorities(Vec<CertificateDer<'static>>),
    /// One certificate of the node's chain: its own, or that of its CA.
    Fingerprint(Fingerprint),
}

/// Why nothing can be trusted.
#[derive(Debug, thiserror::Error)]
pub enum NoTrust {
    /// This machine has no CAs.
    #[error(
        "this machine trusts no CA; install the package ca-certificates, or name the CA of the nodes"
    )]
    NoSystem,
    /// rustls refuses a certificate.
    #[error("{0}")]
    Refused(#[from] Error),
}

impl Trust {
    /// Builds the TLS configuration of a client.
    ///
    /// # Errors
    /// There is nothing to trust.
    pub fn config(&self, clock: Arc<dyn Clock>) -> Result<ClientConfig, NoTrust> {
        let versions = ClientConfig::builder_with_details(provider(), Arc::new(TimeOfDay(clock)))
            .with_safe_default_protocol_versions()?;

        let trusting = match self {
            Self::Fingerprint(fingerprint) => {
                let verifier = ServerVerifier::new(Pinned(*fingerprint));
                versions.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
            }
            Self::Authorities(authorities) => {
                let mut roots = RootCertStore::empty();
                for authority in authorities {
                    roots.add(authority.clone())?;
                }
                versions.with_root_certificates(roots)
            }
            Self::System => {
                let mut roots = RootCertStore::empty();
                // System certificates that can't be read are skipped, which does no harm.
                roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
                if roots.is_empty() {
                    return Err(NoTrust::NoSystem);
                }
                versions.with_root_certificates(roots)
            }
        };

        let mut config = trusting.with_no_client_auth();
        config.alpn_protocols = vec![HTTP_2.to_vec()];
        Ok(config)
    }

    /// Accepts any certificate. Only for a call that reveals no secret, and whose answer is not
    /// trusted.
    pub fn unverified_config(clock: Arc<dyn Clock>) -> Result<ClientConfig, NoTrust> {
        let versions = ClientConfig::builder_with_details(provider(), Arc::new(TimeOfDay(clock)))
            .with_safe_default_protocol_versions()?;
        let verifier = Arc::new(ServerVerifier::new(AnyCertificate));
        Ok(versions.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
    }
}

#[derive(Debug)]
struct AnyCertificate;

impl Rule for AnyCertificate {
    fn verify(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: UnixTime,
    ) -> Result<(), Error> {
        Ok(())
    }
}

/// Trusts one pinned certificate. A server that presents it as its own is accepted under any name.
/// A certificate that it has signed must have the name by which the server was called.
#[derive(Debug)]
struct Pinned(Fingerprint);

impl Rule for Pinned {
    /// Accepts the certificate with the pinned fingerprint under any name, if it has not expired.
    /// Any other must have the right name, and chain to the pinned one.
    fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        if Fingerprint::of(certificate) == self.0 {
            let contents = Contents::parse(certificate).ok_or(CertificateError::BadEncoding)?;
            return match contents.is_valid_at(UNIX_EPOCH + Duration::from_secs(now.as_secs())) {
                true => Ok(()),
                false => Err(CertificateError::Expired.into()),
            };
        }

        let known = others.iter().find(|other| Fingerprint::of(other) == self.0);
        let mut roots = RootCertStore::empty();
        roots.add(known.ok_or(CertificateError::UnknownIssuer)?.clone())?;

        let parsed = ParsedCertificate::try_from(certificate)?;
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, others, now, algorithms)?;
        verify_server_name(&parsed, name)
    }
}
