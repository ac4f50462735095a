//! A server's address and a login there.

use std::fmt;

use md5::{Digest, Md5};
use url::{Host, Url};

/// The first versions of the protocol with tokens, and with browsing by tags. Servers refuse a
/// version above their own.
const TOKEN_VERSION: &str = "1.13.0";
const PASSWORD_VERSION: &str = "1.8.0";
const MESSAGE_WORDS_MAX: usize = 40;

/// A server's address and a login there. `Debug` leaves out the password.
#[derive(Clone)]
pub struct Account {
    pub(super) base: Url,
    pub(super) user: String,
    password: String,
}

impl Account {
    /// `user` overrides a name in the URL. The error says what to write, and does not repeat the
    /// URL, which may hold a secret.
    pub fn new(url: &str, user: Option<&str>, password: String) -> Result<Self, &'static str> {
        let base = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let mut base = base.ok_or("write a URL such as https://USER@music.example.net")?;
        if base.password().is_some() || base.query().is_some() {
            return Err(
                "the URL can't have a password or a query; the password belongs in --subsonic-password-file",
            );
        }
        let encoded = base.username().replace('+', "%2B").replace('&', "%26");
        let named = form_urlencoded::parse(encoded.as_bytes()).next().map(|(name, _)| name);
        let user = user.or(named.as_deref()).filter(|user| !user.is_empty());
        let user = user.ok_or("the user is missing; pass --subsonic-user NAME")?.to_owned();
        // People paste the address of the API, or of Navidrome's page, which is `/app/#/…`.
        let last = if base.fragment().is_some() { "/app" } else { "/rest" };
        let path = base.path().trim_end_matches('/');
        let path = format!("{}/rest/", path.strip_suffix(last).unwrap_or(path));
        base.set_path(&path);
        base.set_fragment(None);
        base.set_username("").map_err(|()| "the URL needs a host")?;
        Ok(Self { base, user, password })
    }

    /// The server's name or IP address.
    pub fn host(&self) -> &str {
        self.base.host_str().unwrap_or_default()
    }

    /// Whether the address means another server on each machine.
    pub fn is_loopback(&self) -> bool {
        match self.base.host() {
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            _ => self.host() == "localhost",
        }
    }

    /// With a salt it carries a token, and otherwise the password.
    pub(super) fn url(&self, method: &str, query: &[(&str, &str)], salt: Option<u64>) -> Url {
        let login = match salt.map(|salt| format!("{salt:016x}")) {
            Some(salt) => {
                let token = hex::encode(Md5::digest(format!("{}{salt}", self.password)));
                vec![("t", token), ("s", salt)]
            }
            None => vec![("p", format!("enc:{}", hex::encode(&self.password)))],
        };
        let version = if salt.is_some() { TOKEN_VERSION } else { PASSWORD_VERSION };
        let common = [("u", self.user.as_str()), ("v", version), ("c", "Jam"), ("f", "json")];
        let mut url = self.base.clone();
        url.set_path(&format!("{}{method}.view", self.base.path()));
        url.query_pairs_mut().extend_pairs(common).extend_pairs(login).extend_pairs(query);
        url
    }

    /// The start of a server's message, without the credentials that it may quote.
    pub(super) fn redact(&self, message: &str) -> String {
        let (message, encoded) =
            (message.replace(&self.password, "…"), hex::encode(&self.password));
        let words = message.split(|it: char| it.is_whitespace() || it.is_control());
        // A token has 32 characters.
        let words = words.map(|it| if it.len() >= 32 || it.contains(&encoded) { "…" } else { it });
        words.take(MESSAGE_WORDS_MAX).collect::<Vec<_>>().join(" ")
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.user, self.base)
    }
}
