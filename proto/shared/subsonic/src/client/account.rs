//! A server's address, and the credentials for it.

use std::fmt;

use md5::{Digest, Md5};
use url::{Host, Url};

/// The first version of the protocol with tokens. Requests state the lowest version that will do,
/// because servers refuse a version above their own.
const TOKEN_VERSION: &str = "1.13.0";
/// The first version with browsing by tags.
const PASSWORD_VERSION: &str = "1.8.0";
const MESSAGE_WORDS_MAX: usize = 40;
/// The length of a token, which is an MD5 hash in hex.
const TOKEN_CHARS: usize = 32;

/// A server's address, and the credentials for it. `Debug` leaves out the password.
#[derive(Clone)]
pub struct Account {
    pub(super) base: Url,
    pub(super) user: String,
    password: String,
}

impl Account {
    /// Validates a server's URL. `user` overrides a name in the URL. The error says what to write,
    /// and does not repeat the URL, which may hold a secret.
    pub fn new(url: &str, user: Option<&str>, password: String) -> Result<Self, &'static str> {
        let base = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let mut base = base.ok_or("write a URL such as https://USER@music.example.net")?;
        if base.password().is_some() || base.query().is_some() {
            return Err(
                "the URL can't have a password or a query; the password belongs in --subsonic-password-file",
            );
        }

        // The form decoder would take `+` for a space and `&` for a separator, so they are escaped.
        let encoded = base.username().replace('+', "%2B").replace('&', "%26");
        let url_user = form_urlencoded::parse(encoded.as_bytes()).next().map(|(name, _)| name);
        let user = user.or(url_user.as_deref()).filter(|user| !user.is_empty());
        let user = user.ok_or("the user is missing; pass --subsonic-user NAME")?.to_owned();

        // People paste the address of the API, or of Navidrome's page, which is `/app/#/…`.
        let suffix = if base.fragment().is_some() { "/app" } else { "/rest" };
        let path = base.path().trim_end_matches('/');
        let path = format!("{}/rest/", path.strip_suffix(suffix).unwrap_or(path));
        base.set_path(&path);
        base.set_fragment(None);
        base.set_username("").map_err(|()| "the URL needs a host")?;
        Ok(Self { base, user, password })
    }

    /// The server's name or IP address.
    pub fn host(&self) -> &str {
        self.base.host_str().unwrap_or_default()
    }

    /// The user's name and the server's URL, which together identify the account.
    pub fn identity(&self) -> String {
        format!("{} {}", self.user, self.base)
    }

    /// Whether the address is on loopback, so that it names a different server on each machine.
    pub fn is_loopback(&self) -> bool {
        match self.base.host() {
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            _ => self.host() == "localhost",
        }
    }

    /// Builds the URL of a call. With a salt it carries a token, and otherwise the password.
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

    /// Returns the start of a server's message, without the credentials that it may quote.
    pub(super) fn redact(&self, message: &str) -> String {
        let message = message.replace(&self.password, "…");
        let encoded_password = hex::encode(&self.password);
        let may_be_secret =
            |word: &str| word.len() >= TOKEN_CHARS || word.contains(&encoded_password);

        let words =
            message.split(|character: char| character.is_whitespace() || character.is_control());
        let words = words.map(|word| if may_be_secret(word) { "…" } else { word });
        words.take(MESSAGE_WORDS_MAX).collect::<Vec<_>>().join(" ")
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.user, self.base)
    }
}
