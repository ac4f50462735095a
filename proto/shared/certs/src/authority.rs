//! Makes the certificates of a private cluster.

use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType, SerialNumber,
};

use crate::{ClusterName, Contents, NodeName, certificates};

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long a new CA is valid.
const CA_LIFETIME: Duration = Duration::from_secs(10 * 365 * 24 * 3600);
/// Certificates are valid from this long before they were made, to allow for clock skew.
const BACKDATING: Duration = DAY;
/// The length of the random serial number, which every implementation must accept (RFC 5280,
/// 4.1.2.2).
const SERIAL_BYTES: usize = 16;

/// A CA that signs the certificates of one cluster's nodes.
pub struct Authority {
    /// Its own certificate.
    pem: String,
    issuer: Issuer<'static, KeyPair>,
    cluster: ClusterName,
    expires_unix: i64,
}

/// A certificate and its key, in PEM format.
pub struct PemPair {
    /// The public certificate.
    pub certificate: String,
    /// The private key, which only its owner may read.
    pub key: String,
}

/// A node's new certificate.
pub struct Issued {
    /// The node.
    pub name: NodeName,
    /// When it expires, in seconds since 1970.
    pub expires_unix: i64,
    /// The certificate and its key.
    pub pair: PemPair,
}

/// Why a certificate could not be made.
#[derive(Debug, thiserror::Error)]
pub enum NotMade {
    /// The CA's files are not those of a cluster's CA.
    #[error("it is not the CA of a cluster; make one in another folder")]
    NoAuthority,
    /// rcgen reported an error.
    #[error("the certificate can't be made: {0}")]
    Refused(#[from] rcgen::Error),
}

impl Authority {
    /// Creates a CA, and returns it with the certificate and key to store.
    ///
    /// # Errors
    /// If the system has no random numbers.
    pub fn make(cluster: ClusterName, now: SystemTime) -> Result<(Self, PemPair), NotMade> {
        // During a rotation there are two CAs, which must have different names.
        let suffix: u32 = rand::random();
        let mut params =
            common_params(format!("Jam CA {suffix:08x} of {cluster}"), now, CA_LIFETIME);
        params.subject_alt_names = vec![SanType::URI(cluster.uri().try_into()?)];
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];

        let key = KeyPair::generate()?;
        let pem = params.self_signed(&key)?.pem();
        let pair = PemPair { certificate: pem.clone(), key: key.serialize_pem() };

        let expires_unix = params.not_after.unix_timestamp();
        let authority = Self { pem, issuer: Issuer::new(params, key), cluster, expires_unix };
        Ok((authority, pair))
    }

    /// Loads a CA from its stored certificate and key.
    ///
    /// # Errors
    /// If they are not those of a CA from [`Authority::make`].
    pub fn load(stored: &PemPair) -> Result<Self, NotMade> {
        let chain =
            certificates(stored.certificate.as_bytes()).map_err(|_| NotMade::NoAuthority)?;
        let contents = Contents::parse(&chain[0]).ok_or(NotMade::NoAuthority)?;
        let cluster = ClusterName::of_authority(&contents.uris).ok_or(NotMade::NoAuthority)?;

        let key = KeyPair::from_pem(&stored.key)?;
        let issuer = Issuer::from_ca_cert_der(&chain[0], key)?;
        let pem = stored.certificate.clone();
        Ok(Self { pem, issuer, cluster, expires_unix: contents.expires_unix })
    }

    /// The cluster that it is for.
    pub fn cluster(&self) -> &ClusterName {
        &self.cluster
    }

    /// When its own certificate expires, in seconds since 1970.
    pub fn expires_unix(&self) -> i64 {
        self.expires_unix
    }

    /// Issues a certificate for the node with this id, which others reach by these names and IP
    /// addresses. It expires with the CA's certificate at the latest. The CA's certificate is
    /// appended, so that clients can identify the node by the fingerprint of either.
    ///
    /// # Errors
    /// If a host has characters that a certificate can't hold.
    pub fn issue(
        &self,
        node_id: u64,
        hosts: &[String],
        lifetime: Duration,
        now: SystemTime,
    ) -> Result<Issued, NotMade> {
        let name = NodeName { cluster: self.cluster.clone(), node_id };
        let mut params =
            common_params(format!("Jam node {node_id} of {}", self.cluster), now, lifetime);
        params.subject_alt_names = CertificateParams::new(hosts)?.subject_alt_names;
        params.subject_alt_names.push(SanType::URI(name.to_string().try_into()?));

        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A node is both a server and a client of its peers.
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;

        if params.not_after.unix_timestamp() > self.expires_unix {
            let until = Duration::from_secs(self.expires_unix.try_into().unwrap_or_default());
            params.not_after = (SystemTime::UNIX_EPOCH + until).into();
        }

        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &self.issuer)?.pem() + &self.pem;
        Ok(Issued {
            name,
            expires_unix: params.not_after.unix_timestamp(),
            pair: PemPair { certificate, key: key.serialize_pem() },
        })
    }
}

/// The parameters that all certificates have: a name, a validity period and a serial number.
fn common_params(common_name: String, now: SystemTime, lifetime: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = (now - BACKDATING).into();
    params.not_after = (now + lifetime).into();

    let mut serial: [u8; SERIAL_BYTES] = rand::random();
    // Clear the sign bit and set the next one, so that the number is positive and of full length.
    serial[0] = (serial[0] & 0x7f) | 0x40;
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Pair, Unusable};

    fn home() -> ClusterName {
        "home".parse().expect("a name")
    }

    #[test]
    fn a_node_gets_a_certificate_that_names_it() {
        let now = SystemTime::now();
        let (authority, kept) = Authority::make(home(), now).expect("a CA");
        let hosts = ["host1", "10.0.0.1", "fd00::1"].map(str::to_owned);
        let made = authority.issue(3, &hosts, 10 * DAY, now).expect("a certificate").pair;

        let parse = |at| Pair::parse(made.certificate.as_bytes(), made.key.as_bytes(), at);
        let pair = parse(now).expect("a pair");
        assert_eq!(pair.contents.hosts, hosts);
        let name = NodeName::validate(&home(), &pair.contents.uris).expect("a node");
        assert_eq!(name.to_string(), "jam://home/node/3");
        assert!(parse(now + 9 * DAY).is_ok());
        assert!(matches!(parse(now + 11 * DAY), Err(Unusable::Expired(_))));
        assert!(matches!(parse(now - 2 * DAY), Err(Unusable::Early(_))));

        let again = Authority::load(&kept).expect("the same CA");
        assert_eq!(*again.cluster(), home());
        let other = again.issue(3, &hosts, 10_000 * DAY, now).expect("a certificate");
        assert_eq!(other.expires_unix, again.expires_unix(), "no longer than its CA");
        let other = other.pair;
        let swapped = Pair::parse(made.certificate.as_bytes(), other.key.as_bytes(), now);
        assert!(matches!(swapped, Err(Unusable::NoPair(_))), "{swapped:?}");
    }

    #[test]
    fn a_node_certificate_cannot_be_loaded_as_a_ca() {
        let now = SystemTime::now();
        let (authority, _) = Authority::make(home(), now).expect("a CA");
        let node = authority.issue(1, &[], DAY, now).expect("a certificate").pair;
        assert!(matches!(Authority::load(&node), Err(NotMade::NoAuthority)));
    }

    #[test]
    fn a_truncated_certificate_or_key_is_reported() {
        let now = SystemTime::now();
        let (authority, _) = Authority::make(home(), now).expect("a CA");
        let made = authority.issue(1, &[], DAY, now).expect("a certificate").pair;
        let certificate = made.certificate.as_bytes();
        let key = made.key.as_bytes();
        let parse = |certificate, key| Pair::parse(certificate, key, now).expect_err("half a file");
        assert_eq!(parse(&certificate[..certificate.len() / 2], key), Unusable::NoCertificate);
        assert_eq!(parse(certificate, &key[..key.len() / 2]), Unusable::NoKey);
        assert_eq!(parse(key, key), Unusable::NoCertificate);
    }
}
