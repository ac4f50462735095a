//! A bridge as a house speaker. It keeps following its own room, and a second listener takes its
//! input while it is sent another.

use std::cell::Cell;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::OptionFuture;
use jam_audio::Sink;
use jam_bridge::Input;
use jam_listener::error::Failure;
use jam_listener::listener::speaker::Level;
use jam_listener::listener::speaker::away::Away;
use jam_listener::listener::speaker::standby::{Assignment, Standby};
use jam_listener::listener::{Listener, Relay};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_screen::house::{LoanNotices, notify_closed};
use tokio::time::{sleep, timeout};

const FULL: Level = (100, false);
/// The cluster refuses house speakers until its upgrade is complete.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);
const DETACH_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct HouseBridge {
    /// `None` without an account.
    standby: Option<Standby>,
    switch: Switch,
    /// The volume of the whole bridge, once it is listed.
    level: Cell<Option<Level>>,
    applied_level: Cell<Level>,
    is_closed: Cell<bool>,
    is_json: bool,
}

/// Passes the sound of one of the two listeners on.
#[derive(Clone)]
struct Switch(Arc<Mutex<Switched>>);

struct Switched {
    input: Input,
    is_away: bool,
}

struct Feed {
    switch: Switch,
    is_away: bool,
}

impl HouseBridge {
    pub fn new(input: Input, standby: Option<Standby>, is_json: bool) -> Self {
        Self {
            standby,
            switch: Switch(Arc::new(Mutex::new(Switched { input, is_away: false }))),
            level: Cell::new(None),
            applied_level: Cell::new(FULL),
            is_closed: Cell::new(false),
            is_json,
        }
    }

    /// For the player of the bridge's own room.
    pub fn own_sink(&self) -> Box<dyn Sink> {
        Box::new(Feed { switch: self.switch.clone(), is_away: false })
    }

    pub fn is_away(&self) -> bool {
        self.switch.lock().is_away
    }

    /// Gives the listener of the bridge's own room the volume. While the bridge is away, nobody
    /// hears that one.
    pub fn adapt(&self, listener: &mut Listener) {
        if let Some(relay) = listener.relay.as_mut().filter(|_| self.is_away()) {
            relay.audience = None;
        }
        let level = self.level.get().unwrap_or(FULL);
        if self.applied_level.replace(level) != level {
            listener.player().set_volume(f32::from(level.0) / 100.0);
            listener.player().set_muted(level.1);
        }
    }

    /// Runs beside `own`, which follows the bridge's own room. Returns the room that replaces it
    /// after it was closed, or `None` after `stop`.
    pub async fn run(
        &self,
        own: impl Future<Output = Failure>,
        start: impl Fn(&Assignment, Box<dyn Sink>) -> Result<Listener, Failure>,
        relay: impl Fn() -> Relay,
        stop: impl Future<Output = ()>,
    ) -> Result<Option<RoomCode>, Failure> {
        let own = async {
            let failure = own.await;
            if failure.code() != ErrorCode::RoomClosed || self.level.get().is_none() {
                return failure;
            }
            self.is_closed.set(true);
            notify_closed(self.is_json);
            pending().await
        };
        let mut away = None;
        let next = tokio::select! {
            failure = own => Err(failure),
            room = self.follow(start, relay, &mut away) => room.map(Some),
            () = stop => Ok(None),
        };
        OptionFuture::from(away.map(Away::stop)).await;
        if let Some(standby) = self.standby.as_ref().filter(|_| !matches!(next, Ok(Some(_)))) {
            let _ = timeout(DETACH_TIMEOUT, standby.detach()).await;
        }
        next
    }

    async fn follow(
        &self,
        start: impl Fn(&Assignment, Box<dyn Sink>) -> Result<Listener, Failure>,
        relay: impl Fn() -> Relay,
        away: &mut Option<Away>,
    ) -> Result<RoomCode, Failure> {
        let Some(standby) = &self.standby else { return pending().await };
        let mut notices = LoanNotices::new(self.is_json);
        loop {
            let waited = standby.wait(|level| {
                self.level.set(Some(level));
                notices.returned();
            });
            let assignment = match waited.await {
                Ok(assignment) => assignment,
                Err(failure) if self.is_closed.get() => return Err(failure),
                Err(failure) => {
                    tracing::debug!(%failure, "this bridge can't be shared");
                    sleep(REFUSED_PAUSE).await;
                    continue;
                }
            };
            notices.assigned(&assignment);
            if self.is_closed.get() && !assignment.row.is_borrowed {
                return Ok(assignment.room);
            }
            let sink = Box::new(Feed { switch: self.switch.clone(), is_away: true });
            let started = Away::new(start(&assignment, sink)?, standby, &assignment);
            self.switch.set_away(true);
            let is_heard =
                |listener: &mut Listener| listener.relay.insert(relay()).audience.is_some();
            away.insert(started).run(is_heard).await;
            OptionFuture::from(away.take().map(Away::stop)).await;
            self.switch.set_away(false);
        }
    }
}

impl Switch {
    fn lock(&self) -> MutexGuard<'_, Switched> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The stream's URLs and the pipe were handed out for the bridge's own room, so they carry no
    /// other one.
    fn set_away(&self, is_away: bool) {
        let mut switched = self.lock();
        switched.is_away = is_away;
        switched.input.set_private(is_away);
    }
}

impl Sink for Feed {
    fn take(&mut self, _first_frame: u64, at_mono_ns: i64, sound: &[f32]) {
        let mut switched = self.switch.lock();
        if switched.is_away == self.is_away {
            switched.input.push(at_mono_ns, sound);
        }
    }

    /// The next timestamp shows the gap.
    fn silence(&mut self, _first_frame: u64, _frames: u64) {}
}
