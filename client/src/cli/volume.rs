//! Whether this process was told its volume. The structs of the arguments are released, so they cannot get a field for that.

use std::sync::{Mutex, PoisonError};

use clap::ArgMatches;
use clap::parser::ValueSource;

const DEFAULT: u8 = 100;

static SOURCE: Mutex<VolumeSource> = Mutex::new(VolumeSource::Caller);

/// Where a player's first volume comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum VolumeSource {
    /// Another program has built the arguments, and nothing is remembered.
    Caller,
    /// `--volume`, its variable or the config file.
    Flag,
    /// The device's last volume.
    Memory,
}

impl VolumeSource {
    pub(super) fn note(matches: &ArgMatches) {
        let Some((_, verb)) = matches.subcommand() else { return };
        let Ok(Some(volume)) = verb.try_get_one::<u8>("volume") else { return };
        // The config file changes the default.
        let is_default =
            *volume == DEFAULT && verb.value_source("volume") == Some(ValueSource::DefaultValue);
        let source = if is_default { Self::Memory } else { Self::Flag };
        *SOURCE.lock().unwrap_or_else(PoisonError::into_inner) = source;
    }

    /// For a player that starts. The flag counts only for the first one, since the volume may have been changed since.
    pub(crate) fn take() -> Self {
        let mut source = SOURCE.lock().unwrap_or_else(PoisonError::into_inner);
        let next = if *source == Self::Flag { Self::Memory } else { *source };
        std::mem::replace(&mut *source, next)
    }
}
