//! The flags for authentication, and their validation.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use http::uri::{Scheme, Uri};
use jam_engine::net::credential::PeerTokens;
use jam_people::Settings;

use super::{ConfigError, TlsFiles, exposure};
use crate::config::origins::{HostNames, WebOrigins};
use crate::server::{Proxies, UNAUTHENTICATED_MAX};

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
    #[arg(long, value_name = "N", value_parser = unauthenticated_limit)]
    pub strangers_per_address: Option<usize>,
}

/// A port that a node listens on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Port {
    /// The flag that opens it.
    pub flag: &'static str,
    /// The resolved value of that flag.
    pub address: SocketAddr,
    /// Whether only a peer token could authenticate other nodes on this port.
    pub needs_peer_token: bool,
    /// Whether `--trusted-proxies` applies to this port.
    pub allows_proxies: bool,
}

/// The validated settings for authentication and encryption.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Whether requests without credentials are refused.
    pub requires_login: bool,
    /// The settings for accounts and public URLs.
    pub people: Settings,
    /// The token that admits clients without a login.
    pub token: Option<String>,
    /// A further token, which gives access to the metrics only.
    pub metrics_token: Option<String>,
    /// The tokens that other nodes must present, if `--peer-token-file` is given.
    pub peer_tokens: Option<PeerTokens>,
    /// Whether nodes without a peer token are accepted too.
    pub peer_token_optional: bool,
    /// The host names that HTTP requests may use.
    pub host_names: HostNames,
    /// The URLs at which browsers reach the nodes.
    pub web_origins: WebOrigins,
    /// The proxies that are trusted to report a client's address.
    pub proxies: Proxies,
    /// The maximum number of unauthenticated connections from one address. `None` selects the
    /// default.
    pub strangers_per_address: Option<usize>,
    /// The certificate files.
    pub tls: TlsFiles,
}

impl AccessFlags {
    /// Validates the flags and reads the token files. `names` are the addresses that the other
    /// flags give this node. The caller fills in the TLS settings.
    pub(super) fn check<'a>(
        &'a self,
        names: impl IntoIterator<Item = &'a str>,
        ports: impl IntoIterator<Item = Port>,
        open_access: bool,
    ) -> Result<Access, ConfigError> {
        let usage = |message: String| Err(ConfigError::Usage(message));
        let requires_login = self.requires_login(ports, open_access)?;
        if self.peer_token_optional && self.peer_token_file.is_none() {
            return usage(
                "--peer-token-optional has no effect without --peer-token-file".to_owned(),
            );
        }

        let token = self.token_file.as_deref().map(read_token).transpose()?;
        let peer_tokens = self.peer_token_file.as_deref().map(read_peer_tokens).transpose()?;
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

        let page_urls = || self.public_url.iter().chain(&self.web_origins);
        let public_hosts =
            page_urls().chain(&self.cdn_url).filter_map(|url| Some(url.authority()?.as_str()));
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
            host_names: HostNames::of(names.into_iter().chain(public_hosts)),
            web_origins: WebOrigins {
                named: page_urls()
                    .map(|url| origin(url) + url.path().trim_end_matches('/'))
                    .collect(),
                is_tls: false,
            },
            proxies: self.trusted_proxies.clone(),
            strangers_per_address: self.strangers_per_address,
            tls: TlsFiles::default(),
        })
    }

    /// Validates each port, and returns whether clients must log in.
    fn requires_login(
        &self,
        ports: impl IntoIterator<Item = Port>,
        open_access: bool,
    ) -> Result<bool, ConfigError> {
        let mut has_exposed_port = false;
        for port in ports {
            has_exposed_port |= self.check_port(port)?;
        }
        if has_exposed_port {
            return Ok(true);
        }

        let has_public_url = !open_access && self.public_url.iter().any(exposure::is_public);
        if has_public_url && self.token_file.is_none() {
            tracing::warn!(
                "--public-url is public, so clients need a login, and other nodes need a --peer-token-file or certificates; \
                 --open-access serves everybody without credentials"
            );
        }
        Ok(has_public_url)
    }

    /// Reads the metrics token, which must differ from the tokens that grant more.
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

        let token = read_token(path)?;
        if client_token == Some(&token)
            || peer_tokens.is_some_and(|peers| peers.all().contains(&token))
        {
            return usage(
                "the token in --metrics-token-file gives access to more than the metrics; make another one with `openssl rand -hex 32`",
            );
        }
        Ok(Some(token))
    }

    /// Returns whether a port needs logins, and refuses one that lacks a necessary peer token.
    /// Loopback is no protection behind a proxy, because the requests that it forwards may look
    /// local.
    fn check_port(&self, port: Port) -> Result<bool, ConfigError> {
        let Port { flag, address, .. } = port;
        let is_proxied = port.allows_proxies && self.trusted_proxies != Proxies::default();
        let (callers, alternative) = match (address.ip().is_loopback(), is_proxied) {
            (false, _) => ("other machines", "listen on 127.0.0.1"),
            (true, true) => ("other machines through --trusted-proxies", "leave those out"),
            _ if self.require_login => ("programs without a login", "leave out --require-login"),
            _ => return Ok(false),
        };

        if self.peer_token_file.is_none() && port.needs_peer_token {
            return Err(ConfigError::Usage(format!(
                "{flag} {address} is reachable from {callers}, and without a --peer-token-file any of them could \
                 impersonate a node: make one with `openssl rand -hex 32`, give it to all nodes, or {alternative}"
            )));
        }
        Ok(true)
    }
}

fn unauthenticated_limit(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=UNAUTHENTICATED_MAX).contains(count));
    count.ok_or_else(|| format!("'{text}' must be a number from 1 to {UNAUTHENTICATED_MAX}"))
}

fn read(what: &str, path: &Path) -> Result<String, ConfigError> {
    jam_files::settings::read(path).map_err(|error| {
        ConfigError::File(format!("can't read the {what} file {}: {error}", path.display()))
    })
}

fn read_token(path: &Path) -> Result<String, ConfigError> {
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

fn read_peer_tokens(path: &Path) -> Result<PeerTokens, ConfigError> {
    read("peer token", path)?.parse().map_err(|why| {
        ConfigError::File(format!("the peer token file {} can't be used: {why}", path.display()))
    })
}

/// Parses an HTTP or HTTPS URL that has a host.
fn public_url(text: &str) -> Result<Uri, String> {
    let is_web_url = |url: &Uri| {
        let web_schemes = [Some(&Scheme::HTTP), Some(&Scheme::HTTPS)];
        web_schemes.contains(&url.scheme()) && url.host().is_some_and(|host| !host.is_empty())
    };
    let url = text.parse::<Uri>().ok().filter(is_web_url);
    url.ok_or_else(|| format!("'{text}' must look like http://jam.example.net:7701"))
}

/// Parses a URL of the web app. The node strips its path from requests, so the path must not be one
/// of the node's own. It must also be plain, because it becomes part of a cookie.
fn page_url(text: &str) -> Result<Uri, String> {
    let url = public_url(text)?;
    let parts = Vec::from_iter(url.path().trim_end_matches('/').split('/').skip(1));

    let is_plain = |part: &&str| {
        !matches!(*part, "" | "." | "..")
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~%".contains(&byte))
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

/// Formats the origin as a browser does: in lower case, without a path or the scheme's default
/// port.
fn origin(url: &Uri) -> String {
    let scheme = url.scheme_str().unwrap_or_default();
    let host = url.host().unwrap_or_default();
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

    /// Validates `flags` for a node that listens on `listen`. In the flags, `@NAME` stands for one
    /// of the token files below.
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
        let address = listen.parse().expect("an address");
        let port = Port { flag: "--listen", address, needs_peer_token: true, allows_proxies: true };
        flags.access.check([listen, "host1:7701"], [port], false)
    }

    #[test]
    fn an_exposed_port_needs_logins_and_a_peer_token() {
        let exposed = "10.0.0.1:7701";
        for (flags, expected) in [
            ("", "without a --peer-token-file"),
            ("--token-file @token", "without a --peer-token-file"),
            ("--token-file @token --peer-token-file @same", "give the nodes another one"),
        ] {
            let refusal = checked(exposed, flags).expect_err(flags);
            assert!(matches!(refusal, ConfigError::Usage(_)), "{refusal}");
            assert!(refusal.to_string().contains(expected), "{refusal}");
        }

        let access =
            checked(exposed, "--token-file @token --peer-token-file @peers").expect("both");
        assert_eq!(access.peer_tokens.expect("tokens").first(), PEER_TOKEN);
        assert!(!access.peer_token_optional);
        let access = checked("127.0.0.1:7701", "").expect("loopback needs none");
        assert!(access.token.is_none() && access.peer_tokens.is_none() && !access.requires_login);
        assert!(checked(exposed, "--peer-token-file @peers").expect("accounts").requires_login);
        assert!(checked("127.0.0.1:7701", "--require-login").is_err());
    }

    #[test]
    fn a_port_behind_a_proxy_counts_as_exposed() {
        let loopback = |flags| {
            let checked = checked("127.0.0.1:7701", &format!("--trusted-proxies 10.0.0.1 {flags}"));
            checked.map(|_| ()).map_err(|refusal| refusal.to_string())
        };
        for (flags, expected) in [
            ("", "through --trusted-proxies, and without"),
            ("--token-file @token", "without a --peer-token-file"),
        ] {
            let refusal = loopback(flags).expect_err(flags);
            assert!(refusal.contains(expected), "{refusal}");
        }
        assert_eq!(loopback("--token-file @token --peer-token-file @peers"), Ok(()));
    }

    #[test]
    fn unusable_token_flags_are_refused_with_the_reason() {
        let loopback = "127.0.0.1:7701";
        for (flags, expected) in [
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
            let refusal = checked(loopback, flags).expect_err(flags).to_string();
            assert!(refusal.contains(expected), "{refusal}");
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
