//! Parses a player's HTTP request.

use crate::config::{Format, Length};

pub(crate) const BYTES_MAX: usize = 8192;
pub(super) const NOT_FOUND: &str = "404 Not Found";

pub(crate) struct Request {
    pub secret: String,
    pub format: Format,
    pub head_only: bool,
    /// Whether it gets ICY titles.
    pub titles: bool,
    /// Whether it has a range that does not begin at zero.
    pub seeks: bool,
    sonos: bool,
    http_1_0: bool,
}

impl Request {
    /// `None` if it is incomplete. An error is the response's status.
    pub fn parse(bytes: &[u8]) -> Result<Option<Self>, &'static str> {
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut request = httparse::Request::new(&mut headers);
        match request.parse(&bytes[..bytes.len().min(BYTES_MAX)]) {
            Ok(httparse::Status::Complete(_)) => {}
            Ok(_) if bytes.len() < BYTES_MAX => return Ok(None),
            Ok(_) => return Err("431 Request Header Fields Too Large"),
            Err(_) => return Err("400 Bad Request"),
        }

        if !matches!(request.method, Some("GET" | "HEAD")) {
            return Err("405 Method Not Allowed");
        }
        let (secret, format) = request.path.and_then(target).ok_or(NOT_FOUND)?;

        let header = |name: &str| {
            let header =
                request.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
            Some(String::from_utf8_lossy(header.value))
        };
        Ok(Some(Self {
            secret: secret.into(),
            format,
            head_only: request.method == Some("HEAD"),
            titles: format == Format::Mp3
                && header("Icy-MetaData").is_some_and(|value| value == "1"),
            seeks: header("Range").is_some_and(|range| !range.starts_with("bytes=0-")),
            sonos: header("User-Agent").is_some_and(|agent| agent.contains("Sonos")),
            http_1_0: request.version == Some(0),
        }))
    }

    /// What the setting means for this player.
    pub fn length(&self, setting: Length) -> Length {
        match setting {
            Length::Auto if self.sonos && self.format != Format::Mp3 => Length::Large,
            Length::Auto => Length::None,
            Length::Chunked if self.http_1_0 => Length::None,
            other => other,
        }
    }
}

/// The secret and the format in a path of the form `/SECRET/NAME.EXTENSION`.
fn target(path: &str) -> Option<(&str, Format)> {
    let (secret, file) = path.split('?').next()?.strip_prefix('/')?.split_once('/')?;
    let (_, extension) = file.rsplit_once('.')?;
    Some((secret, extension.parse().ok()?))
}
