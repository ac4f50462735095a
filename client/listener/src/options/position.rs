//! Positions in a song as people write them: `90`, `1:30`, `1:30.250`, `1:02:03`, `+10`, `-5`,
//! `50%`.

use std::ffi::OsString;
use std::str::FromStr;

use jam_proto::time::Flicks;

/// Where in the current song to go.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum SeekTo {
    /// To a position.
    At(Flicks),
    /// By a distance from the current position, ahead or back.
    By(Flicks),
    /// To a share of its length, in percent.
    Percent(f64),
}

impl SeekTo {
    /// The position, in a song of this length that is at `now`. It never leaves the song.
    pub fn from(self, now: Flicks, length: Flicks) -> Flicks {
        let to = match self {
            // The room refuses a position after the end, and says why.
            Self::At(position) => return position,
            Self::By(distance) => now.0.saturating_add(distance.0),
            Self::Percent(share) => (length.0 as f64 * share / 100.0) as i64,
        };
        // Stop just before the end, which itself belongs to the next song.
        Flicks(to.clamp(0, (length.0 - 1).max(0)))
    }
}

impl FromStr for SeekTo {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let percent = |share: &str| {
            share.parse().ok().filter(|share| (0.0..=100.0).contains(share)).map(Self::Percent)
        };

        let to = if let Some(share) = text.strip_suffix('%') {
            percent(share)
        } else if let Some(ahead) = text.strip_prefix('+') {
            millis(ahead).map(|ms| Self::By(Flicks::from_millis(ms)))
        } else if let Some(back) = text.strip_prefix('-') {
            millis(back).map(|ms| Self::By(Flicks::from_millis(-ms)))
        } else {
            millis(text).map(|ms| Self::At(Flicks::from_millis(ms)))
        };
        to.ok_or_else(|| {
            "must be a position in the song, such as 90, 1:30 or 1:30.250; or +10, -5 or 50%"
                .to_owned()
        })
    }
}

/// Rewrites offsets after `seek`, such as `-1:00`, in seconds. Clap treats every word with a
/// leading minus as a flag, unless it is a plain number.
pub fn with_plain_offsets<T: Into<OsString>>(words: impl IntoIterator<Item = T>) -> Vec<OsString> {
    let mut words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let flags = words.iter_mut().take_while(|word| word.to_str() != Some("--"));
    for word in flags.skip_while(|word| word.to_str() != Some("seek")) {
        let offset = word.to_str().filter(|text| text.parse::<f64>().is_err());
        if let Some(ms) = offset.and_then(|text| millis(text.strip_prefix('-')?)) {
            *word = format!("-{}.{:03}", ms / 1000, ms % 1000).into();
        }
    }
    words
}

/// Parses a position without a sign, such as `90s`, `1:30` or `1:30.250`, into milliseconds.
fn millis(text: &str) -> Option<i64> {
    if text.ends_with(char::is_alphabetic) {
        let span = jam_cli::time_span(text).ok()?;
        return u32::try_from(span.as_millis()).ok().map(i64::from);
    }

    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let parts: Vec<&str> = whole.split(':').collect();
    if parts.len() > 3 || fraction.len() > 3 || text.ends_with('.') {
        return None;
    }

    let mut seconds: i64 = 0;
    for (index, part) in parts.iter().enumerate() {
        // The first part may have nine digits, which are thirty years. The others have two, and are
        // below sixty.
        let digits_max = if index == 0 { 9 } else { 2 };
        if part.is_empty() || part.len() > digits_max {
            return None;
        }
        let value = digits(part)?;
        if index > 0 && value >= 60 {
            return None;
        }
        seconds = seconds * 60 + value;
    }

    let thousandths = digits(&format!("{fraction:0<3}"))?;
    Some(seconds * 1000 + thousandths)
}

fn digits(text: &str) -> Option<i64> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_notations_of_a_position_are_parsed() {
        for (text, want) in [
            ("0", 0),
            ("90", 90_000),
            ("90s", 90_000),
            ("1m30s", 90_000),
            ("1:30", 90_000),
            ("1:30.250", 90_250),
            ("1:30.5", 90_500),
            ("1:02:03", 3_723_000),
        ] {
            assert_eq!(text.parse(), Ok(SeekTo::At(Flicks::from_millis(want))), "{text}");
        }
    }

    #[test]
    fn anything_else_is_refused() {
        for text in [
            "",
            "--1",
            "+-1",
            "+",
            "101%",
            "NaN%",
            "1:",
            ":30",
            "1:60",
            "1:3x",
            "1.2345",
            "1.",
            "1:2:3:4",
            "1:030",
            "99999999999",
            "1e3",
            "١",
        ] {
            assert!(text.parse::<SeekTo>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_relative_seek_stays_within_the_song() {
        let length = Flicks::from_secs(100);
        let to = |text: &str, now| {
            let to: SeekTo = text.parse().expect("valid");
            to.from(Flicks::from_secs(now), length)
        };
        assert_eq!(to("+10", 20), Flicks::from_secs(30));
        assert_eq!(to("-5", 20), Flicks::from_secs(15));
        assert_eq!(to("-1:00", 20), Flicks::ZERO);
        assert_eq!(to("50%", 20), Flicks::from_secs(50));
        assert_eq!(to("+5:00", 20), Flicks(length.0 - 1));
        assert_eq!(to("100%", 20), Flicks(length.0 - 1));
    }
}
