//! Values that flags of several programs take.

use std::any::TypeId;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Arg;
use clap::builder::{PathBufValueParser, TypedValueParser};

/// The limit for a time span without a unit. `Duration::from_secs_f64` panics on huge numbers.
const PLAIN_SECS_MAX: f64 = 1e9;

/// Reads a time span: `90` or `2.5` are seconds, and `20s`, `1m 30s` or `2h` name their unit.
///
/// # Errors
/// If it has another form. The message gives examples.
pub fn time_span(text: &str) -> Result<Duration, String> {
    let plain = text.parse::<f64>().ok().filter(|secs| (0.0..=PLAIN_SECS_MAX).contains(secs));
    plain
        .map(Duration::from_secs_f64)
        .or_else(|| humantime::parse_duration(text).ok())
        .ok_or_else(|| "must be a time span, such as 10, 0.5, 20s or 1h30m".to_owned())
}

/// Refuses a path that begins with `~`. A shell replaces that with the home folder, unless the word
/// is quoted or follows `=`. The path would then name a folder that is called `~`.
///
/// # Errors
/// If the path begins with `~`. The message says what to write instead.
pub fn expanded(path: PathBuf) -> Result<PathBuf, String> {
    if begins_with_tilde(&path) {
        let why = "the shell did not expand ~; write $HOME, or take the ~ out of the quotes";
        return Err(why.to_owned());
    }
    Ok(path)
}

fn begins_with_tilde(path: &Path) -> bool {
    let first = path.components().next();
    first.is_some_and(|first| first.as_os_str().as_encoded_bytes().starts_with(b"~"))
}

/// Applies [`expanded`] to an argument, if that is a path.
pub(crate) fn with_expanded_paths(arg: Arg) -> Arg {
    if arg.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
        arg.value_parser(PathBufValueParser::new().try_map(expanded))
    } else {
        arg
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_spans_may_have_units() {
        for (text, want_ms) in [("10", 10_000), ("0.5", 500), ("20s", 20_000), ("1m30s", 90_000)] {
            assert_eq!(time_span(text), Ok(Duration::from_millis(want_ms)), "{text}");
        }
        for wrong in ["", "-1", "soon", "1e300", "5 apples"] {
            assert!(time_span(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_tilde_that_no_shell_expanded_is_refused() {
        for (path, is_right) in [("~/x", false), ("~ann", false), ("./~/x", true), ("a~", true)] {
            assert_eq!(expanded(path.into()).is_ok(), is_right, "{path}");
        }

        let path = Arg::new("path").value_parser(clap::value_parser!(PathBuf));
        let command = clap::Command::new("jam").arg(with_expanded_paths(path));
        let refused = command.try_get_matches_from(["jam", "~/x"]).expect_err("it is refused");
        assert!(refused.to_string().contains("write $HOME"), "{refused}");
    }
}
