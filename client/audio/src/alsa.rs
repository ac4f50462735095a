//! Hides ALSA's console messages and its unusable outputs, and reads its configuration.

use std::collections::BTreeMap;
use std::fs::File;

use alsa::pcm::PCM;
use alsa::{Direction, Output};
use rustix::io::Errno;
use rustix::stdio::dup2_stderr;

/// The errors from opening an output that has no card or sound server behind it.
const NO_DEVICE_ERRORS: [Errno; 6] = [
    Errno::NOENT,
    Errno::NODEV,
    Errno::NXIO,
    Errno::CONNREFUSED,
    Errno::HOSTDOWN,
    Errno::HOSTUNREACH,
];

/// Runs `work`, and logs what ALSA would meanwhile print to standard error on this thread. Calls
/// must not be nested.
pub(crate) fn capture_messages<T>(work: impl FnOnce() -> T) -> T {
    let printed = Output::local_error_handler();
    let done = work();

    if let Ok(printed) = printed {
        for line in printed.borrow().to_string().lines() {
            tracing::debug!("ALSA: {line}");
        }
    }
    done
}

/// Whether the named output can never be heard, because it discards its input or has no device
/// behind it.
pub(super) fn is_silent(pcm: &str) -> bool {
    // These outputs exist for as long as their card does, and some can't be opened twice.
    if pcm.contains("CARD=") {
        return false;
    }

    let is_nonblocking = true;
    let open = || PCM::new(pcm, Direction::Playback, is_nonblocking);
    // libjack prints five lines by itself if it finds no server.
    let opened = if pcm == "jack" { without_stderr(open) } else { open() };
    match opened {
        Ok(open) => discards(&open),
        Err(error) => NO_DEVICE_ERRORS.iter().any(|errno| errno.raw_os_error() == error.errno()),
    }
}

/// Whether the output's chain of plugins ends in ALSA's null device and writes no file.
fn discards(open: &PCM) -> bool {
    let Ok(mut description) = Output::buffer_open() else { return false };
    let described = open.dump(&mut description).map(|()| description.to_string());
    described.is_ok_and(|text| text.contains("Null PCM") && !text.contains("File PCM"))
}

/// Runs `work` with standard error redirected to `/dev/null`, to silence C libraries. Other Rust
/// threads wait for the lock on standard error, so their output is not lost.
fn without_stderr<T>(work: impl FnOnce() -> T) -> T {
    let stderr = std::io::stderr().lock();
    let null = File::options().write(true).open("/dev/null");
    let (Ok(saved), Ok(null)) = (rustix::io::dup(&stderr), null) else { return work() };

    // All descriptors are open, and there would be nowhere to report a failure.
    let _ = dup2_stderr(null);
    let done = work();
    // As above, a failure could not be reported.
    let _ = dup2_stderr(saved);
    done
}

/// The definitions of all outputs in ALSA's configuration, under keys such as `default.slave.pcm`.
pub(super) fn definitions() -> BTreeMap<String, String> {
    let dump = || {
        let mut text = Output::buffer_open()?;
        alsa::config::update_ref()?.save(&mut text).map(|()| text.to_string())
    };
    dump().map(|text| settings_under(&text, "pcm.")).unwrap_or_default()
}

/// ALSA prints one key on each line, nested by braces or joined by dots.
fn settings_under(dump: &str, prefix: &str) -> BTreeMap<String, String> {
    let mut path = Vec::new();
    let mut settings = BTreeMap::new();

    for line in dump.lines().map(str::trim) {
        let (key, value) = line.split_once(' ').unwrap_or(("", line));
        if !matches!(line, "}" | "]") {
            path.push(key);
            if let Some(key) = path.join(".").strip_prefix(prefix) {
                settings.insert(key.to_owned(), value.trim_matches(['\'', '"']).to_owned());
            }
        }

        if !matches!(value, "{" | "[") {
            path.pop();
        }
    }
    settings
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;

    use super::*;

    #[test]
    fn settings_are_found_however_they_are_nested_and_whatever_follows() {
        let mut random = StdRng::seed_from_u64(1);
        let pieces = ["{", "}", "[", "]", " ", "\n", "'", "é", "pcm.a."];
        for dump in [
            "pcm.a.type pulse\npcm.a.device 'x.y z'\npcm.ab.type hw\n",
            "h [\n{\nf 1\n}\nx\n]\npcm {\n\ta {\ntype pulse\ndevice 'x.y z'\n}\nb.type hw\n}\n",
        ] {
            for length in 0..200 {
                let rest = (0..length).map(|_| pieces[random.random_range(0..pieces.len())]);
                let found = settings_under(&format!("{dump}{}", String::from_iter(rest)), "pcm.a.");
                assert_eq!([&found["type"], &found["device"]], ["pulse", "x.y z"]);
            }
        }
    }
}
