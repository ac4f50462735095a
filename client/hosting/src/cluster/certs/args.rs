//! The arguments of `jam cluster certs`.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use jam_certs::ClusterName;
use jam_cli::time_span;
use jam_link::Address;
use jam_proto::limits::NODE_ID_MAX;

/// What certificates are made.
#[derive(Args, Debug, Clone)]
pub struct CertsArgs {
    /// The folder for the CA and the certificates; an existing CA there is reused
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Each node's --id and a host name or IP address for its certificate; repeat the id for more
    /// names
    #[arg(long, value_name = "1=HOST,2=…")]
    pub nodes: Option<NodeHosts>,
    /// The cluster's name, as in jamd --cluster-name; required for a new CA
    #[arg(long, value_name = "NAME")]
    pub cluster_name: Option<ClusterName>,
    /// Replace existing certificates; without --nodes, all of them
    #[arg(long)]
    pub renew: bool,
    /// How long the certificates are valid
    #[arg(long, value_name = "TIME", default_value = "365d", value_parser = time_span)]
    pub lifetime: Duration,
}

/// The host names and IP addresses of nodes, by node id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeHosts(pub BTreeMap<u64, Vec<String>>);

impl FromStr for NodeHosts {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut nodes = BTreeMap::<u64, Vec<String>>::new();
        for item in text.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let (id, address) =
                item.split_once('=').ok_or_else(|| format!("'{item}' must look like 1=host1"))?;
            let id = id.trim().parse().ok().filter(|id| (1..=NODE_ID_MAX).contains(id));
            let id = id
                .ok_or_else(|| format!("'{item}' must begin with a node id, 1 to {NODE_ID_MAX}"))?;
            nodes.entry(id).or_default().push(host(address.trim())?);
        }

        if nodes.is_empty() {
            return Err("name at least one node, as in 1=host1".to_owned());
        }
        Ok(Self(nodes))
    }
}

/// Parses a host name or an IP address. A port is accepted and ignored, so that the value of
/// `--peers` can be pasted.
fn host(text: &str) -> Result<String, String> {
    if text.parse::<Ipv6Addr>().is_ok() {
        return Ok(text.to_owned());
    }
    // `Address` requires a port, so a bare host gets a dummy one.
    let address = Address::parse(text).or_else(|_| Address::parse(&format!("{text}:1")));
    address.map(|address| address.host().to_owned()).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_names_and_addresses() {
        let nodes: NodeHosts =
            "1=host1, 2=host2:7801,2=10.0.0.2,3=[fd00::3]:7801,3=fd00::4".parse().expect("nodes");
        let hosts: Vec<String> = nodes.0.values().map(|hosts| hosts.join(" ")).collect();
        assert_eq!(hosts, ["host1", "host2 10.0.0.2", "fd00::3 fd00::4"]);

        for (wrong, expected) in [
            ("", "at least one node"),
            ("host1", "must look like"),
            ("0=host1", "1 to 99"),
            ("100=host1", "1 to 99"),
            ("1=", "is not an address"),
            ("1=a/b", "is not an address"),
        ] {
            let refusal = wrong.parse::<NodeHosts>().expect_err(wrong);
            assert!(refusal.contains(expected), "{wrong}: {refusal}");
        }
    }
}
