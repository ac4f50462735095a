//! Whom a certificate names.

use std::fmt;
use std::str::FromStr;

use jam_proto::limits::PLACE_MAX;

use crate::Contents;

/// All names that matter here begin so.
const SCHEME: &str = "jam://";
const NAME_CHARS_MAX: usize = 63;

/// What an operator calls a cluster. It stands in the certificates of its nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterName(String);

impl FromStr for ClusterName {
    type Err = String;

    /// # Errors
    /// It has other characters than those that stand for themselves in a URI.
    fn from_str(text: &str) -> Result<Self, String> {
        let fits =
            |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '.' | '_');
        match (1..=NAME_CHARS_MAX).contains(&text.len()) && text.chars().all(fits) {
            true => Ok(Self(text.to_owned())),
            false => Err(format!(
                "a cluster's name has 1 to {NAME_CHARS_MAX} of the characters a-z, 0-9, '-', '.' and '_'"
            )),
        }
    }
}

impl ClusterName {
    /// In the certificate of its CA.
    pub(crate) fn uri(&self) -> String {
        format!("{SCHEME}{self}")
    }

    /// The cluster whose CA has these URIs in its certificate.
    pub(crate) fn of_authority(uris: &[String]) -> Option<Self> {
        uris.iter().find_map(|uri| uri.strip_prefix(SCHEME)?.parse().ok())
    }
}

impl fmt::Display for ClusterName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

/// A node, as its certificate names it: `jam://NAME/node/PLACE`. Neither part changes when the node
/// is replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeName {
    /// What the operator calls the cluster: `--cluster-name`.
    pub cluster: ClusterName,
    /// The node's place in it: `--id`.
    pub place: u64,
}

/// A certificate is not that of a node of this cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WrongName {
    /// It has no name of the kind.
    #[error("the certificate is not a node certificate: it has no name like jam://NAME/node/ID")]
    NoNode,
    /// It has several, so nobody could say which node it is.
    #[error("the certificate names several nodes")]
    Several,
    /// It is that of another cluster's node.
    #[error("the certificate is for {0}, which is a node of another cluster")]
    OtherCluster(NodeName),
}

impl NodeName {
    /// The node of `cluster` whose certificate has these URIs. This is the rule by which nodes know
    /// each other: the CA's signature alone would let in whatever else has a certificate of it.
    ///
    /// # Errors
    /// It is none.
    pub fn judge(cluster: &ClusterName, uris: &[String]) -> Result<Self, WrongName> {
        let mut names = uris.iter().filter(|uri| uri.starts_with(SCHEME));
        let name = match (names.next(), names.next()) {
            (Some(uri), None) => Self::parse(uri).ok_or(WrongName::NoNode)?,
            (Some(_), Some(_)) => return Err(WrongName::Several),
            (None, _) => return Err(WrongName::NoNode),
        };
        match name.cluster == *cluster {
            true => Ok(name),
            false => Err(WrongName::OtherCluster(name)),
        }
    }

    /// The node that a certificate names, which was judged before.
    pub fn named_by(contents: &Contents) -> Option<Self> {
        contents.uris.iter().find_map(|uri| Self::parse(uri))
    }

    fn parse(uri: &str) -> Option<Self> {
        let (cluster, place) = uri.strip_prefix(SCHEME)?.split_once("/node/")?;
        let name = Self { cluster: cluster.parse().ok()?, place: place.parse().ok()? };
        // A number may be written in several ways, a name only in one.
        ((1..=PLACE_MAX).contains(&name.place) && name.to_string() == uri).then_some(name)
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{SCHEME}{}/node/{}", self.cluster, self.place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_of_the_same_cluster_is_a_peer() {
        let home: ClusterName = "home".parse().expect("a name");
        for (uris, judged) in [
            (&["jam://home/node/3"][..], Ok(3)),
            (&["https://example.net/", "jam://home/node/99"], Ok(99)),
            (&[], Err("no name like")),
            (&["https://example.net/"], Err("no name like")),
            (&["jam://home"], Err("no name like")),
            (&["jam://home/client/3"], Err("no name like")),
            (&["jam://home/node/"], Err("no name like")),
            (&["jam://home/node/0"], Err("no name like")),
            (&["jam://home/node/100"], Err("no name like")),
            (&["jam://home/node/03"], Err("no name like")),
            (&["jam://home/node/+3"], Err("no name like")),
            (&["jam://home/node/3/"], Err("no name like")),
            (&["jam://HOME/node/3"], Err("no name like")),
            (&["jam://away/node/3"], Err("jam://away/node/3, which is a node of another cluster")),
            (&["jam://homes/node/3"], Err("another cluster")),
            (&["jam://home/node/1", "jam://home/node/2"], Err("several nodes")),
            (&["jam://home/node/1", "jam://home/else"], Err("several nodes")),
        ] {
            let uris: Vec<String> = uris.iter().map(|uri| (*uri).to_owned()).collect();
            match (NodeName::judge(&home, &uris), judged) {
                (Ok(name), Ok(place)) => assert_eq!(name.place, place, "{uris:?}"),
                (Err(wrong), Err(said)) => assert!(wrong.to_string().contains(said), "{wrong}"),
                (judged, _) => panic!("{uris:?}: {judged:?}"),
            }
        }
    }

    #[test]
    fn a_cluster_has_a_name_that_a_uri_can_hold() {
        for good in ["home", "jam-2.example_net", "7"] {
            assert!(good.parse::<ClusterName>().is_ok(), "{good}");
        }
        for wrong in ["", "Home", "a/b", "a b", "ä", "a:1", &"a".repeat(64)] {
            assert!(wrong.parse::<ClusterName>().is_err(), "{wrong}");
        }
    }
}
