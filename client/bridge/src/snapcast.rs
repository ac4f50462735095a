//! A server for Snapcast clients, which play timestamped chunks by their estimate of the server's
//! clock.

pub(crate) mod message;
mod session;

use std::sync::Arc;

use jam_lan::{Announcement, Service};

use crate::access::{self, Listener};
use crate::config::Config;
use crate::error::Error;
use crate::protocol::{Context, Protocol};

const DEFAULT_PORT: u16 = 1704;

pub(crate) struct Snapcast {
    listener: Listener,
    _announcement: Option<Announcement>,
}

impl Protocol for Snapcast {
    const THREAD: &str = "jam-snapcast";

    fn is_enabled(config: &Config) -> bool {
        config.snapcast
    }

    fn open(context: &Context) -> Result<Self, Error> {
        let config = &context.config;
        let saved = context.registry.table().saved.clone();
        let port = config.snapcast_port.or(saved.snapcast_port).unwrap_or(DEFAULT_PORT);
        // A configured port of 0 means any port, and the saved one is then tried first.
        let listener = Listener::open(config, port, saved.snapcast_port)?;

        let port = listener.port;
        context.registry.save(|saved| saved.snapcast_port = Some(port))?;
        context.snapcast_port.get_or_init(|| port);

        let announcement = announce(&saved.label(), config, port);
        Ok(Self { listener, _announcement: announcement })
    }

    async fn run(self, context: Arc<Context>) {
        let serve = |socket| session::serve(socket, context.clone());
        access::accept(self.listener, &context.config, serve).await;
    }
}

fn announce(host: &str, config: &Config, port: u16) -> Option<Announcement> {
    // Snapdroid resolves only instances whose name starts like this.
    let instance = format!("Snapcast {host}");
    let service = Service { kind: "_snapcast._tcp", instance: &instance, host, port, text: &[] };
    Announcement::start(service, config.scope()).unwrap_or_else(|error| {
        tracing::warn!(%error, "can't announce the bridge; give Snapcast clients its address");
        None
    })
}
