//! `--domain`: the client port gets its certificate by ACME.

use std::path::PathBuf;

use http::Uri;
use instant_acme::LetsEncrypt;
use rustls::pki_types::DnsName;

use super::Args;

/// The length of the hash that names the folder of one domain and ACME server.
const FOLDER_NAME_DIGITS: usize = 16;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DomainFlags {
    /// Serve https://NAME with a certificate that is obtained and renewed by ACME. Port 443 of NAME
    /// must lead to --listen. Using this accepts the CA's terms of service
    #[arg(long, value_name = "NAME", value_parser = name, conflicts_with_all = ["cert", "key"], help_heading = "TLS options")]
    pub domain: Option<String>,
    /// The directory URL of the ACME server for --domain [default: Let's Encrypt]
    #[arg(long, value_name = "URL", value_parser = directory, requires = "domain", help_heading = "TLS options")]
    pub acme_directory: Option<String>,
    /// The CA certificate (PEM) of a private ACME server's own HTTPS port [default: the system's
    /// CAs]
    #[arg(long, value_name = "FILE", requires = "acme_directory", help_heading = "TLS options")]
    pub acme_ca: Option<PathBuf>,
}

/// The validated flags.
#[derive(Clone, Debug)]
pub struct Domain {
    pub name: String,
    /// The directory URL of the ACME server.
    pub directory: String,
    /// The CA certificate of a private ACME server.
    pub directory_ca: Option<PathBuf>,
    /// The file with the account's key.
    pub account: PathBuf,
    /// The file with the certificate chain and its key.
    pub identity: PathBuf,
}

impl DomainFlags {
    /// Fills in the flags that `--domain` implies. Returns `None` if it is not given.
    pub(super) fn apply(self, args: &mut Args) -> Option<Domain> {
        let name = self.domain?;
        let directory =
            self.acme_directory.unwrap_or_else(|| LetsEncrypt::Production.url().to_owned());

        // A certificate from a staging server must not stay in use after the switch to production.
        let key = blake3::hash(format!("{name} {directory}").as_bytes()).to_hex();
        let folder = args.data.join("acme").join(&key[..FOLDER_NAME_DIGITS]);
        let account = folder.join("account.json");
        let identity = folder.join("identity.pem");

        args.tls.cert = Some(identity.clone());
        args.tls.key = Some(identity.clone());
        // The CA validates at port 443, so that port is known to lead here.
        args.advertise.get_or_insert_with(|| format!("{name}:443"));
        args.access.require_login = true;

        Some(Domain { name, directory, directory_ca: self.acme_ca, account, identity })
    }
}

fn name(text: &str) -> Result<String, &'static str> {
    let name = text.strip_suffix('.').unwrap_or(text);
    match DnsName::try_from(name) {
        Ok(_) if name.contains('.') && !name.ends_with('.') => Ok(name.to_ascii_lowercase()),
        _ => Err(
            "write a DNS name in ASCII, such as jam.example.net, without a scheme, a port or a wildcard",
        ),
    }
}

fn directory(text: &str) -> Result<String, &'static str> {
    let is_https = text.parse::<Uri>().is_ok_and(|url| url.scheme_str() == Some("https"));
    if !is_https {
        return Err("it must look like https://ca.example.net/directory");
    }
    Ok(text.to_owned())
}
