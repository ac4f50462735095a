//! The `jamd` process behind `jam host`.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use tokio::time::{sleep, timeout};

use super::folder::{Folder, SUBSONIC_PASSWORD, unusable};
use crate::cli::{HostArgs, Options, Servers, TlsArgs};
use crate::error::Failure;
use crate::print::text;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Longer than a node takes to hand over leadership and close its store.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// The `JAM_*` variables that only tune a node. Any other one could change its identity, its addresses or who has access.
const TUNING: &str = "BACKUP_EVERY BACKUP_KEEP BACKUP_STORE ELECTION_MS FORGET_AFTER HEARTBEAT_MS HOT_MB LOG PACKS_MB RENDITIONS \
                      SCRUB_MB_PER_S WORKERS";

/// The node stops when its standard input closes, so it never outlives this process.
pub(super) struct Node {
    child: Child,
    listen: SocketAddr,
    log: PathBuf,
}

impl Node {
    pub async fn start(folder: &Folder, args: &HostArgs) -> Result<Self, Failure> {
        let log = folder.path.join("jamd.log");
        let stderr = open_log(&log).await.map_err(|error| unusable(&folder.path, error))?;
        let listen = free_port(args.listen)?;
        let own = std::env::current_exe().and_then(fs::canonicalize);
        let jamd =
            own.map_err(|error| Failure::local("can't find jamd", error))?.with_file_name("jamd");
        let child =
            command(&jamd, folder, args, listen).stderr(stderr).spawn().map_err(|error| {
                let what = format!(
                    "can't start {}; install jamd in the same folder as jam",
                    jamd.display()
                );
                Failure::local(what, error)
            })?;
        Ok(Self { child, listen, log })
    }

    /// The user's options, with this node in place of any cluster that they name. Loopback keeps working when the LAN address changes.
    pub fn options(&self, typed: &Options) -> Result<Options, Failure> {
        let ip = match self.listen.ip() {
            ip if !ip.is_unspecified() => ip,
            IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        };
        let server = format!("http://{}", SocketAddr::new(ip, self.listen.port()));
        let server = server.parse::<Servers>().map_err(|why| Failure::Usage(why.to_string()))?;
        Ok(Options {
            servers: vec![server],
            tls: TlsArgs { ca: None, fingerprint: None },
            token: None,
            token_file: None,
            login: None,
            connect_to: Default::default(),
            default_room: None,
            is_room_typed: false,
            ..typed.clone()
        })
    }

    /// Waits until the process ends, and says why it did.
    pub async fn exited(&mut self) -> Failure {
        let status = loop {
            match self.child.try_wait() {
                Ok(None) => sleep(POLL_INTERVAL).await,
                Ok(Some(status)) => break status,
                Err(error) => return Failure::local("can't wait for jamd", error),
            }
        };
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let why = match log.lines().rev().find_map(|line| line.strip_prefix("jamd: ")) {
            Some(sentence) => text::clean(sentence),
            None => format!(
                "the node stopped ({status}); see {}, and run the same command to resume",
                self.log.display()
            ),
        };
        if status.code() == Some(2) {
            Failure::Usage(why)
        } else {
            Failure::refused(ErrorCode::Local, why)
        }
    }

    pub async fn stop(mut self) {
        drop(self.child.stdin.take());
        if timeout(STOP_TIMEOUT, self.exited()).await.is_err() {
            // These fail only if it has just ended.
            let _ = self.child.kill().and_then(|()| self.child.wait());
        }
    }
}

fn command(jamd: &Path, folder: &Folder, args: &HostArgs, listen: SocketAddr) -> Command {
    let (mut command, state) = (Command::new(jamd), folder.state());
    for (name, _) in std::env::vars_os() {
        let flag = name.to_str().and_then(|name| name.strip_prefix("JAM_"));
        if flag.is_some_and(|flag| TUNING.split(' ').all(|tuning| tuning != flag)) {
            command.env_remove(name);
        }
    }
    command.arg("--data").arg(folder.node()).arg(format!("--listen={listen}"));
    command.arg("--exit-with-stdin");
    // Other users of this machine can read arguments, but not the environment.
    command.envs(args.join.iter().map(|token| ("JAM_JOIN", token)));
    if args.join.is_none() && !state.is_joined {
        command.arg("--found");
    }
    if !listen.ip().is_loopback() {
        command.args(["--insecure-listen", "--mdns", &state.name]);
    }
    for music in &state.music {
        command.arg("--music").arg(music);
    }
    if let Some(server) = &state.subsonic {
        command.arg(format!("--subsonic={}", server.url));
        command.args(server.user.iter().map(|user| format!("--subsonic-user={user}")));
        command.arg("--subsonic-password-file").arg(folder.path.join(SUBSONIC_PASSWORD));
    }
    // In a group of its own it gets neither Ctrl-C, so that the player stops first, nor Ctrl-Z.
    command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null());
    command
}

/// Starts a new log, and keeps the previous one. A node inherits the lock on its log, so this waits for one that is still stopping.
async fn open_log(path: &Path) -> io::Result<File> {
    if let Ok(previous) = File::open(path) {
        let stopped = async {
            while previous.try_lock().is_err() {
                sleep(POLL_INTERVAL).await;
            }
        };
        let stuck =
            |_| io::Error::other("the jamd of an earlier run still uses it; stop that process");
        timeout(STOP_TIMEOUT, stopped).await.map_err(stuck)?;
        fs::rename(path, path.with_extension("log.old"))?;
    }
    let log = File::options().create(true).append(true).mode(0o600).open(path)?;
    log.lock()?;
    Ok(log)
}

/// Checked here too, so that no credential goes to another program on that port.
fn free_port(listen: SocketAddr) -> Result<SocketAddr, Failure> {
    TcpListener::bind(listen).and_then(|probe| probe.local_addr()).map_err(|error| {
        if error.kind() != ErrorKind::AddrInUse {
            return Failure::local(format!("can't listen on {listen}; check --listen"), error);
        }
        let other = SocketAddr::new(listen.ip(), listen.port().wrapping_add(10));
        let why = format!(
            "port {} is already in use; stop the program that uses it, or pass --listen {other}",
            listen.port()
        );
        Failure::refused(ErrorCode::Local, why)
    })
}
