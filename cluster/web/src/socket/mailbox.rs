//! A socket's messages between one HTTP request and the next.
//!
//! Each side numbers its messages from 0, and repeats them until the other side has acknowledged
//! them. So requests and responses may be lost, repeated or reordered, and each message is still
//! delivered once and in order.

use std::collections::VecDeque;

use bytes::Bytes;
use jam_engine::error::api_error::ApiError;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::transport::{BUFFER_BYTES, End, SILENCE_TIMEOUT, message_too_long};
use crate::MESSAGE_BYTES_MAX;

/// A page has one command in flight, or a report and a probe.
const INBOX_MESSAGES_MAX: usize = 8;

/// The two queues of a polled socket. Its conversation and its page's requests share them.
pub struct Mailbox(watch::Sender<Queues>);

struct Queues {
    inbox: VecDeque<Bytes>,
    /// How many messages have come from the page.
    received: u64,
    /// What the page has not acknowledged.
    outbox: VecDeque<Bytes>,
    /// How many messages the page has acknowledged.
    acknowledged: u64,
    heard: Instant,
    is_closed: bool,
}

/// What one side tells the other.
pub struct Batch {
    /// How many of the other side's messages it has.
    pub received: u64,
    /// The number of the first of `messages`.
    pub first: u64,
    pub messages: Vec<Bytes>,
}

impl Default for Mailbox {
    fn default() -> Self {
        Self(watch::Sender::new(Queues {
            inbox: VecDeque::new(),
            received: 0,
            outbox: VecDeque::new(),
            acknowledged: 0,
            heard: Instant::now(),
            is_closed: false,
        }))
    }
}

impl Mailbox {
    /// Takes what is new in a page's request. A request that is refused changes nothing.
    pub fn accept(&self, batch: Batch) -> Result<(), ApiError> {
        self.update(|queues| queues.accept(batch))
    }

    /// Waits until there is a message for the page, or none can come any more.
    pub async fn wait_for_outgoing(&self) {
        self.wait_until(|queues| !queues.outbox.is_empty()).await;
    }

    /// All that the page has not acknowledged.
    pub fn outgoing(&self) -> Batch {
        let queues = self.0.borrow();
        let messages = queues.outbox.iter().cloned().collect();
        Batch { received: queues.received, first: queues.acknowledged, messages }
    }

    pub fn close(&self) {
        self.update(|queues| queues.is_closed = true);
    }

    /// The page's next message. Nothing is lost if this is cancelled.
    pub(super) async fn receive(&self) -> Result<Bytes, End> {
        loop {
            let deadline = self.0.borrow().heard + SILENCE_TIMEOUT;
            if deadline <= Instant::now() {
                return Err(End::Gone);
            }
            let arrival = self.wait_until(|queues| !queues.inbox.is_empty());
            if timeout_at(deadline, arrival).await.is_ok() {
                return self.update(|queues| queues.inbox.pop_front()).ok_or(End::Gone);
            }
        }
    }

    /// Queues a message, and waits while the queue is longer than a socket's buffer.
    pub(super) async fn send(&self, json: Bytes) -> Result<(), End> {
        self.update(|queues| queues.outbox.push_back(json));
        self.wait_until(|queues| queues.outbox_bytes() <= BUFFER_BYTES).await;
        if self.0.borrow().is_closed { Err(End::Gone) } else { Ok(()) }
    }

    /// Waits until the page has acknowledged everything.
    pub(super) async fn flush(&self) {
        self.wait_until(|queues| queues.outbox.is_empty()).await;
    }

    /// Also returns once the mailbox is closed.
    async fn wait_until(&self, is_ready: fn(&Queues) -> bool) {
        let mut changes = self.0.subscribe();
        // This fails only without a sender, and `self` is one.
        let _ = changes.wait_for(move |queues| queues.is_closed || is_ready(queues)).await;
    }

    fn update<T>(&self, change: impl FnOnce(&mut Queues) -> T) -> T {
        let mut result = None;
        self.0.send_modify(|queues| result = Some(change(queues)));
        result.expect("send_modify calls its closure")
    }
}

impl Queues {
    /// Takes a page's batch: queues the messages that are new, and drops those of the outbox that
    /// it acknowledges. An invalid batch changes nothing.
    fn accept(&mut self, batch: Batch) -> Result<(), ApiError> {
        let sent = self.acknowledged + self.outbox.len() as u64;
        if batch.first > self.received || batch.received > sent {
            let received = self.received;
            return Err(ApiError::bad_request(format!(
                "on this socket, `first` can be at most {received}, and `received` at most {sent}"
            )));
        }
        if batch.messages.iter().any(|message| message.len() > MESSAGE_BYTES_MAX) {
            return Err(message_too_long());
        }

        let repeated = usize::try_from(self.received - batch.first).unwrap_or(usize::MAX);
        let new = batch.messages.len().saturating_sub(repeated);
        if self.inbox.len() + new > INBOX_MESSAGES_MAX {
            return Err(ApiError::oversized(format!(
                "at most {INBOX_MESSAGES_MAX} messages can wait on one socket; wait for their answers"
            )));
        }

        self.inbox.extend(batch.messages.into_iter().skip(repeated));
        self.received += new as u64;

        while self.acknowledged < batch.received {
            self.outbox.pop_front();
            self.acknowledged += 1;
        }
        self.heard = Instant::now();
        Ok(())
    }

    fn outbox_bytes(&self) -> usize {
        self.outbox.iter().map(Bytes::len).sum()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn batch(received: u64, first: u64, messages: &[&'static str]) -> Batch {
        Batch { received, first, messages: messages.iter().copied().map(Bytes::from).collect() }
    }

    #[tokio::test(start_paused = true)]
    async fn repeated_and_late_requests_deliver_each_message_once() {
        let mailbox = Mailbox::default();
        mailbox.accept(batch(0, 0, &["a", "b"])).expect("the second request");
        mailbox.accept(batch(0, 0, &["a"])).expect("the first request");
        mailbox.accept(batch(0, 1, &["b", "c"])).expect("the third request");
        mailbox.accept(batch(0, 1, &["b", "c"])).expect("its repeat");
        for expected in ["a", "b", "c"] {
            assert_eq!(mailbox.receive().await.ok(), Some(Bytes::from(expected)));
        }
        assert!(mailbox.receive().now_or_never().is_none());
        assert_eq!(mailbox.outgoing().received, 3);
    }

    #[tokio::test(start_paused = true)]
    async fn a_sender_waits_until_a_full_buffer_is_acknowledged() {
        let mailbox = Mailbox::default();
        assert!(mailbox.send(Bytes::from(vec![b'0'; BUFFER_BYTES])).await.is_ok());
        let mut sending = Box::pin(mailbox.send(Bytes::from("1")));
        assert!(sending.as_mut().now_or_never().is_none());
        mailbox.accept(batch(1, 0, &[])).expect("an acknowledgement");
        mailbox.accept(batch(0, 0, &[])).expect("an older one");
        assert!(sending.await.is_ok());
        assert_eq!(mailbox.outgoing().first, 1);
        assert_eq!(mailbox.outgoing().messages, [Bytes::from("1")]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_is_refused_changes_nothing() {
        let mailbox = Mailbox::default();
        let long = Bytes::from(vec![b'0'; MESSAGE_BYTES_MAX + 1]);
        for refused in [
            batch(0, 1, &["after a gap"]),
            batch(1, 0, &["with an acknowledgement of nothing"]),
            batch(0, 0, &["too many"; INBOX_MESSAGES_MAX + 1]),
            Batch { received: 0, first: 0, messages: vec![long] },
        ] {
            assert!(mailbox.accept(refused).is_err());
            assert_eq!(mailbox.outgoing().received, 0);
        }
    }
}
