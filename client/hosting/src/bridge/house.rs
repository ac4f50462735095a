//! A bridge as a house speaker. It keeps following its own room. While it is assigned another room
//! ("away"), a second listener feeds its input.

use std::cell::Cell;
use std::convert::Infallible;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::OptionFuture;
use jam_audio::Sink;
use jam_bridge::{Bridge, Input};
use jam_listener::error::Failure;
use jam_listener::listener::speaker::Level;
use jam_listener::listener::speaker::away::Away;
use jam_listener::listener::speaker::standby::{Assignment, Standby};
use jam_listener::listener::{Listener, Relay};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_screen::house::{LoanNotices, notify_closed};
use tokio::time::{sleep, timeout};

/// In percent.
pub(super) const FULL_VOLUME: u8 = 100;
/// Full volume, and not muted.
const DEFAULT_LEVEL: Level = Level { volume: FULL_VOLUME, is_muted: false };
/// The pause after the cluster has refused the house speaker, as it does at a limit.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);
const DETACH_TIMEOUT: Duration = Duration::from_secs(1);
/// An alarm can begin without a change of the list's revision, so it is polled.
const ALARM_POLL: Duration = Duration::from_secs(3);

pub(super) struct HouseBridge {
    /// `None` without an account.
    standby: Option<Standby>,
    switch: Switch,
    /// The volume of the whole bridge, once it is listed.
    level: Cell<Option<Level>>,
    applied_level: Cell<Level>,
    /// The bridge's own room has been closed.
    is_closed: Cell<bool>,
    is_json: bool,
}

/// Selects which of the two listeners feeds the bridge.
#[derive(Clone)]
struct Switch(Arc<Mutex<Switched>>);

struct Switched {
    input: Input,
    is_away: bool,
}

/// The sink of one listener. Its sound is discarded unless the switch selects it.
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
            applied_level: Cell::new(DEFAULT_LEVEL),
            is_closed: Cell::new(false),
            is_json,
        }
    }

    /// The sink for the player of the bridge's own room.
    pub fn own_sink(&self) -> Box<dyn Sink> {
        Box::new(Feed { switch: self.switch.clone(), is_away: false })
    }

    pub fn is_away(&self) -> bool {
        self.switch.lock().is_away
    }

    /// Applies the bridge's volume to the listener of its own room. While the bridge is away, that
    /// listener has no audience.
    pub fn adapt(&self, listener: &mut Listener) {
        if self.is_away()
            && let Some(relay) = &mut listener.relay
        {
            relay.audience = None;
        }

        let level = self.level.get().unwrap_or(DEFAULT_LEVEL);
        if self.applied_level.replace(level) != level {
            let Level { volume, is_muted } = level;
            listener.player().set_volume(f32::from(volume) / f32::from(FULL_VOLUME));
            listener.player().set_muted(is_muted);
        }
    }

    /// Starts the renderers that were stopped or switched off, whenever an alarm rings on the
    /// bridge. The alarm would otherwise be silent after a night in standby.
    pub async fn wake_for_alarms(&self, bridge: &Arc<Bridge>) -> Infallible {
        let Some(standby) = &self.standby else { pending().await };
        loop {
            sleep(ALARM_POLL).await;
            let has_renderers =
                bridge.status().borrow().devices.iter().any(|it| !it.kind.in_step());
            // After a refusal, the next poll asks again.
            if has_renderers && let Ok(Some(alarm)) = standby.ringing_alarm().await {
                let bridge = bridge.clone();
                drop(tokio::task::spawn_blocking(move || bridge.wake(alarm.due_unix)));
            }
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
        let has_next_room = matches!(next, Ok(Some(_)));
        if !has_next_room && let Some(standby) = &self.standby {
            // Without an answer, the leader removes the speaker within seconds.
            let _ = timeout(DETACH_TIMEOUT, standby.detach()).await;
        }
        next
    }

    /// Plays each room that the bridge is assigned. Returns the room that replaces its own, once
    /// that is closed.
    async fn follow(
        &self,
        start: impl Fn(&Assignment, Box<dyn Sink>) -> Result<Listener, Failure>,
        relay: impl Fn() -> Relay,
        away: &mut Option<Away>,
    ) -> Result<RoomCode, Failure> {
        let Some(standby) = &self.standby else { pending().await };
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
