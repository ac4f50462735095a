//! Downloads of feeds and episodes by `jam`, within limits on size and time. `jam-fetch` checks the
//! addresses and follows the redirects.

use std::io::Write;
use std::time::Duration;

use jam_fetch::{Fetcher, Response};
use jam_world::World;
use serde::{Deserialize, Serialize};
use url::Url;

use crate::{Error, target};

const OK: u16 = 200;
const NOT_MODIFIED: u16 = 304;
/// A body that a server has compressed is unpacked in memory.
const PACKED_BYTES_MAX: usize = 128 << 20;
const WRITE_BYTES: usize = 64 << 10;

/// The limits of one fetch, with all its redirects.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub(crate) mib: usize,
    pub(crate) time: Duration,
    /// The user gave a feed's URL and can correct it. The others are the publisher's.
    pub(crate) is_feed: bool,
}

impl Limits {
    /// For a feed.
    pub const FEED: Self = Self { mib: 32, time: Duration::from_secs(60), is_feed: true };
    /// For an episode's audio.
    pub const EPISODE: Self =
        Self { mib: 1024, time: Duration::from_secs(30 * 60), is_feed: false };
    /// For chapters and pictures.
    pub const EXTRA: Self = Self { mib: 8, time: Duration::from_secs(20), is_feed: false };
}

/// The validators from which a server can tell that a resource has not changed.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub(crate) etag: Option<String>,
    pub(crate) modified: Option<String>,
}

impl Version {
    /// The headers that make a request conditional.
    pub(crate) fn conditions(&self) -> Vec<(&'static str, String)> {
        let both = [("if-none-match", &self.etag), ("if-modified-since", &self.modified)];
        both.into_iter().filter_map(|(name, value)| Some((name, value.clone()?))).collect()
    }

    /// Reads a response's validators, from a function that gets a header by its name.
    pub(crate) fn of(header: impl Fn(&str) -> Option<String>) -> Self {
        Self { etag: header("etag"), modified: header("last-modified") }
    }
}

/// One GET.
pub struct Request<'a> {
    /// A user name and password in it are sent to its origin only.
    pub url: &'a str,
    /// Hosts that may be private, from [`target::parse_allowed`].
    pub allowed: &'a [String],
    /// The limits on size and time.
    pub limits: Limits,
    /// The version of the copy that the caller has.
    pub known: Version,
}

/// The outcome of a [`Request`].
pub struct Fetched {
    /// Where to ask next time: the end of the permanent redirects.
    pub home: Url,
    /// The final URL and the version. `None`: the caller's copy is current.
    pub changed: Option<(Url, Version)>,
}

impl Request<'_> {
    /// Writes the body to `out`, unless the known version is still current.
    pub async fn fetch(&self, out: &mut (dyn Write + Send)) -> Result<Fetched, Error> {
        let secs = self.limits.time.as_secs();
        let fetched = tokio::time::timeout(self.limits.time, self.transfer(out)).await;
        fetched.map_err(|_| Error::Limit(format!("the download took more than {secs} s")))?
    }

    async fn transfer(&self, out: &mut (dyn Write + Send)) -> Result<Fetched, Error> {
        let mut request = jam_fetch::Request::get(target::parse(self.url)?);
        for (name, value) in self.known.conditions() {
            request = request.header(name, value);
        }

        let world = World::real();
        let response = Fetcher::new(&world, self.allowed).send(request).await?;
        let home = response.home().clone();
        if response.status() == NOT_MODIFIED && self.known != Version::default() {
            return Ok(Fetched { home, changed: None });
        }
        if response.status() != OK {
            return Err(self.bad_status(&response));
        }

        let url = response.url().clone();
        let version = Version::of(|name| String::from_utf8(response.header(name)?.to_vec()).ok());
        write_body(&world, response, self.limits.mib << 20, out).await?;
        Ok(Fetched { home, changed: Some((url, version)) })
    }

    fn bad_status(&self, response: &Response) -> Error {
        let status = response.status();
        let advice = match status {
            401 | 403 => "check the password or token in the feed's URL",
            408 | 429 | 500.. => "try again later",
            _ if self.limits.is_feed => "check the feed's URL",
            _ => "the publisher's link to this file is broken; refresh later",
        };

        let host = response.url().host_str().unwrap_or_default().to_owned();
        jam_fetch::Error::Status { host, status, advice }.into()
    }
}

/// Writes a response's body to `out`, unpacked if it is compressed.
async fn write_body(
    world: &World,
    mut response: Response,
    bytes_max: usize,
    out: &mut (dyn Write + Send),
) -> Result<(), Error> {
    let stated = response.header("content-length").and_then(|it| str::from_utf8(it).ok());
    if stated.and_then(|digits| digits.parse::<u64>().ok()) > Some(bytes_max as u64) {
        return Err(Error::too_large(bytes_max));
    }

    let mut piece = read_piece(&mut response).await?;
    if response.is_compressed(&piece) {
        let bytes_max = bytes_max.min(PACKED_BYTES_MAX);
        let packed = response.read_rest(piece, bytes_max).await?;
        let unpacked = world.blocking(move || response.unpack(packed, bytes_max)).await??;
        return Ok(out.write_all(&unpacked)?);
    }

    let mut bytes_left = bytes_max;
    while !piece.is_empty() {
        bytes_left =
            bytes_left.checked_sub(piece.len()).ok_or_else(|| Error::too_large(bytes_max))?;
        out.write_all(&piece)?;
        piece = read_piece(&mut response).await?;
    }
    Ok(())
}

/// The next bytes of a body, which are empty at its end.
async fn read_piece(response: &mut Response) -> Result<Vec<u8>, Error> {
    let mut piece = Vec::new();
    while piece.len() < WRITE_BYTES
        && let Some(chunk) = response.chunk().await?
    {
        piece.extend_from_slice(&chunk);
    }
    Ok(piece)
}
