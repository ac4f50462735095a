//! A server for Snapcast clients, which play timestamped chunks by their estimate of the server's clock.

pub(crate) mod message;
mod session;

use std::net::IpAddr;
use std::sync::Arc;

use mdns_sd::{IfKind, ServiceDaemon, ServiceInfo};
use tokio::net::TcpListener;

use crate::access;
use crate::config::Config;
use crate::error::Error;
use crate::protocol::{Context, Protocol};

const DEFAULT_PORT: u16 = 1704;

pub(crate) struct Snapcast {
    listener: TcpListener,
    _announcement: Option<Announcement>,
}

impl Protocol for Snapcast {
    const THREAD: &str = "jam-snapcast";

    fn is_enabled(config: &Config) -> bool {
        config.snapcast
    }

    fn open(context: &Context) -> Result<Self, Error> {
        let (config, saved) = (&context.config, context.registry.table().saved.clone());
        let port = config.snapcast_port.or(saved.snapcast_port).unwrap_or(DEFAULT_PORT);
        let listener = access::listen(config.bind, port, saved.snapcast_port)?;
        let port = listener.local_addr()?.port();
        context.registry.save(|saved| saved.snapcast_port = Some(port))?;
        context.snapcast_port.get_or_init(|| port);
        let announcement = announce(&saved.label(), config.bind, port).unwrap_or_else(|error| {
            tracing::warn!(%error, "can't announce the bridge; give Snapcast clients its address");
            None
        });
        Ok(Self { listener, _announcement: announcement })
    }

    async fn run(self, context: Arc<Context>) {
        let serve = |socket| session::serve(socket, context.clone());
        access::accept(self.listener, &context.config, serve).await;
    }
}

/// Answers mDNS queries until it is dropped.
struct Announcement(ServiceDaemon);

fn announce(name: &str, bind: IpAddr, port: u16) -> mdns_sd::Result<Option<Announcement>> {
    if bind.is_loopback() {
        return Ok(None);
    }
    let daemon = Announcement(ServiceDaemon::new()?);
    daemon.0.disable_interface(vec![IfKind::LoopbackV4, IfKind::LoopbackV6])?;
    if bind.is_ipv4() {
        daemon.0.disable_interface(IfKind::IPv6)?;
    }
    let fixed = Some(bind).filter(|address| !address.is_unspecified());
    let host = format!("{name}.local.");
    let service =
        ServiceInfo::new("_snapcast._tcp.local.", name, &host, fixed.as_slice(), port, None)?;
    daemon.0.register(if fixed.is_some() { service } else { service.enable_addr_auto() })?;
    Ok(Some(daemon))
}

impl Drop for Announcement {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown() {
            tracing::debug!(%error, "can't end the mDNS announcement");
        }
    }
}
