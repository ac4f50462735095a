//! Whether nodes are reached over TLS, and how their certificates are verified.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::Args;
use jam_certs::{Fingerprint, certificates};
use jam_link::tls::{Connector, Trust};
use jam_link::{Address, NotAnAddress};
use jam_world::World;

use crate::error::Failure;
use crate::net::met_by_tls::MetByTls;

/// By what nodes are known.
#[derive(Args, Debug, Clone)]
pub struct TlsArgs {
    /// The CA certificate file, for TLS with a private CA [default: the CAs that this machine
    /// trusts]
    #[arg(long, global = true, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// The fingerprint of the nodes' certificate or of its CA, instead of --ca
    #[arg(long, global = true, value_name = "SHA256", conflicts_with = "ca")]
    pub fingerprint: Option<Fingerprint>,
}

/// Nodes as `--servers` takes them: separated by commas or blanks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Servers(pub Vec<Server>);

/// A node, as people write it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    /// Where it listens.
    pub address: Address,
    scheme: Scheme,
}

/// The scheme in front of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scheme {
    None,
    Http,
    Https,
}

impl FromStr for Servers {
    type Err = NotAnAddress;

    fn from_str(text: &str) -> Result<Self, NotAnAddress> {
        let parts = text.split(|c: char| c == ',' || c.is_whitespace());
        parts.filter(|part| !part.is_empty()).map(Server::parse).collect::<Result<_, _>>().map(Self)
    }
}

impl Server {
    /// Parses an address, or an `http` or `https` URL, whose port defaults to that of its scheme.
    fn parse(text: &str) -> Result<Self, NotAnAddress> {
        let (scheme, usual_port, rest) = match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => {
                (Scheme::Https, 443, rest)
            }
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (Scheme::Http, 80, rest),
            _ => return Ok(Self { address: Address::parse(text)?, scheme: Scheme::None }),
        };

        // A path is that of the web page. gRPC is always served at the root.
        let authority = rest.split('/').next().unwrap_or(rest);
        let address = match authority.contains(':') && !authority.ends_with(']') {
            true => Address::parse(authority)?,
            false => Address::parse(&format!("{authority}:{usual_port}"))?,
        };
        Ok(Self { address, scheme })
    }
}

impl TlsArgs {
    /// Returns `world`, with encrypted connections if the flags and the addresses ask for TLS. TLS
    /// applies to all nodes or to none, because each node reports the others' addresses, and none
    /// may lead a client to a connection that can be intercepted.
    pub fn apply_to(
        &self,
        world: World,
        servers: &[Server],
        state_dir: Option<&Path>,
    ) -> Result<World, Failure> {
        if !self.is_wanted(servers)? {
            let addresses: Vec<Address> =
                servers.iter().map(|server| server.address.clone()).collect();
            return match state_dir {
                Some(folder) => MetByTls::allow_plaintext(folder, &addresses).map(|()| world),
                None => Ok(world),
            };
        }

        let config = self.trust()?.config(world.clock.clone());
        let config = config.map_err(|error| {
            Failure::Usage(format!("can't verify the nodes' certificates: {error}"))
        })?;
        let allows_plaintext = false;
        Ok(Connector::new(config, allows_plaintext).apply_to(world))
    }

    /// Whether nodes are reached over TLS.
    pub fn is_wanted(&self, servers: &[Server]) -> Result<bool, Failure> {
        let has = |scheme| servers.iter().any(|server| server.scheme == scheme);
        let has_trust = self.ca.is_some() || self.fingerprint.is_some();
        if has(Scheme::Http) && (has_trust || has(Scheme::Https)) {
            return Err(Failure::Usage(
                "TLS and http:// addresses can't be mixed; write https:// before each of --servers"
                    .to_owned(),
            ));
        }
        if has(Scheme::Https) && has(Scheme::None) && !has_trust {
            return Err(Failure::Usage(
                "write https:// before each of --servers, or before none".to_owned(),
            ));
        }
        Ok(has_trust || has(Scheme::Https))
    }

    fn trust(&self) -> Result<Trust, Failure> {
        if let Some(fingerprint) = self.fingerprint {
            return Ok(Trust::Fingerprint(fingerprint));
        }
        let Some(file) = &self.ca else { return Ok(Trust::System) };

        let unusable =
            |error| Failure::local(format!("can't use the CA in {}", file.display()), error);
        let text = std::fs::read(file).map_err(unusable)?;
        let found = certificates(&text).map_err(|why| unusable(std::io::Error::other(why)))?;
        Ok(Trust::Authorities(found))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers(text: &str) -> Vec<Server> {
        text.parse::<Servers>().expect(text).0
    }

    #[test]
    fn tls_is_used_for_all_nodes_or_for_none() {
        let none = TlsArgs { ca: None, fingerprint: None };
        let some = TlsArgs { ca: None, fingerprint: Some(Fingerprint::of(b"a certificate")) };
        for (text, without, with) in [
            ("a:1,b:2", Some(false), Some(true)),
            ("http://a:1", Some(false), None),
            ("https://a:1,HTTPS://b:2/", Some(true), Some(true)),
            ("https://a:1,b:2", None, Some(true)),
            ("https://a:1,http://b:2", None, None),
        ] {
            assert_eq!(none.is_wanted(&servers(text)).ok(), without, "{text}");
            assert_eq!(some.is_wanted(&servers(text)).ok(), with, "{text}");
        }

        for wrong in ["a", "ftp://a:1", "https://", "https://a:", "https://::1", "https://ann@a"] {
            assert!(wrong.parse::<Servers>().is_err(), "{wrong}");
        }

        for (url, address) in [
            ("https://a", "a:443"),
            ("https://[::1]/", "[::1]:443"),
            ("http://a/jam", "a:80"),
            ("https://a:1/jam/", "a:1"),
        ] {
            assert_eq!(Server::parse(url).expect(url).address.to_string(), address);
        }
    }

    #[test]
    fn a_node_that_was_reached_over_tls_is_not_reached_in_plaintext() {
        let folder = tempfile::tempdir().expect("a folder");
        let none = TlsArgs { ca: None, fingerprint: None };
        let plain = |text| none.apply_to(World::real(), &servers(text), Some(folder.path()));
        assert!(plain("a:1").is_ok());

        let met = ["a:1", "b:2", "127.0.0.1:3"]
            .map(|address| Address::parse(address).expect("an address"));
        MetByTls::load(folder.path()).expect("no list").note(&met).expect("written");
        for text in ["a:1", "c:3,b:2", "http://a:1"] {
            let refusal = plain(text).expect_err(text).to_string();
            assert!(refusal.contains("https://"), "{refusal}");
        }
        assert!(plain("a:2,127.0.0.1:3").is_ok());
    }

    #[test]
    fn an_unreadable_list_allows_plaintext_only_on_loopback() {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::create_dir(folder.path().join("met-by-tls")).expect("created");
        let none = TlsArgs { ca: None, fingerprint: None };
        let plain = |text| none.apply_to(World::real(), &servers(text), Some(folder.path()));

        let refusal = plain("a:1").expect_err("the list may name it").to_string();
        assert!(refusal.contains("met-by-tls"), "{refusal}");
        assert!(plain("127.0.0.1:3").is_ok());
    }
}
