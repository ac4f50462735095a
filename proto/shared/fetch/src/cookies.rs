//! The cookies of one chain of redirects, or of one connection to a station.
//!
//! Each goes back only to the origin that set it, so attributes such as `Domain` are ignored.

use http::HeaderMap;
use http::header::SET_COOKIE;
use url::{Origin, Url};

const COOKIES_MAX: usize = 16;
/// Browsers accept this much (RFC 6265, 6.1).
const COOKIE_BYTES_MAX: usize = 4096;

#[derive(Clone, Default)]
pub(crate) struct Cookies(Vec<Cookie>);

#[derive(Clone)]
struct Cookie {
    origin: Origin,
    name: String,
    value: String,
}

impl Cookies {
    /// Keeps the cookies that the answer from `url` sets, as far as the limits allow.
    pub fn store(&mut self, url: &Url, headers: &HeaderMap) {
        let origin = url.origin();
        for header in headers.get_all(SET_COOKIE) {
            let pair = header.to_str().unwrap_or_default().split(';').next().unwrap_or_default();
            let Some((name, value)) = pair.split_once('=') else { continue };
            let name = name.trim().to_owned();
            let value = value.trim().to_owned();

            self.0.retain(|cookie| cookie.origin != origin || cookie.name != name);
            if self.0.len() < COOKIES_MAX && pair.len() <= COOKIE_BYTES_MAX {
                self.0.push(Cookie { origin: origin.clone(), name, value });
            }
        }
    }

    /// The `Cookie` header of a request for `url`.
    pub fn header(&self, url: &Url) -> Option<String> {
        let origin = url.origin();
        let own = self.0.iter().filter(|cookie| cookie.origin == origin);
        let pairs = Vec::from_iter(own.map(|cookie| format!("{}={}", cookie.name, cookie.value)));
        (!pairs.is_empty()).then(|| pairs.join("; "))
    }
}
