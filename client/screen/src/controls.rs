//! Keys that change the room for everybody. Each sends the same edit as the command of that name,
//! while the music goes on.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use jam_listener::error::Failure;
use jam_listener::listener::ListenerSnapshot;
use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::SubmitReply;

use crate::keys::RoomKey;

/// Further key presses are dropped, because they come from a key that is held down.
const WAITING_MAX: usize = 8;

/// Sends the edit for a key press.
pub type Edit<'a> = Box<dyn Fn(Pressed) -> LocalBoxFuture<'a, Result<(), Failure>> + 'a>;

/// Sends one command, and retries until it is settled. Only then may the next one be sent.
pub type Submit<'a> = Box<dyn Fn(Command, Option<Seen>) -> Submitting<'a> + 'a>;

pub type Submitting<'a> = LocalBoxFuture<'a, Result<SubmitReply, Failure>>;

/// A key that was pressed.
#[derive(Clone, Debug)]
pub struct Pressed {
    pub key: RoomKey,
    /// The song that a skip refers to.
    pub skips: Option<EntryId>,
    /// What the listener knew at that moment, if it was up to date.
    pub seen: Option<Seen>,
}

/// The part of a listener's state that an edit needs.
#[derive(Clone, Debug)]
pub struct Seen {
    pub room: Arc<Room>,
    /// The shared time at that moment.
    pub now: SharedTime,
}

impl Seen {
    /// Returns `None` if the room may be outdated, or if the shared time is unknown.
    pub(crate) fn of(snapshot: &ListenerSnapshot) -> Option<Self> {
        if snapshot.followed?.outdated.is_some() {
            return None;
        }
        Some(Self { room: snapshot.room.clone()?, now: snapshot.now? })
    }
}

/// A queue of key presses, whose edits are sent one at a time.
pub(crate) struct Controls<'a> {
    edit: Edit<'a>,
    waiting: VecDeque<Pressed>,
    running: Option<LocalBoxFuture<'a, Result<(), Failure>>>,
}

impl<'a> Controls<'a> {
    pub fn new(edit: Edit<'a>) -> Self {
        Self { edit, waiting: VecDeque::new(), running: None }
    }

    /// Queues a key press. Consecutive seeks are merged, and a song is skipped only once.
    pub fn press(&mut self, pressed: Pressed) {
        if let Some(last) = self.waiting.back_mut() {
            if let (RoomKey::Seek { secs }, RoomKey::Seek { secs: more }) = (last.key, pressed.key)
            {
                last.key = RoomKey::Seek { secs: secs + more };
                return;
            }
            let is_same_skip = pressed.key == RoomKey::Skip
                && last.key == RoomKey::Skip
                && last.skips == pressed.skips;
            if is_same_skip {
                return;
            }
        }

        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(pressed);
        }
    }

    /// Sends all waiting edits, so that the last key before quitting still takes effect.
    pub async fn finish(&mut self) -> Result<(), Failure> {
        while self.running.is_some() || !self.waiting.is_empty() {
            self.next().await?;
        }
        Ok(())
    }

    /// Starts the next edit unless one is running, and returns its result. Cancel safe.
    pub async fn next(&mut self) -> Result<(), Failure> {
        if self.running.is_none()
            && let Some(pressed) = self.waiting.pop_front()
        {
            self.running = Some((self.edit)(pressed));
        }
        let Some(running) = &mut self.running else { return pending().await };

        let result = running.await;
        self.running = None;
        result
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use jam_proto::error_code::ErrorCode;

    use super::*;

    /// Fails with the key's name, so that the test can see which edit was sent.
    fn fail_with_key(pressed: Pressed) -> LocalBoxFuture<'static, Result<(), Failure>> {
        let key = format!("{:?}", pressed.key);
        async move { Err(Failure::refused(ErrorCode::NotCurrent, key)) }.boxed_local()
    }

    #[tokio::test]
    async fn seeks_are_merged_and_a_song_is_skipped_once() {
        let mut controls = Controls::new(Box::new(fail_with_key));
        let step = |secs| RoomKey::Seek { secs };
        for key in [step(10), step(10), step(-10), RoomKey::Skip, RoomKey::Skip, RoomKey::Toggle] {
            controls.press(Pressed { key, skips: Some(EntryId(1)), seen: None });
        }
        controls.press(Pressed { key: RoomKey::Skip, skips: Some(EntryId(2)), seen: None });

        for want in ["Seek { secs: 10 }", "Skip", "Toggle", "Skip"] {
            let refused = controls.next().await.expect_err("every edit fails with its key");
            assert_eq!(refused.to_string(), want);
        }
        assert!(controls.next().now_or_never().is_none(), "nothing waits");
    }
}
