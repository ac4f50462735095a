//! Encrypted connections, in memory.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jam_certs::{Authority, ClusterName, Fingerprint, Issued, Pair, certificates};
use jam_link::tls::{Accepted, Acceptor, Connector, NodeIdentity, Trust, server_config};
use jam_world::{Clock, Stream, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

const DAY: Duration = Duration::from_secs(24 * 3600);

/// This machine's clocks, with the time of day moved forward.
#[derive(Debug)]
struct Later(Arc<dyn Clock>, Duration);

impl Clock for Later {
    fn raw_ns(&self) -> i64 {
        self.0.raw_ns()
    }

    fn mono_ns(&self) -> i64 {
        self.0.mono_ns()
    }

    fn boottime_ns(&self) -> i64 {
        self.0.boottime_ns()
    }

    fn wall(&self) -> SystemTime {
        self.0.wall() + self.1
    }

    fn boot_id(&self) -> String {
        self.0.boot_id()
    }
}

fn later(time: Duration) -> Arc<dyn Clock> {
    Arc::new(Later(World::real().clock, time))
}

/// A CA, and the text of its certificate.
fn authority(cluster: &str) -> (Authority, String) {
    let (authority, kept) = Authority::make(name(cluster), SystemTime::now()).expect("a CA");
    (authority, kept.certificate)
}

fn name(cluster: &str) -> ClusterName {
    cluster.parse().expect("a name")
}

fn issue(authority: &Authority, node_id: u64) -> Issued {
    let hosts = ["host1".to_owned(), "10.0.0.1".to_owned()];
    authority.issue(node_id, &hosts, 10 * DAY, SystemTime::now()).expect("a certificate")
}

fn pair(issued: &Issued) -> Pair {
    let certificate = &issued.pair.certificate;
    let key = &issued.pair.key;
    Pair::parse(certificate.as_bytes(), key.as_bytes(), SystemTime::now()).expect("a pair")
}

fn identity(authority: &Authority, trusted: &[&String], cluster: &str) -> NodeIdentity {
    let trusted = trusted.iter().flat_map(|text| certificates(text.as_bytes()).expect("a CA"));
    NodeIdentity {
        pair: pair(&issue(authority, 3)),
        authorities: trusted.collect(),
        cluster: name(cluster),
    }
}

/// Connects and sends a greeting. Returns the text that the server received, and the node that it
/// identified.
async fn handshake(
    acceptor: &Acceptor,
    connector: Arc<Connector>,
    address: &str,
) -> Result<String, String> {
    let (here, there) = duplex(64 << 10);
    let net = connector.apply_to(World::real()).net;

    let server_side = async {
        let Accepted { mut stream, node } =
            acceptor.accept(Box::new(there)).await.map_err(|error| error.to_string())?;
        let mut received = String::new();
        stream.read_to_string(&mut received).await.map_err(|error| error.to_string())?;
        Ok::<_, String>(format!(
            "{received} {}",
            node.map_or("nobody".to_owned(), |node| node.to_string())
        ))
    };
    let client_side = async {
        let stream = net.secure(address.to_owned(), Box::new(here)).await;
        let mut stream = stream.map_err(|error| error.to_string())?.ok_or("plaintext")?;
        stream.write_all(b"hello").await.map_err(|error| error.to_string())?;
        stream.shutdown().await.map_err(|error| error.to_string())?;
        // It stays open until the other side has read it.
        Ok::<_, String>(stream)
    };

    let (server_side, client_side) = tokio::join!(server_side, client_side);
    client_side?;
    server_side
}

#[tokio::test]
async fn nodes_of_one_cluster_authenticate_each_other() {
    let (home, home_ca) = authority("home");
    let (other, other_ca) = authority("home");
    let (away, away_ca) = authority("away");
    let usual = || identity(&home, &[&home_ca], "home");

    for (called, calls, time, wanted) in [
        (usual(), usual(), Duration::ZERO, Ok("hello jam://home/node/3")),
        // While the CA is changed, every node trusts both.
        (
            identity(&home, &[&home_ca, &other_ca], "home"),
            identity(&other, &[&other_ca, &home_ca], "home"),
            Duration::ZERO,
            Ok("hello jam://home/node/3"),
        ),
        (
            usual(),
            identity(&other, &[&other_ca, &home_ca], "home"),
            Duration::ZERO,
            Err("UnknownIssuer"),
        ),
        (
            identity(&other, &[&other_ca, &home_ca], "home"),
            usual(),
            Duration::ZERO,
            Err("a CA that is not trusted"),
        ),
        // One CA for two clusters.
        (
            identity(&home, &[&home_ca, &away_ca], "home"),
            identity(&away, &[&home_ca, &away_ca], "away"),
            Duration::ZERO,
            Err("another cluster"),
        ),
        (usual(), usual(), 11 * DAY, Err("has expired")),
    ] {
        let called = called.configs(later(time)).expect("both ends").server;
        let calls = calls.configs(later(time)).expect("both ends").client;
        let acceptor = Acceptor::new(called, false);
        let connector = Connector::new(calls, false);
        match (handshake(&acceptor, connector, "10.0.0.9:7801").await, wanted) {
            (Ok(heard), Ok(wanted)) => assert_eq!(heard, wanted),
            (Err(why), Err(wanted)) => assert!(why.contains(wanted), "{why}"),
            (outcome, wanted) => panic!("{outcome:?} and not {wanted:?}"),
        }
    }

    let untrusted = identity(&home, &[&other_ca], "home").configs(World::real().clock);
    assert!(untrusted.is_err(), "no other node would take it");
}

#[tokio::test]
async fn clients_verify_nodes_by_the_configured_ca_or_fingerprint() {
    let (home, home_ca) = authority("home");
    let (_, other_ca) = authority("home");
    let node = issue(&home, 1);
    let certificates = |text: &String| certificates(text.as_bytes()).expect("a certificate");
    let fingerprint = |text: &String| Trust::Fingerprint(Fingerprint::of(&certificates(text)[0]));
    let clock = World::real().clock;
    let config = server_config(&pair(&node), clock.clone()).expect("a server configuration");
    let acceptor = Acceptor::new(config, false);

    for (trust, address, refusal) in [
        (Trust::Authorities(certificates(&home_ca)), "host1:7701", None),
        (Trust::Authorities(certificates(&home_ca)), "10.0.0.1:7701", None),
        (Trust::Authorities(certificates(&home_ca)), "host2:7701", Some("for other names")),
        (
            Trust::Authorities(certificates(&other_ca)),
            "host1:7701",
            Some("a CA that is not trusted"),
        ),
        (fingerprint(&home_ca), "host1:7701", None),
        (fingerprint(&home_ca), "host2:7701", Some("for other names")),
        (fingerprint(&node.pair.certificate), "host2:7701", None),
        (fingerprint(&other_ca), "host1:7701", Some("a CA that is not trusted")),
    ] {
        let connector = Connector::new(trust.config(clock.clone()).expect("a CA"), false);
        match (handshake(&acceptor, connector, address).await, refusal) {
            (Ok(heard), None) => assert_eq!(heard, "hello nobody"),
            (Err(why), Some(refusal)) => assert!(why.contains(refusal), "{why}"),
            (outcome, refusal) => panic!("{address}: {outcome:?} and not {refusal:?}"),
        }
    }
}

#[tokio::test]
async fn plaintext_is_accepted_only_where_it_is_allowed() {
    let (home, home_ca) = authority("home");
    let configs =
        || identity(&home, &[&home_ca], "home").configs(World::real().clock).expect("both ends");
    for allowed in [true, false] {
        let acceptor = Acceptor::new(configs().server, allowed);
        let (mut here, there) = duplex(64 << 10);
        here.write_all(b"PRI * HTTP/2.0").await.expect("sent");
        here.shutdown().await.expect("sent");
        let accepted = acceptor.accept(Box::new(there)).await;
        assert_eq!(accepted.is_ok(), allowed);
        if let Ok(Accepted { mut stream, node }) = accepted {
            let mut received = String::new();
            stream.read_to_string(&mut received).await.expect("all of it");
            assert_eq!((received.as_str(), node), ("PRI * HTTP/2.0", None));
        }

        // TLS is accepted either way.
        let connector = Connector::new(configs().client, false);
        assert!(handshake(&acceptor, connector, "host1:1").await.is_ok());

        // A server without TLS.
        let connector = Connector::new(configs().client, allowed);
        let (here, mut there) = duplex(64 << 10);
        there.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.expect("sent");
        let net = connector.apply_to(World::real()).net;
        let here: Stream = Box::new(here);
        match net.secure("host1:1".to_owned(), here).await {
            Ok(stream) => {
                assert!(allowed && stream.is_none(), "it is to be connected to once more")
            }
            Err(error) => {
                assert!(!allowed && error.to_string().contains("does not use TLS"), "{error}")
            }
        }
    }
}
