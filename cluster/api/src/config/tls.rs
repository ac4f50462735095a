//! Flags that say how connections are encrypted, checked against each other.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::ValueEnum;
use jam_certs::ClusterName;

use super::ConfigError;

/// Where a node listens, and for whom.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listens {
    /// For nodes as well, if they have no address of their own.
    pub clients: SocketAddr,
    /// For other nodes.
    pub nodes: Option<SocketAddr>,
    /// For operators.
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

/// The files of certificates. Without them, nothing is encrypted.
#[derive(Clone, Debug, Default)]
pub struct TlsFiles {
    /// For the door of clients.
    pub clients: Option<PairFiles>,
    /// For the door of nodes.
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

/// What a node shows to others, and by what it knows them.
#[derive(Clone, Debug)]
pub struct NodeTlsFiles {
    /// Its own.
    pub pair: PairFiles,
    /// The CAs that it trusts.
    pub authorities: PathBuf,
    /// The cluster that certificates must name.
    pub cluster: ClusterName,
    /// Whether nodes without TLS are taken too.
    pub allows_plaintext: bool,
}

impl TlsFlags {
    /// What they say together.
    pub(super) fn check(
        &self,
        listens: Listens,
        has_peer_tokens: bool,
    ) -> Result<TlsFiles, ConfigError> {
        let files =
            TlsFiles { clients: self.clients(listens.nodes)?, nodes: self.nodes(listens.nodes)? };
        if files.nodes.as_ref().is_some_and(|nodes| nodes.allows_plaintext) && !has_peer_tokens {
            return usage(
                "--peer-tls optional accepts nodes by their peer token until all have certificates; give the \
                 --peer-token-file of this cluster, or leave it out"
                    .to_owned(),
            );
        }
        let plain = [
            Some(("--listen", listens.clients, "--cert and --key"))
                .filter(|_| files.clients.is_none()),
            listens
                .operators
                .filter(|_| files.clients.is_none())
                .map(|at| ("--admin-listen", at, "--cert and --key")),
            listens.nodes.filter(|_| files.nodes.is_none()).map(|at| {
                ("--peer-listen", at, "--peer-cert, --peer-key, --peer-ca and --cluster-name")
            }),
        ];
        match plain.into_iter().flatten().find(|(_, at, _)| !at.ip().is_loopback()) {
            Some((flag, at, wanted)) if !self.insecure_listen => usage(format!(
                "{flag} {at} is reachable from other machines, and nothing there is encrypted: give {wanted}, or pass \
                 --insecure-listen if a private network or a proxy protects it"
            )),
            _ => Ok(files),
        }
    }

    fn clients(&self, peer_listen: Option<SocketAddr>) -> Result<Option<PairFiles>, ConfigError> {
        let (Some(certificate), Some(key), Some(_)) = (&self.cert, &self.key, peer_listen) else {
            let given = [("--cert", self.cert.is_some()), ("--key", self.key.is_some())];
            return incomplete("TLS for clients", &given, peer_listen).map(|()| None);
        };
        Ok(Some(PairFiles { certificate: certificate.clone(), key: key.clone() }))
    }

    fn nodes(&self, peer_listen: Option<SocketAddr>) -> Result<Option<NodeTlsFiles>, ConfigError> {
        let given =
            (&self.peer_cert, &self.peer_key, &self.peer_ca, &self.cluster_name, peer_listen);
        let (Some(certificate), Some(key), Some(authorities), Some(cluster), Some(_)) = given
        else {
            let given = [
                ("--peer-cert", self.peer_cert.is_some()),
                ("--peer-key", self.peer_key.is_some()),
                ("--peer-ca", self.peer_ca.is_some()),
                ("--cluster-name", self.cluster_name.is_some()),
            ];
            if self.peer_tls.is_some() && given.iter().all(|(_, given)| !given) {
                return usage("--peer-tls has no effect without --peer-cert".to_owned());
            }
            return incomplete("TLS between nodes", &given, peer_listen).map(|()| None);
        };
        Ok(Some(NodeTlsFiles {
            pair: PairFiles { certificate: certificate.clone(), key: key.clone() },
            authorities: authorities.clone(),
            cluster: cluster.clone(),
            allows_plaintext: self.peer_tls == Some(PeerTls::Optional),
        }))
    }
}

/// Nothing was given, or what is missing is named.
fn incomplete(
    what: &str,
    given: &[(&str, bool)],
    peer_listen: Option<SocketAddr>,
) -> Result<(), ConfigError> {
    if given.iter().all(|(_, given)| !given) {
        return Ok(());
    }
    let door = ("--peer-listen", peer_listen.is_some());
    let missing = given.iter().chain([&door]).filter(|(_, given)| !given);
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

    /// What comes of flags where these addresses are listened at; the second is for nodes, the
    /// third for operators.
    fn checked(listen: &str, flags: &str) -> Result<TlsFiles, String> {
        let mut addresses = listen.split(' ').map(|at| at.parse().expect("an address"));
        let flags = std::iter::once("jamd").chain(flags.split_whitespace());
        let tls = Flags::try_parse_from(flags).expect("flags").tls;
        let listens = Listens {
            clients: addresses.next().expect("one at least"),
            nodes: addresses.next(),
            operators: addresses.next(),
        };
        tls.check(listens, false).map_err(|error| error.to_string())
    }

    #[test]
    fn half_a_configuration_is_refused_with_what_is_missing() {
        const NEAR: &str = "127.0.0.1:7701 127.0.0.1:7801";
        for (listen, flags, said) in [
            (NEAR, "--cert a", "TLS for clients also needs --key"),
            (NEAR, "--key a", "TLS for clients also needs --cert"),
            ("127.0.0.1:7701", "--cert a --key b", "TLS for clients also needs --peer-listen"),
            (NEAR, "--peer-cert a --peer-key b", "also needs --peer-ca and --cluster-name"),
            (NEAR, "--cluster-name home", "also needs --peer-cert and --peer-key and --peer-ca"),
            (NEAR, "--peer-tls required", "no effect without --peer-cert"),
            (
                NEAR,
                "--peer-cert a --peer-key b --peer-ca c --cluster-name d --peer-tls optional",
                "--peer-token-file",
            ),
        ] {
            let refusal = checked(listen, flags).expect_err(flags);
            assert!(refusal.contains(said), "{flags}: {refusal}");
        }
        let none = checked(NEAR, "").expect("loopback needs none");
        assert!(none.clients.is_none() && none.nodes.is_none());
    }

    #[test]
    fn what_others_can_reach_is_encrypted_or_said_to_be_protected() {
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
                (Err(refusal), Some(door)) => {
                    assert!(
                        refusal.starts_with(door) && refusal.contains("--insecure-listen"),
                        "{refusal}"
                    );
                }
                (checked, _) => panic!("{listen} {flags}: {checked:?}"),
            }
        }
    }
}
