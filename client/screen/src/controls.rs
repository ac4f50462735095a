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

/// More keys than this are not waited for: somebody leans on the keyboard.
const WAITING_MAX: usize = 8;

/// Does what a key asks for.
pub type Edit<'a> = Box<dyn Fn(Pressed) -> LocalBoxFuture<'a, Result<(), Failure>> + 'a>;

/// Sends one command until it is settled. The next one may be sent after that.
pub type Submit<'a> = Box<dyn Fn(Command, Option<Seen>) -> Submitting<'a> + 'a>;

pub type Submitting<'a> = LocalBoxFuture<'a, Result<SubmitReply, Failure>>;

/// A key that was pressed.
#[derive(Clone, Debug)]
pub struct Pressed {
    /// Which one.
    pub key: RoomKey,
    /// The song that is meant by a skip.
    pub skips: Option<EntryId>,
    /// What the listener knew at that moment, if it was up to date.
    pub seen: Option<Seen>,
}

/// What a listener knows that an edit needs.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The room.
    pub room: Arc<Room>,
    /// Shared time.
    pub now: SharedTime,
}

impl Seen {
    /// `None`: the room may be old, or the time is not known.
    pub(crate) fn of(look: &ListenerSnapshot) -> Option<Self> {
        look.followed.filter(|followed| followed.outdated.is_none())?;
        Some(Self { room: look.room.clone()?, now: look.now? })
    }
}

/// The edits that wait, one after the other.
pub(crate) struct Controls<'a> {
    edit: Edit<'a>,
    waiting: VecDeque<Pressed>,
    running: Option<LocalBoxFuture<'a, Result<(), Failure>>>,
}

impl<'a> Controls<'a> {
    pub fn new(edit: Edit<'a>) -> Self {
        Self { edit, waiting: VecDeque::new(), running: None }
    }

    /// Takes a key. Steps within a song add up while they wait, and a song is skipped once.
    pub fn press(&mut self, pressed: Pressed) {
        if let Some(last) = self.waiting.back_mut() {
            if let (RoomKey::Seek { secs }, RoomKey::Seek { secs: more }) = (last.key, pressed.key)
            {
                last.key = RoomKey::Seek { secs: secs + more };
                return;
            }
            if pressed.key == RoomKey::Skip
                && (last.key, last.skips) == (pressed.key, pressed.skips)
            {
                return;
            }
        }
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(pressed);
        }
    }

    /// Sends all that waits: whoever leaves wants the last key to count.
    pub async fn finish(&mut self) -> Result<(), Failure> {
        while self.running.is_some() || !self.waiting.is_empty() {
            self.next().await?;
        }
        Ok(())
    }

    /// Sends what waits, and returns when an edit has ended. May be called off at any time.
    pub async fn next(&mut self) -> Result<(), Failure> {
        if self.running.is_none()
            && let Some(pressed) = self.waiting.pop_front()
        {
            self.running = Some((self.edit)(pressed));
        }
        let Some(running) = &mut self.running else { return pending().await };
        let ended = running.await;
        self.running = None;
        ended
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use jam_proto::error_code::ErrorCode;

    use super::*;

    /// Says what it was asked for, as an error.
    fn told(pressed: Pressed) -> LocalBoxFuture<'static, Result<(), Failure>> {
        let told = format!("{:?}", pressed.key);
        async move { Err(Failure::refused(ErrorCode::NotCurrent, told)) }.boxed_local()
    }

    #[tokio::test]
    async fn steps_add_up_and_a_song_is_skipped_once() {
        let mut controls = Controls::new(Box::new(told));
        let step = |secs| RoomKey::Seek { secs };
        for key in [step(10), step(10), step(-10), RoomKey::Skip, RoomKey::Skip, RoomKey::Toggle] {
            controls.press(Pressed { key, skips: Some(EntryId(1)), seen: None });
        }
        controls.press(Pressed { key: RoomKey::Skip, skips: Some(EntryId(2)), seen: None });
        for want in ["Seek { secs: 10 }", "Skip", "Toggle", "Skip"] {
            let refused = controls.next().await.expect_err("it is told");
            assert_eq!(refused.to_string(), want);
        }
        assert!(controls.next().now_or_never().is_none(), "nothing waits");
    }
}
