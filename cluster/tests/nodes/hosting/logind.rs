//! A stand-in for logind, on a private bus.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use futures_util::StreamExt;
use mpris_server::zbus::connection::Builder;
use mpris_server::zbus::{Connection, Fd, Message, MessageStream};
use tokio::time::timeout;

use crate::cluster::wait;
use crate::jam::Running;

const SERVICE: &str = "org.freedesktop.login1";
const PATH: &str = "/org/freedesktop/login1";
const INTERFACE: &str = "org.freedesktop.login1.Manager";
/// Long enough for a machine to join on a busy computer.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);
/// It allows everything, and starts no service of this machine.
const BUS_CONFIG: &str = r#"<busconfig><type>session</type><listen>unix:tmpdir=/tmp</listen>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy></busconfig>"#;

pub struct Logind {
    /// For `DBUS_SYSTEM_BUS_ADDRESS`.
    pub address: String,
    bus: Connection,
    messages: MessageStream,
    _daemon: Running,
}

/// A delay lock. It is released when its holder closes the other end.
pub struct Lock(UnixStream);

impl Logind {
    pub async fn start(config: &Path) -> Self {
        fs::write(config, BUS_CONFIG).expect("a file");
        let mut command = Command::new("dbus-daemon");
        command.args(["--nofork", "--print-address", "--config-file"]).arg(config);
        command.stdout(Stdio::piped()).stderr(Stdio::null());
        let mut daemon = Running(command.spawn().expect("dbus-daemon is installed"));
        let printed = BufReader::new(daemon.0.stdout.take().expect("a pipe"));
        let address = printed.lines().next().expect("a line").expect("an address");
        let bus = Builder::address(address.as_str()).build().await.expect("a bus");
        let messages = MessageStream::from(&bus);
        bus.request_name(SERVICE).await.expect("a free name");
        Self { address, bus, messages, _daemon: daemon }
    }

    /// Waits for a request to delay sleep, and grants it.
    pub async fn grant_lock(&mut self) -> Lock {
        let call = timeout(CALL_TIMEOUT, self.next_inhibit()).await.expect("a call of Inhibit");
        let (what, _who, _why, mode): (String, String, String, String) =
            call.body().deserialize().expect("four strings");
        assert_eq!([what, mode], ["sleep", "delay"]);
        let (own, granted) = UnixStream::pair().expect("a socket pair");
        own.set_nonblocking(true).expect("a socket");
        self.bus.reply(&call.header(), &Fd::from(&granted)).await.expect("sent");
        Lock(own)
    }

    /// Announces sleep, and waits until the lock is released.
    pub async fn suspend(&self, lock: Lock) {
        assert!(!lock.is_released(), "the lock is held until sleep is announced");
        self.announce(true).await;
        wait("the release of the lock", async || lock.is_released().then_some(())).await;
    }

    pub async fn wake(&self) {
        self.announce(false).await;
    }

    async fn next_inhibit(&mut self) -> Message {
        loop {
            let message = self.messages.next().await.expect("a bus").expect("a message");
            if message.header().member().is_some_and(|it| it.as_str() == "Inhibit") {
                return message;
            }
        }
    }

    async fn announce(&self, is_starting: bool) {
        let signal =
            self.bus.emit_signal(None::<&str>, PATH, INTERFACE, "PrepareForSleep", &is_starting);
        signal.await.expect("sent");
    }
}

impl Lock {
    fn is_released(&self) -> bool {
        matches!((&self.0).read(&mut [0]), Ok(0))
    }
}
