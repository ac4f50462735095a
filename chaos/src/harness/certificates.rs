//! The certificates of a run's nodes, and what may be wrong with them.

use std::time::{Duration, SystemTime};

use jam_certs::{Authority, NotMade, PemPair};
use serde::{Deserialize, Serialize};

/// What the cluster is called in them.
pub const CLUSTER: &str = "chaos";

const DAY: Duration = Duration::from_secs(86_400);
/// They were made so long ago: clocks of a simulation are off by up to a year.
const AGE: Duration = Duration::from_secs(2 * 365 * 86_400);
/// How long they hold.
const LIFETIME: Duration = Duration::from_secs(9 * 365 * 86_400);
/// What one still holds that ends soon.
const LEFT: Duration = Duration::from_secs(3);

/// What is wrong with a node's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flaw {
    /// Its file was written in part.
    HalfWritten,
    /// The key belongs to another one.
    Swapped,
    /// It names another node.
    WrongName,
    /// A CA has signed it that nobody trusts.
    WrongCa,
    /// It ended yesterday.
    Expired,
    /// It ends in a few seconds, so a node that is started now can use it for as long.
    EndsSoon,
}

impl Flaw {
    /// All there are.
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
    stranger: Authority,
    made: SystemTime,
    /// The certificate of the CA, in PEM format.
    pub ca: String,
}

impl Certificates {
    /// With a CA of their own.
    ///
    /// # Errors
    /// The library refuses.
    pub fn new(now: SystemTime) -> Result<Self, NotMade> {
        let made = now - AGE;
        let name = || CLUSTER.parse().expect("a name");
        let (authority, kept) = Authority::make(name(), made)?;
        let (stranger, _) = Authority::make(name(), made)?;
        Ok(Self { authority, stranger, made, ca: kept.certificate })
    }

    /// One for the node at a place, which is reached at 127.0.0.1 or by a node's name; `now`: by
    /// that node's clock.
    ///
    /// # Errors
    /// The library refuses.
    pub fn issue(
        &self,
        place: u64,
        flaw: Option<Flaw>,
        now: SystemTime,
    ) -> Result<PemPair, NotMade> {
        let age = now.duration_since(self.made).unwrap_or(AGE);
        let lifetime = match flaw {
            Some(Flaw::Expired) => age - DAY,
            Some(Flaw::EndsSoon) => age + LEFT,
            _ => LIFETIME,
        };
        let authority = if flaw == Some(Flaw::WrongCa) { &self.stranger } else { &self.authority };
        let named = if flaw == Some(Flaw::WrongName) { place + 1 } else { place };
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
    fn what_is_wrong_is_found_by_whoever_reads_them() {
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
