//! Parsers for values that the commands of several features take.

use std::time::Duration;

use jam_cli::time_span;
use jam_proto::limits::INVITE_SECS_MAX;

/// Sizes must be below one exabyte, which fits into a `u64`.
const BYTES_LIMIT: f64 = 1e18;
const DAY_SECS: u32 = 24 * 3600;

/// Parses a size in bytes. A unit is required, because `50` meant as gigabytes would evict every
/// copy.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit: Option<u64> = match text[number.len()..].to_lowercase().as_str() {
        "" if number == "0" => Some(1),
        "b" => Some(1),
        "k" | "kb" => Some(1_000),
        "m" | "mb" => Some(1_000_000),
        "g" | "gb" => Some(1_000_000_000),
        "t" | "tb" => Some(1_000_000_000_000),
        "kib" => Some(1 << 10),
        "mib" => Some(1 << 20),
        "gib" => Some(1 << 30),
        "tib" => Some(1 << 40),
        _ => None,
    };

    if let Some(unit) = unit
        && let Ok(number) = number.trim().parse::<f64>()
    {
        let bytes = number * unit as f64;
        if (0.0..BYTES_LIMIT).contains(&bytes) {
            return Ok(bytes.round() as u64);
        }
    }
    Err("give a size such as 500MB or 20GiB".to_owned())
}

/// Parses how long an invite is valid.
pub fn lifetime(text: &str) -> Result<Duration, String> {
    let span = time_span(text)?;
    if (1..=INVITE_SECS_MAX.into()).contains(&span.as_secs()) {
        Ok(span)
    } else {
        Err(format!("must be from 1s to {}d", INVITE_SECS_MAX / DAY_SECS))
    }
}

/// Splits two or three words into an optional room and the last two.
pub(crate) fn room_and_two(words: &[String]) -> (Option<&str>, [&str; 2]) {
    let (room, [first, second]) = words.split_last_chunk().expect("the command line has two words");
    (room.first().map(String::as_str), [first.as_str(), second.as_str()])
}
