//! The names of clusters and nodes in certificates.

use std::fmt;
use std::str::FromStr;

use jam_proto::limits::NODE_ID_MAX;

use crate::Contents;

/// The prefix of Jam's URIs in a certificate.
const SCHEME: &str = "jam://";
const NAME_CHARS_MAX: usize = 63;

/// The name that an operator gives a cluster. The certificates of its nodes contain it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterName(String);

impl FromStr for ClusterName {
    type Err = String;

    /// # Errors
    /// If it is empty or too long, or has characters other than a-z, 0-9, `-`, `.` and `_`, which
    /// need no escaping in a URI.
    fn from_str(text: &str) -> Result<Self, String> {
        let is_allowed =
            |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '.' | '_');
        if !(1..=NAME_CHARS_MAX).contains(&text.len()) || !text.chars().all(is_allowed) {
            return Err(format!(
                "a cluster's name has 1 to {NAME_CHARS_MAX} of the characters a-z, 0-9, '-', '.' and '_'"
            ));
        }
        Ok(Self(text.to_owned()))
    }
}

impl ClusterName {
    /// The URI that names the cluster in its CA's certificate.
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

/// A node, as its certificate names it: `jam://NAME/node/ID`. Neither part changes when the node is
/// replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeName {
    /// The cluster's name: `--cluster-name`.
    pub cluster: ClusterName,
    /// The node id: `--id`.
    pub node_id: u64,
}

/// Why a certificate does not belong to a node of this cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WrongName {
    /// It has no node name.
    #[error("the certificate is not a node certificate: it has no name like jam://NAME/node/ID")]
    NoNode,
    /// It has several `jam://` names, so the node is ambiguous.
    #[error("the certificate names several nodes")]
    Several,
    /// It belongs to a node of another cluster.
    #[error("the certificate is for {0}, which is a node of another cluster")]
    OtherCluster(NodeName),
}

impl NodeName {
    /// Validates that a certificate with these URIs belongs to a node of `cluster`, and returns
    /// that node. Nodes authenticate each other by this rule. The CA's signature alone would admit
    /// any other holder of a certificate from that CA.
    ///
    /// # Errors
    /// If the URIs don't name exactly one node of `cluster`.
    pub fn validate(cluster: &ClusterName, uris: &[String]) -> Result<Self, WrongName> {
        let mut names = uris.iter().filter(|uri| uri.starts_with(SCHEME));
        let name = match (names.next(), names.next()) {
            (Some(uri), None) => Self::parse(uri).ok_or(WrongName::NoNode)?,
            (Some(_), Some(_)) => return Err(WrongName::Several),
            (None, _) => return Err(WrongName::NoNode),
        };

        if name.cluster != *cluster {
            return Err(WrongName::OtherCluster(name));
        }
        Ok(name)
    }

    /// The node that a certificate names. The certificate must already have passed
    /// [`Self::validate`].
    pub fn named_by(contents: &Contents) -> Option<Self> {
        contents.uris.iter().find_map(|uri| Self::parse(uri))
    }

    fn parse(uri: &str) -> Option<Self> {
        let (cluster, node_id) = uri.strip_prefix(SCHEME)?.split_once("/node/")?;
        let name = Self { cluster: cluster.parse().ok()?, node_id: node_id.parse().ok()? };
        // Each node has one spelling, so `03` and `+3` are refused.
        let is_canonical = name.to_string() == uri;
        ((1..=NODE_ID_MAX).contains(&name.node_id) && is_canonical).then_some(name)
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{SCHEME}{}/node/{}", self.cluster, self.node_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_of_the_same_cluster_is_a_peer() {
        let home: ClusterName = "home".parse().expect("a name");
        for (uris, expected) in [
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
            match (NodeName::validate(&home, &uris), expected) {
                (Ok(name), Ok(node_id)) => assert_eq!(name.node_id, node_id, "{uris:?}"),
                (Err(error), Err(text)) => assert!(error.to_string().contains(text), "{error}"),
                (result, _) => panic!("{uris:?}: {result:?}"),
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
