//! The flags for TLS, and their validation.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::ValueEnum;
use jam_certs::ClusterName;

use super::ConfigError;

/// The addresses of a node's ports.
#[derive(Clone, Copy, Debug)]
pub(super) struct ListenAddresses {
    /// The port for clients. It also serves nodes and operators that have no port of their own.
    pub clients: SocketAddr,
    /// The separate port for other nodes.
    pub nodes: Option<SocketAddr>,
    /// The separate port for operators.
    pub operators: Option<SocketAddr>,
}

/// How connections are encrypted, as flags.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct TlsFlags {
    /// The certificate file (PEM) that enables TLS for clients. A changed file is reloaded within
    /// seconds
    #[arg(long, value_name = "FILE")]
    pub cert: Option<PathBuf>,
    /// The file with the private key of --cert
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Allow unencrypted connections from other machines; use it only on a private network or
    /// behind a TLS proxy
    #[arg(long)]
    pub insecure_listen: bool,
    /// The certificate file (PEM) that identifies this node to other nodes; `jam cluster certs`
    /// creates one
    #[arg(long, value_name = "FILE")]
    pub peer_cert: Option<PathBuf>,
    /// The file with the private key of --peer-cert
    #[arg(long, value_name = "FILE")]
    pub peer_key: Option<PathBuf>,
    /// A file with the CA that signs the nodes' certificates; during a rotation, include both the
    /// old and the new CA
    #[arg(long, value_name = "FILE")]
    pub peer_ca: Option<PathBuf>,
    /// The cluster's name in the nodes' certificates
    #[arg(long, value_name = "NAME")]
    pub cluster_name: Option<ClusterName>,
    /// Whether other nodes must present a certificate; use optional while migrating to TLS
    /// [default: required]
    #[arg(long, value_name = "MODE", value_enum)]
    pub peer_tls: Option<PeerTls>,
}

/// Whether nodes need a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum PeerTls {
    /// A peer token is enough
    Optional,
    /// Every node must present a certificate
    Required,
}

/// The paths of a node's certificates. Without them, nothing is encrypted.
#[derive(Clone, Debug, Default)]
pub struct TlsFiles {
    /// The files for the client port.
    pub clients: Option<PairFiles>,
    /// The files for connections between nodes.
    pub nodes: Option<NodeTlsFiles>,
}

/// A certificate and its key.
#[derive(Clone, Debug)]
pub struct PairFiles {
    /// The certificate.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
}

/// The files with which a node identifies itself to other nodes, and verifies them.
#[derive(Clone, Debug)]
pub struct NodeTlsFiles {
    /// The node's own certificate and key.
    pub pair: PairFiles,
    /// The CAs that the node trusts.
    pub authorities: PathBuf,
    /// The cluster that certificates must name.
    pub cluster: ClusterName,
    /// Whether nodes without TLS are accepted too.
    pub allows_plaintext: bool,
}

impl TlsFlags {
    /// Validates the flags against each other and against the node's ports. Reads no file.
    pub(super) fn check(
        &self,
        addresses: ListenAddresses,
        has_peer_tokens: bool,
    ) -> Result<TlsFiles, ConfigError> {
        let files = TlsFiles {
            clients: self.clients(addresses.nodes)?,
            nodes: self.nodes(addresses.nodes)?,
        };
        if files.nodes.as_ref().is_some_and(|nodes| nodes.allows_plaintext) && !has_peer_tokens {
            return usage(
                "--peer-tls optional accepts nodes by their peer token until all have certificates; give the \
                 --peer-token-file of this cluster, or leave it out"
                    .to_owned(),
            );
        }

        if !self.insecure_listen {
            refuse_exposed_plaintext(&files, addresses)?;
        }
        Ok(files)
    }

    fn clients(&self, peer_listen: Option<SocketAddr>) -> Result<Option<PairFiles>, ConfigError> {
        let (Some(certificate), Some(key), Some(_)) = (&self.cert, &self.key, peer_listen) else {
            let given = [("--cert", self.cert.is_some()), ("--key", self.key.is_some())];
            refuse_incomplete("TLS for clients", &given, peer_listen)?;
            return Ok(None);
        };
        Ok(Some(PairFiles { certificate: certificate.clone(), key: key.clone() }))
    }

    /// Returns the files for TLS between nodes, or `None` if it is off. It needs all four of its
    /// flags and a separate peer port.
    fn nodes(&self, peer_listen: Option<SocketAddr>) -> Result<Option<NodeTlsFiles>, ConfigError> {
        let settings =
            (&self.peer_cert, &self.peer_key, &self.peer_ca, &self.cluster_name, peer_listen);
        let (Some(certificate), Some(key), Some(authorities), Some(cluster), Some(_)) = settings
        else {
            let given = [
                ("--peer-cert", self.peer_cert.is_some()),
                ("--peer-key", self.peer_key.is_some()),
                ("--peer-ca", self.peer_ca.is_some()),
                ("--cluster-name", self.cluster_name.is_some()),
            ];
            if self.peer_tls.is_some() && given.iter().all(|(_, is_given)| !is_given) {
                return usage("--peer-tls has no effect without --peer-cert".to_owned());
            }
            refuse_incomplete("TLS between nodes", &given, peer_listen)?;
            return Ok(None);
        };

        Ok(Some(NodeTlsFiles {
            pair: PairFiles { certificate: certificate.clone(), key: key.clone() },
            authorities: authorities.clone(),
            cluster: cluster.clone(),
            allows_plaintext: self.peer_tls == Some(PeerTls::Optional),
        }))
    }
}

/// Refuses an unencrypted port that other machines can reach.
fn refuse_exposed_plaintext(
    files: &TlsFiles,
    addresses: ListenAddresses,
) -> Result<(), ConfigError> {
    const CLIENT_FLAGS: &str = "--cert and --key";
    const PEER_FLAGS: &str = "--peer-cert, --peer-key, --peer-ca and --cluster-name";

    if files.clients.is_none() {
        require_loopback("--listen", addresses.clients, CLIENT_FLAGS)?;
        if let Some(address) = addresses.operators {
            require_loopback("--admin-listen", address, CLIENT_FLAGS)?;
        }
    }
    if files.nodes.is_none()
        && let Some(address) = addresses.nodes
    {
        require_loopback("--peer-listen", address, PEER_FLAGS)?;
    }
    Ok(())
}

/// Fails unless an unencrypted port is on loopback. `tls_flags` are the flags that would encrypt
/// it.
fn require_loopback(flag: &str, address: SocketAddr, tls_flags: &str) -> Result<(), ConfigError> {
    if address.ip().is_loopback() {
        return Ok(());
    }
    usage(format!(
        "{flag} {address} is reachable from other machines, and nothing there is encrypted: give {tls_flags}, or pass \
         --insecure-listen if a private network or a proxy protects it"
    ))
}

/// Succeeds if none of the flags for `what` is given, and otherwise names the missing ones. `given`
/// has each flag, and whether it is given.
fn refuse_incomplete(
    what: &str,
    given: &[(&str, bool)],
    peer_listen: Option<SocketAddr>,
) -> Result<(), ConfigError> {
    if given.iter().all(|(_, is_given)| !is_given) {
        return Ok(());
    }

    let peer_port = ("--peer-listen", peer_listen.is_some());
    let missing = given.iter().chain([&peer_port]).filter(|(_, is_given)| !is_given);
    let missing: Vec<&str> = missing.map(|(flag, _)| *flag).collect();
    usage(format!("{what} also needs {}", missing.join(" and ")))
}

fn usage<T>(message: String) -> Result<T, ConfigError> {
    Err(ConfigError::Usage(message))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Flags {
        #[command(flatten)]
        tls: TlsFlags,
    }

    /// Validates `flags` for a node whose ports are in `listen`, separated by spaces: for clients,
    /// for nodes and for operators.
    fn checked(listen: &str, flags: &str) -> Result<TlsFiles, String> {
        let mut addresses = listen.split(' ').map(|at| at.parse().expect("an address"));
        let flags = std::iter::once("jamd").chain(flags.split_whitespace());
        let tls = Flags::try_parse_from(flags).expect("flags").tls;
        let listens = ListenAddresses {
            clients: addresses.next().expect("one at least"),
            nodes: addresses.next(),
            operators: addresses.next(),
        };
        tls.check(listens, false).map_err(|error| error.to_string())
    }

    #[test]
    fn an_incomplete_configuration_is_refused_with_the_missing_flags() {
        const LOOPBACK: &str = "127.0.0.1:7701 127.0.0.1:7801";
        for (listen, flags, expected) in [
            (LOOPBACK, "--cert a", "TLS for clients also needs --key"),
            (LOOPBACK, "--key a", "TLS for clients also needs --cert"),
            ("127.0.0.1:7701", "--cert a --key b", "TLS for clients also needs --peer-listen"),
            (LOOPBACK, "--peer-cert a --peer-key b", "also needs --peer-ca and --cluster-name"),
            (
                LOOPBACK,
                "--cluster-name home",
                "also needs --peer-cert and --peer-key and --peer-ca",
            ),
            (LOOPBACK, "--peer-tls required", "no effect without --peer-cert"),
            (
                LOOPBACK,
                "--peer-cert a --peer-key b --peer-ca c --cluster-name d --peer-tls optional",
                "--peer-token-file",
            ),
        ] {
            let refusal = checked(listen, flags).expect_err(flags);
            assert!(refusal.contains(expected), "{flags}: {refusal}");
        }

        let none = checked(LOOPBACK, "").expect("loopback needs none");
        assert!(none.clients.is_none() && none.nodes.is_none());
    }

    #[test]
    fn an_exposed_port_needs_tls_or_insecure_listen() {
        const CLIENTS: &str = "--cert a --key b";
        const NODES: &str = "--peer-cert a --peer-key b --peer-ca c --cluster-name home";
        for (listen, flags, refused) in [
            ("10.0.0.1:7701", "", Some("--listen 10.0.0.1:7701")),
            ("10.0.0.1:7701 127.0.0.1:7801", "", Some("--listen 10.0.0.1:7701")),
            ("127.0.0.1:7701 10.0.0.1:7801", "", Some("--peer-listen 10.0.0.1:7801")),
            ("10.0.0.1:7701 10.0.0.1:7801", CLIENTS, Some("--peer-listen 10.0.0.1:7801")),
            ("10.0.0.1:7701 10.0.0.1:7801", NODES, Some("--listen 10.0.0.1:7701")),
            ("10.0.0.1:7701 10.0.0.1:7801", "--insecure-listen", None),
            (
                "127.0.0.1:7701 127.0.0.1:7801 10.0.0.1:7901",
                NODES,
                Some("--admin-listen 10.0.0.1:7901"),
            ),
            ("127.0.0.1:7701 127.0.0.1:7801 10.0.0.1:7901", CLIENTS, None),
            ("[::]:7701 [::]:7801", &format!("{CLIENTS} {NODES}"), None),
        ] {
            match (checked(listen, flags), refused) {
                (Ok(_), None) => {}
                (Err(refusal), Some(port)) => {
                    assert!(
                        refusal.starts_with(port) && refusal.contains("--insecure-listen"),
                        "{refusal}"
                    );
                }
                (checked, _) => panic!("{listen} {flags}: {checked:?}"),
            }
        }
    }
}
