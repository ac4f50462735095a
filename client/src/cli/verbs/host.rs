//! The arguments of `jam host`.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use jam_cli::time_span;

/// `jam host`
#[derive(Args, Debug, Clone)]
pub(crate) struct HostArgs {
    /// Folders with music, which Jam only reads [default: those of the last run]
    #[arg(value_name = "DIR")]
    pub folders: Vec<PathBuf>,
    /// Play the songs and playlists of a Subsonic server, such as Navidrome; asks for the password
    #[arg(long, value_name = "URL", hide_env_values = true)]
    pub subsonic: Option<String>,
    /// The account at that server, unless the URL contains USER@HOST
    #[arg(long, value_name = "USER", requires = "subsonic")]
    pub subsonic_user: Option<String>,
    /// Read that account's password from a file instead of asking for it
    #[arg(long, value_name = "FILE", requires = "subsonic")]
    pub subsonic_password_file: Option<PathBuf>,
    /// The address to listen on; port 0 picks a free one
    #[arg(long, value_name = "HOST:PORT", default_value = "0.0.0.0:7700", value_parser = socket)]
    pub listen: SocketAddr,
    /// The folder for the party's data [default: ~/.local/share/jam/host, or …/joined with --join]
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Add this machine to another one's party, with a token from `jam cluster invite`
    #[arg(long, value_name = "TOKEN", hide_env_values = true)]
    pub join: Option<String>,
    /// Where to play: DEVICE, virtual[:drift=PPM][,wav=FILE], wav:FILE, or none [default: the system's device]
    #[arg(long, value_name = "OUTPUT")]
    pub output: Option<String>,
    /// The audio backend: alsa, or pulseaudio (also for PipeWire)
    #[arg(long)]
    pub host: Option<String>,
    /// The volume on this machine, from 0 to 100
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub volume: u8,
    /// Print one line per event instead of a live display
    #[arg(long)]
    pub headless: bool,
    /// Stop after this time, such as 90, 20s or 1h30m
    #[arg(long = "for", value_name = "TIME", value_parser = time_span)]
    pub stay: Option<Duration>,
    /// Show a hint about firewalls if no guest has arrived after this time
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = time_span)]
    pub hint_after: Duration,
}

fn socket(text: &str) -> Result<SocketAddr, &'static str> {
    let found = text.to_socket_addrs().ok().and_then(|mut found| found.next());
    found.ok_or("must be an address of this machine with a port, such as 0.0.0.0:7700")
}
