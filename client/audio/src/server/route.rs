//! Finds the server and the sink that an output leads to.

use std::path::{Path, PathBuf};
use std::{env, fs};

use cpal::traits::DeviceTrait;

use crate::pulse::{self, Plugin, Wanted};

pub(super) struct Route {
    pub socket: PathBuf,
    /// `None`: the server chooses, and may move the stream.
    pub sink: Option<String>,
    /// Whether the output is ALSA's plugin, which can play instead.
    pub has_plugin: bool,
}

impl Route {
    /// `None` unless the output leads to a server on this machine.
    pub fn of(wanted: &Wanted<'_>) -> Option<Self> {
        let id = wanted.device.id().ok()?;
        if pulse::is_host(id.host()) {
            let sink = wanted.is_named.then(|| id.id().to_owned());
            return Some(Self {
                socket: pulseaudio::socket_path_from_env()?,
                sink,
                has_plugin: false,
            });
        }

        let Plugin { server, sink } = Plugin::of(wanted.device)?;
        let sink = sink.or_else(|| variable("PULSE_SINK")).filter(|sink| sink != "@DEFAULT_SINK@");
        // `--host alsa` asks for the plugin, but that would let the server move the stream off its
        // sink.
        if (wanted.is_host_named && sink.is_none()) || is_redirected() {
            return None;
        }

        let socket = match server.or_else(|| variable("PULSE_SERVER")) {
            Some(server) => local_socket(&server)?,
            None => pulseaudio::socket_path_from_env()?,
        };
        Some(Self { socket, sink, has_plugin: true })
    }
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

fn local_socket(server: &str) -> Option<PathBuf> {
    let path = Path::new(server.strip_prefix("unix:").unwrap_or(server));
    path.is_absolute().then(|| path.to_owned())
}

/// Whether libpulse's own settings choose a server or a sink. They are left to libpulse.
fn is_redirected() -> bool {
    let in_home = |path: &str| variable("HOME").map(|home| format!("{home}/{path}"));
    let files = [
        variable("PULSE_CLIENTCONFIG"),
        in_home(".pulse/client.conf"),
        variable("XDG_CONFIG_HOME").map(|folder| format!("{folder}/pulse/client.conf")),
        in_home(".config/pulse/client.conf"),
        Some("/etc/pulse/client.conf".to_owned()),
    ];
    let settings = files.into_iter().flatten().find_map(|file| fs::read_to_string(file).ok());
    settings.is_some_and(|settings| chooses_output(&settings))
}

fn chooses_output(settings: &str) -> bool {
    let mut lines = settings.lines().map(str::trim_start);
    lines.any(|line| line.starts_with("default-server") || line.starts_with("default-sink"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_on_another_machine_is_left_to_the_plugin() {
        for server in ["unix:/run/pulse/native", "/run/pulse/native"] {
            assert_eq!(local_socket(server), Some(PathBuf::from("/run/pulse/native")));
        }
        for server in ["tcp:den:4713", "den", ""] {
            assert_eq!(local_socket(server), None);
        }
        assert!(chooses_output("autospawn = no\n  default-server = den\n"));
        assert!(!chooses_output("; default-server =\n# default-sink = a\ndefault-source = b\n"));
    }
}
