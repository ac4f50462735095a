//! Protobuf requests that are described on the command line, so that no `.proto` file is needed.

use std::str::FromStr;
use std::sync::LazyLock;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use prost::encoding;

const NOISE_BYTES: usize = 1 << 20;
const MARKER_BYTES: usize = 13;

/// Lower-case letters, so that they never look like a marker.
static NOISE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut state = 1_u64;
    let mut letter = || {
        // A linear congruential generator, with the multiplier of Knuth's MMIX.
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        b'a' + ((state >> 33) % 26) as u8
    };
    (0..NOISE_BYTES).map(|_| letter()).collect()
});

/// `PATH=TYPE:VALUE`, as the help of `--field` describes it.
#[derive(Clone)]
pub(crate) struct Field {
    path: Vec<u32>,
    value: Value,
}

#[derive(Clone)]
enum Value {
    Text(String),
    Number(String),
    Noise(usize),
    Bytes(Vec<u8>),
}

impl FromStr for Field {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let (path, value) = text.split_once('=').context("write PATH=TYPE:VALUE")?;
        let number =
            |digits: &str| digits.parse().ok().filter(|tag| (1..=encoding::MAX_TAG).contains(tag));
        let path: Option<_> = path.split('.').map(number).collect();

        let value = match value.split_once(':') {
            Some(("s", text)) => Value::Text(text.to_owned()),
            Some(("u", digits)) => {
                Request::default().fill(digits).parse::<u64>().context("u takes a number")?;
                Value::Number(digits.to_owned())
            }
            Some(("r", length)) => {
                let length = length.parse()?;
                ensure!((MARKER_BYTES..NOISE.len()).contains(&length), "r takes 13 bytes to 1 MB");
                Value::Noise(length)
            }
            Some(("x", digits)) => Value::Bytes(hex::decode(digits)?),
            _ => bail!("begin the value with s:, u:, r: or x:"),
        };

        Ok(Self { path: path.context("a path is field numbers, joined by dots")?, value })
    }
}

/// What differs from one request to the next.
#[derive(Clone, Copy, Default)]
pub(crate) struct Request {
    pub client: usize,
    pub number: usize,
    /// Whether its noise begins with the marker of `number`.
    pub is_marked: bool,
}

impl Request {
    pub fn encode(self, fields: &[Field]) -> Bytes {
        self.message(fields, 0).into()
    }

    /// Encodes `fields` from level `depth` of their paths. Adjacent fields with the same parent
    /// share one nested message.
    fn message(self, fields: &[Field], depth: usize) -> Vec<u8> {
        let is_nested = |field: &Field| field.path.len() > depth + 1;
        let mut out = Vec::with_capacity(512);
        for group in
            fields.chunk_by(|a, b| is_nested(a) && is_nested(b) && a.path[depth] == b.path[depth])
        {
            let tag = group[0].path[depth];
            let bytes = match &group[0].value {
                _ if is_nested(&group[0]) => self.message(group, depth + 1),
                Value::Text(text) => self.fill(text).into_bytes(),
                Value::Noise(length) => self.noise(*length),
                Value::Bytes(bytes) => bytes.clone(),
                Value::Number(digits) => {
                    // The digits were validated, so only an overflow can fail.
                    let number = self.fill(digits).parse().unwrap_or(u64::MAX);
                    encoding::uint64::encode(tag, &number, &mut out);
                    continue;
                }
            };
            encoding::bytes::encode(tag, &bytes, &mut out);
        }
        out
    }

    /// Replaces the placeholders `{c}` and `{n}`.
    fn fill(self, text: &str) -> String {
        text.replace("{c}", &self.client.to_string()).replace("{n}", &self.number.to_string())
    }

    fn noise(self, length: usize) -> Vec<u8> {
        // The primes spread the requests over the noise, so that their payloads differ.
        let from = (self.client * 7919 + self.number * 31) % (NOISE_BYTES - length);
        let mut noise = NOISE[from..from + length].to_vec();
        if self.is_marked {
            noise[..MARKER_BYTES].copy_from_slice(marker(self.number).as_bytes());
        }
        noise
    }
}

/// Identifies an event within a message of any protocol.
pub(crate) fn marker(event: usize) -> String {
    format!("MK:{event:010}")
}

pub(crate) fn marked_events(message: &[u8]) -> impl Iterator<Item = usize> {
    message
        .windows(MARKER_BYTES)
        .filter_map(|window| str::from_utf8(window.strip_prefix(b"MK:")?).ok()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_fields_and_a_marker_are_encoded() {
        let fields = ["1.1=s:k{c}-{n}", "1.2=u:{c}00", "3=x:ff", "2=r:20"]
            .map(|it| it.parse().expect("valid"));
        let bytes = Request { client: 3, number: 9, is_marked: true }.encode(&fields);
        assert_eq!(&bytes[..16], b"\x0a\x09\x0a\x04k3-9\x10\xac\x02\x1a\x01\xff\x12\x14");
        assert_eq!(marked_events(&bytes).collect::<Vec<_>>(), [9]);
        assert_eq!(marked_events(b"MKMK:0000000007MK:1").collect::<Vec<_>>(), [7]);
    }

    #[test]
    fn invalid_fields_are_refused() {
        for text in [
            "",
            "1",
            "1=s",
            "=s:a",
            "0=s:a",
            "1.=s:a",
            "1=q:a",
            "1=u:é",
            "1=x:é",
            "1=r:12",
            "1=r:1048576",
        ] {
            assert!(text.parse::<Field>().is_err(), "{text}");
        }
    }
}
