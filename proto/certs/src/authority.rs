//! Makes the certificates of a private cluster.

use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType, SerialNumber,
};

use crate::{ClusterName, Contents, NodeName, certificates};

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long a new CA holds.
const CA_LIFETIME: Duration = Duration::from_secs(10 * 365 * 24 * 3600);
/// Certificates hold from so long before they were made: clocks differ.
const CLOCKS_DIFFER: Duration = DAY;
/// Random, and of a length that every reader takes (RFC 5280, 4.1.2.2).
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
    /// For everybody.
    pub certificate: String,
    /// For its owner alone.
    pub key: String,
}

/// A node's new certificate.
pub struct Issued {
    /// The node.
    pub name: NodeName,
    /// When it ends, in seconds since 1970.
    pub expires_unix: i64,
    /// The certificate and its key.
    pub pair: PemPair,
}

/// Why there is no certificate.
#[derive(Debug, thiserror::Error)]
pub enum NotMade {
    /// The CA's files are not those of a cluster's CA.
    #[error("it is not the CA of a cluster; make one in another folder")]
    NoAuthority,
    /// The library refuses.
    #[error("the certificate can't be made: {0}")]
    Refused(#[from] rcgen::Error),
}

impl Authority {
    /// Makes a new one, and what to keep of it.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn make(cluster: ClusterName, now: SystemTime) -> Result<(Self, PemPair), NotMade> {
        // While a CA is changed there are two, which must not have one name.
        let mark: u32 = rand::random();
        let mut wanted = wanted(format!("Jam CA {mark:08x} of {cluster}"), now, CA_LIFETIME);
        wanted.subject_alt_names = vec![SanType::URI(cluster.uri().try_into()?)];
        wanted.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        wanted.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate()?;
        let made =
            PemPair { certificate: wanted.self_signed(&key)?.pem(), key: key.serialize_pem() };
        let (pem, expires_unix) = (made.certificate.clone(), wanted.not_after.unix_timestamp());
        Ok((Self { pem, issuer: Issuer::new(wanted, key), cluster, expires_unix }, made))
    }

    /// From what was kept.
    ///
    /// # Errors
    /// It is no CA that [`Authority::make`] made.
    pub fn load(kept: &PemPair) -> Result<Self, NotMade> {
        let found = certificates(kept.certificate.as_bytes()).map_err(|_| NotMade::NoAuthority)?;
        let contents = Contents::parse(&found[0]).ok_or(NotMade::NoAuthority)?;
        let cluster = ClusterName::of_authority(&contents.uris).ok_or(NotMade::NoAuthority)?;
        let issuer = Issuer::from_ca_cert_der(&found[0], KeyPair::from_pem(&kept.key)?)?;
        let pem = kept.certificate.clone();
        Ok(Self { pem, issuer, cluster, expires_unix: contents.expires_unix })
    }

    /// The cluster that it is for.
    pub fn cluster(&self) -> &ClusterName {
        &self.cluster
    }

    /// When its own certificate ends, in seconds since 1970.
    pub fn expires_unix(&self) -> i64 {
        self.expires_unix
    }

    /// Makes a certificate for the node at a place, which others reach by these names and IP
    /// addresses. It ends with the CA's at the latest. The CA's own comes behind it, so that
    /// clients can know the node by the fingerprint of either.
    ///
    /// # Errors
    /// A host has characters that no certificate can hold.
    pub fn issue(
        &self,
        place: u64,
        hosts: &[String],
        lifetime: Duration,
        now: SystemTime,
    ) -> Result<Issued, NotMade> {
        let name = NodeName { cluster: self.cluster.clone(), place };
        let mut wanted = wanted(format!("Jam node {place} of {}", self.cluster), now, lifetime);
        wanted.subject_alt_names = CertificateParams::new(hosts)?.subject_alt_names;
        wanted.subject_alt_names.push(SanType::URI(name.to_string().try_into()?));
        wanted.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A node calls others, and is called.
        wanted.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        wanted.use_authority_key_identifier_extension = true;
        if wanted.not_after.unix_timestamp() > self.expires_unix {
            let until = Duration::from_secs(self.expires_unix.try_into().unwrap_or_default());
            wanted.not_after = (SystemTime::UNIX_EPOCH + until).into();
        }
        let key = KeyPair::generate()?;
        let certificate = wanted.signed_by(&key, &self.issuer)?.pem() + &self.pem;
        Ok(Issued {
            name,
            expires_unix: wanted.not_after.unix_timestamp(),
            pair: PemPair { certificate, key: key.serialize_pem() },
        })
    }
}

/// What all certificates have.
fn wanted(common_name: String, now: SystemTime, lifetime: Duration) -> CertificateParams {
    let mut wanted = CertificateParams::default();
    wanted.distinguished_name = rcgen::DistinguishedName::new();
    wanted.distinguished_name.push(DnType::CommonName, common_name);
    wanted.not_before = (now - CLOCKS_DIFFER).into();
    wanted.not_after = (now + lifetime).into();
    let mut serial: [u8; SERIAL_BYTES] = rand::random();
    // A positive number that is not shorter than the others.
    serial[0] = (serial[0] & 0x7f) | 0x40;
    wanted.serial_number = Some(SerialNumber::from_slice(&serial));
    wanted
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
        let name = NodeName::judge(&home(), &pair.contents.uris).expect("a node");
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
    fn a_nodes_certificate_is_no_ca() {
        let now = SystemTime::now();
        let (authority, _) = Authority::make(home(), now).expect("a CA");
        let node = authority.issue(1, &[], DAY, now).expect("a certificate").pair;
        assert!(matches!(Authority::load(&node), Err(NotMade::NoAuthority)));
    }

    #[test]
    fn half_a_file_is_named() {
        let now = SystemTime::now();
        let (authority, _) = Authority::make(home(), now).expect("a CA");
        let made = authority.issue(1, &[], DAY, now).expect("a certificate").pair;
        let (certificate, key) = (made.certificate.as_bytes(), made.key.as_bytes());
        let parse = |certificate, key| Pair::parse(certificate, key, now).expect_err("half a file");
        assert_eq!(parse(&certificate[..certificate.len() / 2], key), Unusable::NoCertificate);
        assert_eq!(parse(certificate, &key[..key.len() / 2]), Unusable::NoKey);
        assert_eq!(parse(key, key), Unusable::NoCertificate);
    }
}
