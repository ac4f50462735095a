//! What a node does for `jam host`: it announces a name on the LAN, and stops with its parent.

use std::io::{self, BufRead};
use std::time::Duration;

use jam_cluster::config::Startup;
use jam_lan::{Announcement, Scope, Service};
use jam_world::system;
use tokio::sync::watch;
use tokio::time::timeout;

/// The line that `jam host` writes when it has received SIGTERM too.
const QUITTING: &[u8] = b"quitting";
/// At a shutdown, both processes get their signals within this time.
const NOTICE_WITHIN: Duration = Duration::from_secs(1);
/// Longer than `jam host` takes to pause the party and move the votes, and shorter than systemd
/// waits.
const QUIT_WITHIN: Duration = Duration::from_secs(60);

/// The state of the parent process, as reported on standard input.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Parent {
    Running,
    Quitting,
    Gone,
}

/// Answers mDNS queries for `NAME.local` until the result is dropped. A node on loopback sends
/// nothing.
pub fn announce(name: &str, startup: &Startup) -> Option<Announcement> {
    let listen = startup.config.listen;
    let service = Service {
        kind: "_http._tcp",
        instance: name,
        host: name,
        port: listen.port(),
        text: &[("path", "/")],
    };
    let scope = Scope::new(listen.ip(), startup.local_ipv6);

    Announcement::start(service, scope).unwrap_or_else(|error| {
        tracing::warn!(%error, "can't announce {name}.local; use this machine's IP address");
        None
    })
}

/// Resolves when the node is to stop: once standard input closes, or at a signal. A pipe closes
/// however its writer exits.
///
/// A parent that is quitting needs its node until it has finished. In that case the node waits for
/// standard input to close, or for a second signal.
pub fn stop_with_parent() -> io::Result<impl Future<Output = ()> + Send> {
    let (sender, mut parent) = watch::channel(Parent::Running);
    let read = move || {
        // An error ends the input too.
        let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
        for _ in lines.filter(|line| line == QUITTING) {
            sender.send_replace(Parent::Quitting);
        }

        sender.send_replace(Parent::Gone);
        system::terminate_self();
    };
    std::thread::Builder::new().name("jamd-stdin".into()).spawn(read)?;

    Ok(async move {
        jam_cluster::node::terminated().await;
        // A timeout means that the parent got no signal, so the node stops at once.
        let _ = timeout(NOTICE_WITHIN, parent.wait_for(|state| *state != Parent::Running)).await;
        if *parent.borrow() == Parent::Quitting {
            // The end of standard input is a signal too.
            tokio::select! {
                _ = timeout(QUIT_WITHIN, parent.wait_for(|state| *state == Parent::Gone)) => {}
                () = jam_cluster::node::terminated() => {}
            }
        }
    })
}
