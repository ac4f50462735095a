//! The certificates of a run's nodes, and the flaws that can be put into them.

use std::time::{Duration, SystemTime};

use jam_certs::{Authority, NotMade, PemPair};
use serde::{Deserialize, Serialize};

/// The cluster's name in the certificates.
pub const CLUSTER: &str = "chaos";

const DAY: Duration = Duration::from_secs(86_400);
/// How far the certificates are backdated, because the clocks of a simulation are off by up to a
/// year.
const AGE: Duration = Duration::from_secs(2 * 365 * 86_400);
/// How long a certificate is valid.
const LIFETIME: Duration = Duration::from_secs(9 * 365 * 86_400);
/// The remaining validity of a certificate with [`Flaw::EndsSoon`].
const LEFT: Duration = Duration::from_secs(3);

/// What is wrong with a node's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flaw {
    /// Its file is truncated.
    HalfWritten,
    /// The key belongs to another certificate.
    Swapped,
    /// It names another node.
    WrongName,
    /// An untrusted CA has signed it.
    WrongCa,
    /// It expired yesterday.
    Expired,
    /// It expires in a few seconds, so a node that starts now can use it until then.
    EndsSoon,
}

impl Flaw {
    /// All flaws.
    pub const ALL: [Self; 6] = [
        Self::HalfWritten,
        Self::Swapped,
        Self::WrongName,
        Self::WrongCa,
        Self::Expired,
        Self::EndsSoon,
    ];
}

/// Makes the certificates of a cluster.
pub struct Certificates {
    authority: Authority,
    untrusted: Authority,
    made: SystemTime,
    /// The certificate of the CA, in PEM format.
    pub ca: String,
}

impl Certificates {
    /// Creates a new CA for the cluster.
    ///
    /// # Errors
    /// If the CA can't be generated.
    pub fn new(now: SystemTime) -> Result<Self, NotMade> {
        let made = now - AGE;
        let name = || CLUSTER.parse().expect("a name");
        let (authority, ca_pair) = Authority::make(name(), made)?;
        let (untrusted, _) = Authority::make(name(), made)?;
        Ok(Self { authority, untrusted, made, ca: ca_pair.certificate })
    }

    /// Issues a certificate for a node, which is reached at 127.0.0.1 or by its node name. `now` is
    /// the time on that node's clock.
    ///
    /// # Errors
    /// If the certificate can't be generated.
    pub fn issue(
        &self,
        node_id: u64,
        flaw: Option<Flaw>,
        now: SystemTime,
    ) -> Result<PemPair, NotMade> {
        let age = now.duration_since(self.made).unwrap_or(AGE);
        let lifetime = match flaw {
            Some(Flaw::Expired) => age - DAY,
            Some(Flaw::EndsSoon) => age + LEFT,
            _ => LIFETIME,
        };
        let authority = if flaw == Some(Flaw::WrongCa) { &self.untrusted } else { &self.authority };
        let named = if flaw == Some(Flaw::WrongName) { node_id + 1 } else { node_id };

        let hosts = ["127.0.0.1".to_owned()];
        let issue = || authority.issue(named, &hosts, lifetime, self.made);
        let mut pair = issue()?.pair;
        match flaw {
            Some(Flaw::HalfWritten) => pair.certificate.truncate(pair.certificate.len() / 4),
            Some(Flaw::Swapped) => pair.key = issue()?.pair.key,
            _ => {}
        }
        Ok(pair)
    }
}

#[cfg(test)]
mod tests {
    use jam_certs::{Pair, Unusable};

    use super::*;

    #[test]
    fn parsing_detects_the_flaws_that_need_no_ca() {
        let now = SystemTime::now();
        let certificates = Certificates::new(now).expect("a CA");
        let read = |flaw, now| {
            let pair = certificates.issue(1, flaw, now).expect("a certificate");
            Pair::parse(pair.certificate.as_bytes(), pair.key.as_bytes(), now)
        };

        for off in [Duration::ZERO, 365 * DAY] {
            for now in [now + off, now - off] {
                assert!(read(None, now).is_ok());
                assert!(matches!(read(Some(Flaw::Expired), now), Err(Unusable::Expired(_))));
                assert!(read(Some(Flaw::EndsSoon), now).is_ok(), "for a while");
            }
        }

        assert!(matches!(read(Some(Flaw::HalfWritten), now), Err(Unusable::NoCertificate)));
        assert!(matches!(read(Some(Flaw::Swapped), now), Err(Unusable::NoPair(_))));
        for flaw in [Flaw::WrongName, Flaw::WrongCa] {
            assert!(read(Some(flaw), now).is_ok(), "a pair, but not this node's");
        }
    }
}
