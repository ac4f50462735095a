//! Reads the fields of a certificate.

use std::net::IpAddr;
use std::time::SystemTime;

use time::OffsetDateTime;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use crate::unix_secs;

/// The fields of a certificate that Jam uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// The subject alternative names that are URIs.
    pub uris: Vec<String>,
    /// The names and IP addresses of the machine.
    pub hosts: Vec<String>,
    /// When it becomes valid, in seconds since 1970.
    pub begins_unix: i64,
    /// When it expires, in seconds since 1970.
    pub expires_unix: i64,
}

impl Contents {
    /// Parses a certificate in DER. Returns `None` if it is malformed.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let (_, certificate) = parse_x509_certificate(der).ok()?;
        let names = certificate.subject_alternative_name().ok()?;
        let names = names.map_or(&[][..], |extension| &extension.value.general_names);

        let mut uris = Vec::new();
        let mut hosts = Vec::new();
        for name in names {
            match name {
                GeneralName::URI(uri) => uris.push((*uri).to_owned()),
                GeneralName::DNSName(host) => hosts.push((*host).to_owned()),
                GeneralName::IPAddress(bytes) => hosts.push(ip(bytes)?.to_string()),
                _ => {}
            }
        }

        let validity = certificate.validity();
        Some(Self {
            uris,
            hosts,
            begins_unix: validity.not_before.timestamp(),
            expires_unix: validity.not_after.timestamp(),
        })
    }

    /// Whether `now` is within the validity period.
    pub fn is_valid_at(&self, now: SystemTime) -> bool {
        (self.begins_unix..=self.expires_unix).contains(&unix_secs(now))
    }
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    match bytes.len() {
        4 => <[u8; 4]>::try_from(bytes).ok().map(IpAddr::from),
        _ => <[u8; 16]>::try_from(bytes).ok().map(IpAddr::from),
    }
}

/// Formats a time as a date in UTC, such as `2027-03-09`.
pub fn day(unix_secs: i64) -> String {
    // Every year that a certificate can state is within the range of `OffsetDateTime`.
    let date = OffsetDateTime::from_unix_timestamp(unix_secs).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    format!("{:04}-{:02}-{:02}", date.year(), u8::from(date.month()), date.day())
}
