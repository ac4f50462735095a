//! Parses a certificate and its key from two PEM files.

use std::sync::Arc;
use std::time::SystemTime;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::{Contents, day, provider};

/// A certificate, its intermediate certificates, and its key.
#[derive(Clone, Debug)]
pub struct Pair {
    /// The chain and the key, in the form that rustls takes.
    pub certified: Arc<CertifiedKey>,
    /// The fields of the certificate.
    pub contents: Contents,
}

/// Why files with certificates or keys can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unusable {
    /// The certificate file has no complete certificate.
    #[error("it contains no complete certificate in PEM format")]
    NoCertificate,
    /// The key file has no complete key.
    #[error("it contains no complete private key in PEM format")]
    NoKey,
    /// The key does not match the certificate, or rustls does not support its type.
    #[error("the certificate and the key don't belong together ({0}); give both files of one pair")]
    NoPair(String),
    /// The certificate is not valid yet.
    #[error(
        "the certificate is not valid until {0}; check this machine's clock, or make another one"
    )]
    Early(String),
    /// The certificate has expired.
    #[error("the certificate expired on {0}; renew it")]
    Expired(String),
}

impl Pair {
    /// Parses the contents of both files.
    ///
    /// # Errors
    /// If either is malformed, they don't belong together, or the certificate is not valid at
    /// `now`.
    pub fn parse(certificate: &[u8], key: &[u8], now: SystemTime) -> Result<Self, Unusable> {
        let chain = certificates(certificate)?;
        let contents = Contents::parse(&chain[0]).ok_or(Unusable::NoCertificate)?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| Unusable::NoKey)?;
        let certified = CertifiedKey::from_der(chain, key, &provider())
            .map_err(|error| Unusable::NoPair(error.to_string()))?;

        if contents.is_valid_at(now) {
            Ok(Self { certified: Arc::new(certified), contents })
        } else if contents.begins_unix > crate::unix_secs(now) {
            Err(Unusable::Early(day(contents.begins_unix)))
        } else {
            Err(Unusable::Expired(day(contents.expires_unix)))
        }
    }
}

/// Parses the certificates in a PEM file. The result is never empty.
///
/// # Errors
/// If there is none, or one is damaged.
pub fn certificates(text: &[u8]) -> Result<Vec<CertificateDer<'static>>, Unusable> {
    let found = CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>();
    match found {
        Ok(chain) if !chain.is_empty() => Ok(chain),
        _ => Err(Unusable::NoCertificate),
    }
}
