//! The machines of a recovered or an abandoned copy of this cluster that were met lately, and the
//! warning about them.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_proto::wire::peer::v1::LineageClaim;
use tokio::time::Instant;

/// Outlasts a restart of the newer cluster's machine, and lets a false alarm end by itself.
const NEWER_LIFETIME: Duration = Duration::from_secs(600);
/// A few missed calls. After that, the old machines have quit or have joined.
const OLDER_LIFETIME: Duration = Duration::from_secs(30);
/// Anybody on the network can add one.
const SIGHTINGS_MAX: usize = 8;

/// What users are told about a split.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Warning {
    /// Empty if there is no split.
    pub text: String,
    /// Where the other cluster runs.
    pub hosts: String,
    /// The other cluster is the newer one.
    pub is_replaced: bool,
}

/// The machines of other clusters that were met lately.
#[derive(Debug, Default)]
pub(crate) struct Sightings {
    newer: Hosts,
    older: Hosts,
}

/// By host name or IP address.
#[derive(Debug, Default)]
struct Hosts(BTreeMap<String, Sighting>);

#[derive(Debug)]
struct Sighting {
    /// Of this cluster's member at that address.
    name: Option<String>,
    expires: Instant,
}

impl Sightings {
    /// Records a machine if its cluster has the same ancestry as this one but was founded at
    /// another time. Returns whether it did.
    pub fn add(
        &mut self,
        own: &LineageClaim,
        other: &LineageClaim,
        host: &str,
        name: Option<String>,
        now: Instant,
    ) -> bool {
        if other.family != own.family || other.founded_unix == own.founded_unix {
            return false;
        }
        match other.founded_unix > own.founded_unix {
            true => self.newer.add(host, name, now, NEWER_LIFETIME),
            false => self.older.add(host, name, now, OLDER_LIFETIME),
        }
        true
    }

    /// The machine at `host` has left the older cluster for this one.
    pub fn forget_older(&mut self, host: &str) {
        self.older.0.remove(host);
    }

    /// Returns the warning for operators, which is empty if no copy was met lately. A newer copy
    /// takes precedence, since it means that this cluster was replaced.
    pub fn warning(&self, is_service: bool, now: Instant) -> Warning {
        let join = match is_service {
            true => "`jam host --join TOKEN`, or `jamd --join TOKEN` with an empty data folder",
            false => "`jam host --join TOKEN`",
        };
        if let Some(hosts) = self.newer.describe(now) {
            let text = format!(
                "This party seems to have been recovered or restored: it runs as another cluster at {hosts}. Edits made here \
                 will not reach that one. If its host confirms that, get a token there with `jam cluster invite`, then quit \
                 Jam here and run {join}."
            );
            return Warning { text, hosts, is_replaced: true };
        }
        let Some(hosts) = self.older.describe(now) else { return Warning::default() };
        let text = format!(
            "The party from before the recovery or restore seems to go on as another cluster at {hosts}. Edits made there will \
             not reach this one. If you know its machines, run `jam cluster invite` here for each, then quit Jam there and \
             run {join}."
        );
        Warning { text, hosts, is_replaced: false }
    }
}

impl Hosts {
    fn add(&mut self, host: &str, name: Option<String>, now: Instant, lifetime: Duration) {
        self.0.retain(|_, it| now < it.expires);
        let known = self.0.remove(host);
        if self.0.len() >= SIGHTINGS_MAX {
            return;
        }
        if known.is_none() {
            tracing::warn!(
                host,
                "another cluster seems to run this party, after a recovery or a restore"
            );
        }
        let name = known.and_then(|it| it.name).or(name);
        self.0.insert(host.to_owned(), Sighting { name, expires: now + lifetime });
    }

    fn describe(&self, now: Instant) -> Option<String> {
        let current = self.0.iter().filter(|(_, it)| now < it.expires);
        let hosts = Vec::from_iter(current.map(|(host, it)| match &it.name {
            Some(name) => format!("{host} ({name})"),
            None => host.clone(),
        }));
        (!hosts.is_empty()).then(|| hosts.join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(family: &str, founded_unix: i64) -> LineageClaim {
        LineageClaim { family: family.to_owned(), founded_unix }
    }

    #[test]
    fn an_unrelated_party_and_the_own_cluster_are_no_split() {
        let now = Instant::now();
        let mut sightings = Sightings::default();
        for other in [claim("b", 0), claim("b", 9), claim("", 0), claim("a", 5)] {
            assert!(!sightings.add(&claim("a", 5), &other, "192.0.2.1", None, now));
        }
        assert_eq!(sightings.warning(false, now), Warning::default());
    }

    #[test]
    fn each_side_is_told_how_to_join_until_the_other_is_gone() {
        let now = Instant::now();
        for (founded_unix, is_replaced, lifetime) in
            [(9, true, NEWER_LIFETIME), (0, false, OLDER_LIFETIME)]
        {
            let mut sightings = Sightings::default();
            for name in [Some("ann".to_owned()), None] {
                let other = claim("a", founded_unix);
                assert!(sightings.add(&claim("a", 5), &other, "192.0.2.1", name, now));
            }
            let warning = sightings.warning(false, now);
            assert_eq!(warning.is_replaced, is_replaced);
            for words in ["at 192.0.2.1 (ann).", "`jam cluster invite`", "`jam host --join TOKEN`"]
            {
                assert!(warning.text.contains(words), "{}", warning.text);
            }
            assert!(sightings.warning(true, now).text.contains("`jamd --join TOKEN`"));
            assert_eq!(sightings.warning(false, now + lifetime), Warning::default());
        }
    }

    #[test]
    fn a_machine_that_has_joined_is_not_told_to_join() {
        let now = Instant::now();
        let mut sightings = Sightings::default();
        for host in ["192.0.2.1", "192.0.2.2"] {
            sightings.add(&claim("a", 5), &claim("a", 0), host, None, now);
        }
        sightings.forget_older("192.0.2.1");
        assert!(sightings.warning(false, now).text.contains("at 192.0.2.2."));
        sightings.forget_older("192.0.2.2");
        assert_eq!(sightings.warning(false, now), Warning::default());
    }

    #[test]
    fn many_callers_neither_fill_the_memory_nor_hide_a_newer_cluster() {
        let now = Instant::now();
        let mut sightings = Sightings::default();
        for number in 0..100 {
            sightings.add(&claim("a", 5), &claim("a", 0), &format!("192.0.2.{number}"), None, now);
        }
        assert_eq!(sightings.older.0.len(), SIGHTINGS_MAX);
        sightings.add(&claim("a", 5), &claim("a", 9), "192.0.2.200", None, now);
        assert!(sightings.warning(false, now).is_replaced);
    }
}
