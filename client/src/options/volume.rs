//! Whether this process was told its volume. The structs of the arguments are released, so they cannot get a field for that.

use std::cell::Cell;
use std::sync::{Mutex, PoisonError};

use clap::ArgMatches;
use clap::parser::ValueSource;

const DEFAULT: u8 = 100;

static SOURCE: Mutex<VolumeSource> = Mutex::new(VolumeSource::Caller);

tokio::task_local! {
    /// Takes its place for a command that shares a test's process with others.
    static OWN_SOURCE: Cell<VolumeSource>;
}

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
        Self::update(|_| source);
    }

    /// For a player that starts. The flag counts only for the first one, since the volume may have been changed since.
    pub(crate) fn take() -> Self {
        Self::update(|source| if source == Self::Flag { Self::Memory } else { source })
    }

    /// Runs a command with a source of its own.
    pub(crate) async fn apart<T>(command: impl Future<Output = T>) -> T {
        OWN_SOURCE.scope(Cell::new(Self::Caller), command).await
    }

    /// Returns the previous value.
    fn update(next: impl Fn(Self) -> Self) -> Self {
        OWN_SOURCE.try_with(|own| own.replace(next(own.get()))).unwrap_or_else(|_| {
            let mut source = SOURCE.lock().unwrap_or_else(PoisonError::into_inner);
            let previous = *source;
            *source = next(previous);
            previous
        })
    }
}
