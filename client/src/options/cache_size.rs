//! Whether this process was told `--cache-mb`. The structs of the arguments are released, so they cannot get a field for that.

use std::sync::atomic::{AtomicBool, Ordering};

use clap::ArgMatches;
use clap::parser::ValueSource;

use crate::songs::disk::CACHE_MB_DEFAULT;

/// It stays false if another program builds the arguments.
static IS_DEFAULT: AtomicBool = AtomicBool::new(false);

/// To clap, a value from the config file is a default.
pub(super) fn note(matches: &ArgMatches, is_in_file: bool) {
    IS_DEFAULT.store(!is_in_file && !is_given(matches), Ordering::Relaxed);
}

fn is_given(matches: &ArgMatches) -> bool {
    matches.subcommand().is_some_and(|(_, verb)| {
        matches!(verb.try_get_one::<u64>("cache_mb"), Ok(Some(_)))
            && verb.value_source("cache_mb") != Some(ValueSource::DefaultValue)
    })
}

/// The value of the arguments, unless it is only their default.
pub(crate) fn chosen(mb: u64) -> Option<u64> {
    (mb != CACHE_MB_DEFAULT || !IS_DEFAULT.load(Ordering::Relaxed)).then_some(mb)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_that_equals_the_default_is_kept_if_it_was_given() {
        for (line, is_in_file, expected) in [
            ("jam host", false, None),
            ("jam host", true, Some(1024)),
            ("jam host --cache-mb 1024", false, Some(1024)),
            ("jam join --cache-mb 1024", false, Some(1024)),
            ("jam rooms", false, None),
        ] {
            let matches = crate::options::command().try_get_matches_from(line.split(' '));
            note(&matches.expect("valid"), is_in_file);
            assert_eq!(chosen(1024), expected, "{line}");
        }
    }
}
