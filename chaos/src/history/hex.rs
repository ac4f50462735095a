//! Bytes that are serialized as hexadecimal text in JSON.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How many bytes [`Hex::short`] shows.
const SHORT_BYTES: usize = 4;

/// Bytes, two hexadecimal digits each in JSON.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Hex(#[serde(with = "hex")] pub Vec<u8>);

impl Hex {
    /// An abbreviation for messages, which shows only the first bytes.
    pub fn short(&self) -> String {
        let more = if self.0.len() > SHORT_BYTES { "…" } else { "" };
        format!("{}{more}", hex::encode(&self.0[..self.0.len().min(SHORT_BYTES)]))
    }
}

impl From<Vec<u8>> for Hex {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }
}

impl fmt::Display for Hex {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(&self.0))
    }
}

impl fmt::Debug for Hex {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_round_trip_and_invalid_text_is_rejected() {
        let bytes = Hex((0..=255).collect());
        let json = serde_json::to_string(&bytes).expect("text");
        assert_eq!(serde_json::from_str::<Hex>(&json).expect("the same"), bytes);
        assert_eq!(json, format!("\"{bytes}\""));

        for invalid in ["\"0\"", "\"0g\"", "\"é\"", "7"] {
            assert!(serde_json::from_str::<Hex>(invalid).is_err(), "{invalid}");
        }
    }
}
