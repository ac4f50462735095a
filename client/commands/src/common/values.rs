//! Parsers for values that the commands of several features take.

use std::time::Duration;

use jam_cli::time_span;
use jam_proto::limits::INVITE_SECS_MAX;

/// A unit is required: `50` meant as gigabytes would evict every copy.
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
    let bytes =
        number.trim().parse::<f64>().ok().zip(unit).map(|(number, unit)| number * unit as f64);
    let bytes = bytes.filter(|bytes| (0.0..1e18).contains(bytes));
    bytes
        .map(|bytes| bytes.round() as u64)
        .ok_or_else(|| "give a size such as 500MB or 20GiB".to_owned())
}

pub fn lifetime(text: &str) -> Result<Duration, String> {
    let span = time_span(text)?;
    match (1..=INVITE_SECS_MAX.into()).contains(&span.as_secs()) {
        true => Ok(span),
        false => Err(format!("must be from 1s to {}d", INVITE_SECS_MAX / 86_400)),
    }
}

/// Splits two or three words into an optional room and the last two.
pub(crate) fn room_and_two(words: &[String]) -> (Option<&str>, &str, &str) {
    let (room, [one, other]) = words.split_last_chunk().expect("the command line has two words");
    (room.first().map(String::as_str), one, other)
}
