//! Flags that say who may come in, checked against each other.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use http::uri::{Scheme, Uri};
use jam_engine::net::credential::PeerTokens;
use jam_people::Settings;

use super::{ConfigError, TlsFiles, exposure};
use crate::config::origins::{HostNames, WebOrigins};
use crate::server::{Proxies, STRANGERS_MAX};

/// Who may come in, as flags.
#[derive(Clone, Debug, clap::Args)]
pub struct AccessFlags {
    /// Require a login or the token of --token-file, even over loopback [default: required if other
    /// machines can reach the node]
    #[arg(long)]
    pub require_login: bool,
    /// Let anybody create an account [default: by invitation only]
    #[arg(long)]
    pub open_registration: bool,
    /// The URL of a CDN in front of this node: authorized listeners get signed song URLs there
    #[arg(long, value_name = "URL", value_parser = public_url)]
    pub cdn_url: Option<Uri>,
    /// A file with a token that lets clients in without a login, under any name
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// A file with a token that gives access to /metrics only, for a metrics collector
    #[arg(long, value_name = "FILE")]
    pub metrics_token_file: Option<PathBuf>,
    /// A file with the tokens that nodes must present, one on each line: this node sends the first,
    /// and accepts all
    #[arg(long, value_name = "FILE")]
    pub peer_token_file: Option<PathBuf>,
    /// Also accept nodes without a peer token, until all nodes of the cluster have one
    #[arg(long)]
    pub peer_token_optional: bool,
    /// A URL at which people reach this node, besides its addresses; may be given several times
    #[arg(long, value_name = "URL", value_delimiter = ',', value_parser = page_url)]
    pub public_url: Vec<Uri>,
    /// The browser-facing URLs of all nodes: a page fails over to the next one when it loses its
    /// node [default: --public-url, or else the addresses that the nodes advertise]
    #[arg(long, value_name = "URL,…", value_delimiter = ',', value_parser = page_url)]
    pub web_origins: Vec<Uri>,
    /// Proxies in front of this node, as addresses or networks: they are trusted to report the
    /// client's address (X-Forwarded-For, or the PROXY protocol, version 2)
    #[arg(long, value_name = "CIDR,…", default_value = "", hide_default_value = true)]
    pub trusted_proxies: Proxies,
    /// How many unauthenticated connections one address (or one IPv6 /64) may have at a time
    /// [default: any that are free]
    #[arg(long, value_name = "N", value_parser = strangers)]
    pub strangers_per_address: Option<usize>,
}

/// A port that a node listens on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Door {
    /// The flag that opens it.
    pub flag: &'static str,
    /// What the flag means.
    pub at: SocketAddr,
    /// Nodes would come in there by nothing but a peer token.
    pub wants_peer_tokens: bool,
    /// Proxies may stand in front of it.
    pub takes_proxies: bool,
}

/// Who may come in.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Nobody comes in who presents nothing.
    pub requires_login: bool,
    /// What else the flags say about people.
    pub people: Settings,
    /// What lets clients in without a login.
    pub token: Option<String>,
    /// What opens the metrics, besides that.
    pub metrics_token: Option<String>,
    /// What nodes must present. `None`: they come from this machine.
    pub peer_tokens: Option<PeerTokens>,
    /// Whether nodes without a peer token are taken too.
    pub peer_token_optional: bool,
    /// The names that browsers and the like may ask for.
    pub host_names: HostNames,
    /// Where browsers reach the nodes.
    pub web_origins: WebOrigins,
    /// The proxies that are believed.
    pub proxies: Proxies,
    /// Connections of one address that have shown nothing yet. `None`: the default.
    pub strangers_per_address: Option<usize>,
    /// How connections are encrypted.
    pub tls: TlsFiles,
}

impl AccessFlags {
    /// Reads the files. `names`: the addresses that this node has by its other flags.
    pub(super) fn check<'a>(
        &'a self,
        names: impl IntoIterator<Item = &'a str>,
        doors: impl IntoIterator<Item = Door>,
        open_access: bool,
    ) -> Result<Access, ConfigError> {
        let usage = |message: String| Err(ConfigError::Usage(message));
        let mut requires_login = false;
        for door in doors {
            requires_login |= self.check_door(door)?;
        }
        if !requires_login && !open_access && self.public_url.iter().any(exposure::is_public) {
            requires_login = true;
            if self.token_file.is_none() {
                tracing::warn!(
                    "--public-url is public, so clients need a login, and other nodes need a --peer-token-file or certificates; \
                     --open-access serves everybody without credentials"
                );
            }
        }
        if self.peer_token_optional && self.peer_token_file.is_none() {
            return usage(
                "--peer-token-optional has no effect without --peer-token-file".to_owned(),
            );
        }
        let token = self.token_file.as_deref().map(token).transpose()?;
        let peer_tokens = self.peer_token_file.as_deref().map(peer_tokens).transpose()?;
        if let (Some(token), Some(peers)) = (&token, &peer_tokens)
            && peers.all().contains(token)
        {
            return usage(
                "a token in --peer-token-file is the one in --token-file: any client could impersonate a node; give \
                 the nodes another one"
                    .to_owned(),
            );
        }
        let metrics_token =
            self.metrics_token(requires_login, token.as_deref(), peer_tokens.as_ref())?;
        let named = || self.public_url.iter().chain(&self.web_origins);
        let public = named().chain(&self.cdn_url).filter_map(|url| Some(url.authority()?.as_str()));
        let base = |url: &Uri| url.to_string().trim_end_matches('/').to_owned();
        Ok(Access {
            requires_login,
            people: Settings {
                open_registration: self.open_registration,
                public_url: self.public_url.first().map(base),
                cdn_url: self.cdn_url.as_ref().map(base),
            },
            token,
            metrics_token,
            peer_tokens,
            peer_token_optional: self.peer_token_optional,
            host_names: HostNames::of(names.into_iter().chain(public)),
            web_origins: WebOrigins {
                named: named().map(|url| origin(url) + url.path().trim_end_matches('/')).collect(),
                is_tls: false,
            },
            proxies: self.trusted_proxies.clone(),
            strangers_per_address: self.strangers_per_address,
            tls: TlsFiles::default(),
        })
    }

    fn metrics_token(
        &self,
        requires_login: bool,
        client_token: Option<&str>,
        peer_tokens: Option<&PeerTokens>,
    ) -> Result<Option<String>, ConfigError> {
        let usage = |message: &str| Err(ConfigError::Usage(message.to_owned()));
        let Some(path) = &self.metrics_token_file else { return Ok(None) };
        if client_token.is_none() && !requires_login {
            return usage(
                "--metrics-token-file has no effect without --token-file or --require-login: every program on this machine may read the \
                 metrics",
            );
        }
        let token = token(path)?;
        if client_token == Some(&token)
            || peer_tokens.is_some_and(|peers| peers.all().contains(&token))
        {
            return usage(
                "the token in --metrics-token-file gives access to more than the metrics; make another one with `openssl rand -hex 32`",
            );
        }
        Ok(Some(token))
    }

    /// Whether a door needs logins. What a proxy on this machine passes on may look as if it came
    /// from here, so that counts for nothing behind one.
    fn check_door(&self, door: Door) -> Result<bool, ConfigError> {
        let Door { flag, at, .. } = door;
        let is_proxied = door.takes_proxies && self.trusted_proxies != Proxies::default();
        let (whom, instead) = match (at.ip().is_loopback(), is_proxied) {
            (false, _) => ("other machines", "listen on 127.0.0.1"),
            (true, true) => ("other machines through --trusted-proxies", "leave those out"),
            _ if self.require_login => ("programs without a login", "leave out --require-login"),
            _ => return Ok(false),
        };
        if self.peer_token_file.is_none() && door.wants_peer_tokens {
            return Err(ConfigError::Usage(format!(
                "{flag} {at} is reachable from {whom}, and without a --peer-token-file any of them could \
                 impersonate a node: make one with `openssl rand -hex 32`, give it to all nodes, or {instead}"
            )));
        }
        Ok(true)
    }
}

fn strangers(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=STRANGERS_MAX).contains(count));
    count.ok_or_else(|| format!("'{text}' must be a number from 1 to {STRANGERS_MAX}"))
}

fn read(what: &str, path: &Path) -> Result<String, ConfigError> {
    jam_files::settings::read(path).map_err(|error| {
        ConfigError::File(format!("can't read the {what} file {}: {error}", path.display()))
    })
}

fn token(path: &Path) -> Result<String, ConfigError> {
    let text = read("token", path)?;
    let token = text.trim();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(ConfigError::File(format!(
            "the token file {} must hold one line of visible ASCII characters",
            path.display()
        )));
    }
    Ok(token.to_owned())
}

fn peer_tokens(path: &Path) -> Result<PeerTokens, ConfigError> {
    read("peer token", path)?.parse().map_err(|why| {
        ConfigError::File(format!("the peer token file {} can't be used: {why}", path.display()))
    })
}

fn public_url(text: &str) -> Result<Uri, String> {
    let url = text.parse::<Uri>().ok();
    let url = url.filter(|url| {
        let web = [Some(&Scheme::HTTP), Some(&Scheme::HTTPS)];
        web.contains(&url.scheme()) && url.host().is_some_and(|host| !host.is_empty())
    });
    url.ok_or_else(|| format!("'{text}' must look like http://jam.example.net:7701"))
}

/// The node removes the path from requests, so it must not be one of the node's own. It also
/// becomes part of a cookie.
fn page_url(text: &str) -> Result<Uri, String> {
    let url = public_url(text)?;
    let parts = Vec::from_iter(url.path().trim_end_matches('/').split('/').skip(1));
    let is_plain = |part: &&str| {
        !matches!(*part, "" | "." | "..")
            && part.bytes().all(|it| it.is_ascii_alphanumeric() || b"-._~%".contains(&it))
    };
    let is_taken = |first: &&str| {
        matches!(*first, "web" | "audio" | "j" | "metrics" | "livez" | "readyz")
            || first.starts_with("jam.")
    };
    if parts.first().is_some_and(is_taken) || !parts.iter().all(is_plain) {
        return Err(format!(
            "a node can't be served under {}; choose a path such as /jam",
            url.path()
        ));
    }
    Ok(url)
}

/// As a browser writes it: in lower case, without a path or the scheme's usual port.
fn origin(url: &Uri) -> String {
    let (scheme, host) = (url.scheme_str().unwrap_or_default(), url.host().unwrap_or_default());
    let port = match (scheme, url.port_u16()) {
        ("http", Some(80)) | ("https", Some(443)) | (_, None) => String::new(),
        (_, Some(port)) => format!(":{port}"),
    };
    format!("{scheme}://{host}{port}").to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Parser)]
    struct Flags {
        #[command(flatten)]
        access: AccessFlags,
    }

    const PEER_TOKEN: &str = "a-token-that-only-nodes-know";

    /// What comes of flags, which may name these files, on this address.
    fn checked(listen: &str, flags: &str) -> Result<Access, ConfigError> {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, text) in [
            ("token", "open-sesame-open-sesame\n".to_owned()),
            ("peers", format!("# nodes\n{PEER_TOKEN}\n")),
            ("same", "open-sesame-open-sesame\n".to_owned()),
            ("peer", PEER_TOKEN.to_owned()),
            ("short", "secret\n".to_owned()),
        ] {
            std::fs::write(folder.path().join(name), text).expect("a file");
        }
        let flags = flags.replace('@', &format!("{}/", folder.path().display()));
        let flags = std::iter::once("jamd").chain(flags.split_whitespace());
        let flags = Flags::try_parse_from(flags).expect("flags");
        let at = listen.parse().expect("an address");
        let door = Door { flag: "--listen", at, wants_peer_tokens: true, takes_proxies: true };
        flags.access.check([listen, "host1:7701"], [door], false)
    }

    #[test]
    fn an_open_door_wants_logins_and_a_peer_token() {
        let far = "10.0.0.1:7701";
        for (flags, said) in [
            ("", "without a --peer-token-file"),
            ("--token-file @token", "without a --peer-token-file"),
            ("--token-file @token --peer-token-file @same", "give the nodes another one"),
        ] {
            let refusal = checked(far, flags).expect_err(flags);
            assert!(matches!(refusal, ConfigError::Usage(_)), "{refusal}");
            assert!(refusal.to_string().contains(said), "{refusal}");
        }
        let access = checked(far, "--token-file @token --peer-token-file @peers").expect("both");
        assert_eq!(access.peer_tokens.expect("tokens").first(), PEER_TOKEN);
        assert!(!access.peer_token_optional);
        let access = checked("127.0.0.1:7701", "").expect("loopback needs none");
        assert!(access.token.is_none() && access.peer_tokens.is_none() && !access.requires_login);
        assert!(checked(far, "--peer-token-file @peers").expect("accounts").requires_login);
        assert!(checked("127.0.0.1:7701", "--require-login").is_err());
    }

    #[test]
    fn a_door_behind_a_proxy_is_an_open_one() {
        let near = |flags| {
            let checked = checked("127.0.0.1:7701", &format!("--trusted-proxies 10.0.0.1 {flags}"));
            checked.map(|_| ()).map_err(|refusal| refusal.to_string())
        };
        for (flags, said) in [
            ("", "through --trusted-proxies, and without"),
            ("--token-file @token", "without a --peer-token-file"),
        ] {
            let refusal = near(flags).expect_err(flags);
            assert!(refusal.contains(said), "{refusal}");
        }
        assert_eq!(near("--token-file @token --peer-token-file @peers"), Ok(()));
    }

    #[test]
    fn files_that_hold_no_tokens_are_named() {
        let near = "127.0.0.1:7701";
        for (flags, said) in [
            ("--peer-token-file @none", "can't read the peer token file"),
            ("--peer-token-file @short", "openssl rand"),
            ("--peer-token-optional", "no effect without --peer-token-file"),
            ("--metrics-token-file @short", "no effect without --token-file"),
            (
                "--token-file @token --metrics-token-file @same",
                "gives access to more than the metrics",
            ),
            (
                "--token-file @token --peer-token-file @peers --metrics-token-file @peer",
                "gives access to more than the metrics",
            ),
        ] {
            let refusal = checked(near, flags).expect_err(flags).to_string();
            assert!(refusal.contains(said), "{refusal}");
        }
    }

    #[test]
    fn a_public_url_has_a_host() {
        for wrong in ["jam.example.net", "ftp://jam", "http://", "/j"] {
            assert!(public_url(wrong).expect_err(wrong).contains("must look like"));
        }
        let flags = "--public-url http://jam.local:7701 --public-url https://jam.example.net";
        let access = checked("127.0.0.1:7701", flags).expect("flags");
        let names = ["127.0.0.1:7701", "host1:7701", "jam.local:1", "jam.example.net"];
        assert_eq!(access.host_names, HostNames::of(names));
        let access = checked("127.0.0.1:7701", "--web-origins https://A.net:443/,http://b.net:81");
        assert_eq!(access.expect("flags").web_origins.named, ["https://a.net", "http://b.net:81"]);
    }
}
