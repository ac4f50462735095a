//! A certificate and its key, as they lie in two files.

use std::sync::Arc;
use std::time::SystemTime;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::{Contents, day, provider};

/// A certificate, those between it and its CA, and its key.
#[derive(Clone, Debug)]
pub struct Pair {
    /// As rustls takes it.
    pub certified: Arc<CertifiedKey>,
    /// What stands in the certificate.
    pub contents: Contents,
}

/// Why files with certificates or keys can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unusable {
    /// There is no certificate where one has to be.
    #[error("it contains no complete certificate in PEM format")]
    NoCertificate,
    /// There is no key where one has to be.
    #[error("it contains no complete private key in PEM format")]
    NoKey,
    /// The two are of different pairs, or the library knows no such key.
    #[error("the certificate and the key don't belong together ({0}); give both files of one pair")]
    NoPair(String),
    /// It does not hold yet.
    #[error(
        "the certificate is not valid until {0}; check this machine's clock, or make another one"
    )]
    Early(String),
    /// It does not hold any more.
    #[error("the certificate expired on {0}; renew it")]
    Expired(String),
}

impl Pair {
    /// From the texts of both files, if they belong together and hold at this time of day.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn parse(certificate: &[u8], key: &[u8], now: SystemTime) -> Result<Self, Unusable> {
        let chain = certificates(certificate)?;
        let contents = Contents::parse(&chain[0]).ok_or(Unusable::NoCertificate)?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| Unusable::NoKey)?;
        let certified = CertifiedKey::from_der(chain, key, &provider())
            .map_err(|error| Unusable::NoPair(error.to_string()))?;
        match contents.is_valid_at(now) {
            true => Ok(Self { certified: Arc::new(certified), contents }),
            false if contents.begins_unix > crate::unix_secs(now) => {
                Err(Unusable::Early(day(contents.begins_unix)))
            }
            false => Err(Unusable::Expired(day(contents.expires_unix))),
        }
    }
}

/// The certificates in a file in PEM format, of which there is one at least.
///
/// # Errors
/// There is none, or one is damaged.
pub fn certificates(text: &[u8]) -> Result<Vec<CertificateDer<'static>>, Unusable> {
    let found = CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>();
    found.ok().filter(|found| !found.is_empty()).ok_or(Unusable::NoCertificate)
}
