//! Parsers for the values of flags.

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use jam_link::Address;
use jam_proto::level::FeatureLevel;
use jam_proto::limits::NODE_ID_MAX;

use super::ConfigError;

const ELECTION_MS_MAX: u64 = 60_000;
const TIME_SPAN_SECS_MAX: u64 = 10 * 365 * 24 * 3600;
/// Each rendition takes space on every node.
const RENDITIONS_MAX: usize = 8;
/// The bitrates that Opus supports (RFC 6716, 2.1.1).
const OPUS_KBPS: RangeInclusive<u32> = 6..=510;

/// The addresses of a cluster's nodes, by node id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peers(pub BTreeMap<u64, String>);

impl FromStr for Peers {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut peers = BTreeMap::new();
        for item in text.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let (id, peer_address) = item
                .split_once('=')
                .ok_or_else(|| format!("'{item}' must look like 1=127.0.0.1:7701"))?;
            let id = match id.trim().parse::<u64>() {
                Ok(id) if (1..=NODE_ID_MAX).contains(&id) => id,
                _ => {
                    return Err(format!(
                        "'{id}' is not a valid node id: ids are 1 to {NODE_ID_MAX}"
                    ));
                }
            };
            if peers.insert(id, address(peer_address.trim())?).is_some() {
                return Err(format!("node {id} is named twice"));
            }
        }

        if peers.is_empty() {
            return Err("name at least this node, as in 1=127.0.0.1:7701".to_owned());
        }
        Ok(Self(peers))
    }
}

/// The range that an election timeout is drawn from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionMs {
    /// The shortest timeout.
    pub min: u64,
    /// The longest timeout, which is also how long a leader's lease lasts.
    pub max: u64,
}

impl FromStr for ElectionMs {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong =
            || format!("'{text}' must look like 60..95, the minimum and maximum in milliseconds");
        let (min, max) = text.split_once("..").ok_or_else(wrong)?;
        let min: u64 = min.trim().parse().map_err(|_| wrong())?;
        let max: u64 = max.trim().parse().map_err(|_| wrong())?;

        // Nodes that draw the same timeout split the vote again and again.
        if min == 0 || max <= min || max > ELECTION_MS_MAX {
            return Err(wrong());
        }
        Ok(Self { min, max })
    }
}

/// Parses `HOST:PORT`. The host may be a name, which is resolved only when it is needed.
pub(super) fn address(text: &str) -> Result<String, String> {
    Address::parse(text).map(|address| address.to_string()).map_err(|error| error.to_string())
}

/// Like [`address`], but also accepts a port alone, which stands for that port on loopback.
pub(super) fn admin_address(text: &str) -> Result<String, String> {
    match text.parse::<u16>() {
        Ok(port) => Ok(format!("127.0.0.1:{port}")),
        Err(_) => address(text),
    }
}

/// Resolves the value of `flag` to the address to listen on.
pub(super) fn resolve(flag: &str, listen: &str) -> Result<SocketAddr, ConfigError> {
    let addresses = listen.to_socket_addrs().map_err(|error| {
        ConfigError::Usage(format!(
            "{flag} '{listen}' is not an address: {error}; it must look like 127.0.0.1:7701"
        ))
    })?;
    addresses.into_iter().next().ok_or_else(|| {
        ConfigError::Usage(format!("{flag} '{listen}' does not resolve to an address"))
    })
}

/// Parses a duration such as `7d` or `12h 30m`, up to ten years. The minimum is a second, because a
/// song that was just removed from a room may still be playing.
pub(super) fn time_span(text: &str) -> Result<Duration, String> {
    let wrong = || format!("'{text}' must look like 7d, 12h or 30m, and be no more than ten years");
    let span = jam_cli::time_span(text).map_err(|_| wrong())?;
    if !(1..=TIME_SPAN_SECS_MAX).contains(&span.as_secs()) {
        return Err(wrong());
    }
    Ok(span)
}

/// The Opus bitrates that songs are transcoded to, in kbit/s.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ladder(pub Vec<u32>);

/// Parses a list of Opus bitrates, or `none`.
pub(super) fn ladder(text: &str) -> Result<Ladder, String> {
    if text == "none" {
        return Ok(Ladder(Vec::new()));
    }

    let bitrate = |item: &str| {
        let kbps = item.trim().parse::<u32>().ok().filter(|kbps| OPUS_KBPS.contains(kbps));
        kbps.ok_or_else(|| format!("'{item}' is not an Opus bitrate: use 6 to 510 kbit/s, or none"))
    };
    let mut bitrates: Vec<u32> = text.split(',').map(bitrate).collect::<Result<_, _>>()?;
    bitrates.sort_unstable();
    bitrates.dedup();

    if bitrates.len() > RENDITIONS_MAX {
        return Err(format!("a song may have at most {RENDITIONS_MAX} renditions"));
    }
    Ok(Ladder(bitrates))
}

/// Parses `--level-max`. A lower level than the floor is refused before the data is touched,
/// because an operator who passes it wants to keep the way back.
pub(super) fn served_level(text: &str) -> Result<FeatureLevel, String> {
    let level = FeatureLevel(text.parse().map_err(|_| "must be a whole number")?);
    let floor = FeatureLevel::FLOOR;
    if level < floor {
        return Err(format!(
            "this build serves from feature level {floor} on. Leave the flag out, and the cluster is \
             backed up and raised; to stay at level {level}, run the earlier build"
        ));
    }
    Ok(level)
}
