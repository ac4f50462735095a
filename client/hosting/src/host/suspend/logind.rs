//! Follows logind's announcements of sleep on the system bus. See
//! <https://systemd.io/INHIBITOR_LOCKS/>.

use std::time::Duration;

use futures_util::StreamExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::wire::v1::{LeaveClusterRequest, ResumeMachineRequest};
use mpris_server::zbus::{self, Connection, OwnedFd, Proxy};
use tokio::time::{sleep, timeout};

use crate::host::{banner, quit};

const SERVICE: &str = "org.freedesktop.login1";
const PATH: &str = "/org/freedesktop/login1";
const INTERFACE: &str = "org.freedesktop.login1.Manager";
/// A logind that hangs must not keep the machine from taking part again.
const INHIBIT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Runs until the bus goes away.
pub(super) async fn follow(admin: &Options) -> zbus::Result<()> {
    let bus = Connection::system().await?;
    // This connects in advance, because NetworkManager takes the network down at the signal to
    // sleep. If it fails, the call at that signal connects instead.
    let open = admin.find_for_operator().await.ok();

    let logind = Proxy::new(&bus, SERVICE, PATH, INTERFACE).await?;
    let mut signals = logind.receive_signal("PrepareForSleep").await?;
    let mut lock = inhibit(&logind).await;
    let mut has_left = false;
    let mut is_asleep = false;

    loop {
        let is_returning = has_left && !is_asleep;
        let signal = tokio::select! {
            signal = signals.next() => signal,
            () = resume(admin), if is_returning => {
                has_left = false;
                continue;
            }
        };

        let Some(signal) = signal else { break };
        let Ok(is_starting) = signal.body().deserialize::<bool>() else { continue };
        is_asleep = is_starting;
        if is_asleep {
            has_left = true;
            // logind waits only a few seconds. The call is awaited even so, or it could reach the
            // node after the one that undoes it.
            let request = LeaveClusterRequest { ends_party: false };
            let reply = quit::request_leave(admin, open.clone(), request).await;
            quit::report_votes(admin, &reply).await;
            drop(lock.take());
        } else if lock.is_none() {
            lock = inhibit(&logind).await;
        }
    }

    if has_left {
        resume(admin).await;
    }
    Ok(())
}

/// Takes a lock that delays sleep until it is dropped. Without one, the vote moves only if the
/// machine is slow to sleep.
async fn inhibit(logind: &Proxy<'_>) -> Option<OwnedFd> {
    let arguments = ("sleep", "Jam", "Hands back this machine's vote in the party", "delay");
    let reply = timeout(INHIBIT_TIMEOUT, logind.call_method("Inhibit", &arguments)).await.ok()?;
    let lock = reply.and_then(|reply| reply.body().deserialize::<OwnedFd>());
    lock.inspect_err(|error| tracing::info!(%error, "can't delay sleep")).ok()
}

/// Makes this machine take part again. It keeps trying, because the network returns later than the
/// machine wakes.
async fn resume(admin: &Options) {
    while let Err(failure) = request_resume(admin).await {
        tracing::debug!(%failure, "this machine can't take part again yet");
        sleep(RETRY_PAUSE).await;
    }
    banner::notice(admin, "awake", "This machine is awake, and can vote again.").await;
}

async fn request_resume(admin: &Options) -> Result<(), Failure> {
    let mut cluster = admin.find_for_operator().await?;
    cluster
        .ask("the votes", async |node, _| node.failover().resume(ResumeMachineRequest {}).await)
        .await
        .map(drop)
}
