//! One direction of one connection: a thin I/O shell around [`DelayLine`].

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use bytes::{Buf, BufMut, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::condition::{Gate, LinkCondition};
use super::delay_line::{DelayLine, Next, READ_BYTES};
use super::tally::{BytesCount, add, sub};
use super::{End, Settings};

/// Why a direction has stopped forwarding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The link's settings have changed.
    Changed,
    /// Both ends have sent FIN, and both FINs were forwarded.
    Finished,
    /// One end has reset the connection, and the other must be reset too.
    Reset,
}

/// How a source has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Fin,
    Rst,
}

/// The state that the two directions of a connection share. The arrays are indexed by [`End`].
#[derive(Default)]
pub(super) struct Ends {
    /// Whether the link's connection with that end is broken.
    broken: [AtomicBool; 2],
    /// Whether that end has sent FIN, and the FIN was forwarded.
    done: [AtomicBool; 2],
}

/// What a direction needs to know about its connection and its link.
pub(super) struct ProxyContext<'a> {
    /// The settings in effect, used to detect newer ones.
    pub settings: &'a watch::Receiver<Settings>,
    pub ends: &'a Ends,
    /// The zero of [`DelayLine`]'s times.
    pub epoch: Instant,
}

/// One direction of one connection.
pub(super) struct ProxyDirection<'a> {
    source: End,
    delay_line: DelayLine,
    bytes: BytesMut,
    count: &'a BytesCount,
    ending: Option<Ending>,
    lost: bool,
}

impl<'a> ProxyDirection<'a> {
    /// The direction from `source` to the other end.
    pub fn new(source: End, delay_line: DelayLine, count: &'a BytesCount) -> Self {
        Self { source, delay_line, bytes: BytesMut::new(), count, ending: None, lost: false }
    }

    /// Applies a new condition from now on.
    pub fn set_condition(&mut self, condition: &LinkCondition) {
        self.delay_line.set_condition(condition);
    }

    /// Whether anything was discarded. A TCP stream can't have gaps, so nothing more can be
    /// forwarded after that.
    pub fn has_lost(&self) -> bool {
        self.lost
    }

    /// Forwards bytes until there is a reason to stop. It is cancellation safe: the future may be
    /// dropped at any time, and the method called again.
    pub async fn carry(
        &mut self,
        source: &mut ReadHalf<'_>,
        sink: &mut WriteHalf<'_>,
        context: &ProxyContext<'_>,
    ) -> Stop {
        let to = self.source.other();
        loop {
            // An error means that the link's handles were dropped, which is a change too.
            if context.settings.has_changed().unwrap_or(true) {
                return Stop::Changed;
            }
            self.swallow(context.ends.broken[to as usize].load(Relaxed));

            match self.delay_line.next(self.now_ns(context)) {
                Next::Pass(bytes) => match sink.write(&self.bytes[..bytes]).await {
                    Ok(bytes) => self.record_sent(context, bytes),
                    Err(_) => {
                        // The other direction reads from that end and will notice the failure too,
                        // unless it has already forwarded that end's FIN.
                        context.ends.broken[to as usize].store(true, Relaxed);
                        if context.ends.done[to as usize].load(Relaxed) {
                            return Stop::Reset;
                        }
                    }
                },
                Next::End => match self.pass_end(sink, context).await {
                    Some(stop) => return stop,
                    None => {
                        self.discard();
                    }
                },
                Next::At(at_ns) => {
                    let at = context.epoch + Duration::from_nanos(at_ns);
                    tokio::select! {
                        () = self.read(source, context) => {}
                        () = sleep_until(at) => {}
                    }
                }
                Next::Nothing => self.read(source, context).await,
            }
        }
    }

    /// Reads from the source. Returns once bytes or the end of the stream have arrived, which may
    /// be never.
    async fn read(&mut self, source: &mut ReadHalf<'_>, context: &ProxyContext<'_>) {
        match self.ending {
            None => {}
            Some(Ending::Fin) if context.ends.done[self.source as usize].load(Relaxed) => {
                // A peer that has closed its socket resets the connection if it gets more bytes.
                // The wait itself fails only when the runtime shuts down.
                let _ = source.ready(Interest::ERROR).await;
                return self.end(context, Ending::Rst);
            }
            // Nothing more will be read, so this never completes.
            Some(_) => return pending().await,
        }

        let capacity = self.delay_line.free_bytes().min(READ_BYTES);
        // The delay line is full. The caller cancels this wait when the next delivery is due.
        if capacity == 0 {
            return pending().await;
        }

        self.bytes.reserve(capacity);
        match source.read_buf(&mut (&mut self.bytes).limit(capacity)).await {
            Ok(0) if !context.ends.broken[self.source as usize].load(Relaxed) => {
                self.end(context, Ending::Fin);
            }
            // A broken connection reads as ended once its error was reported to a writer.
            Ok(0) | Err(_) => self.end(context, Ending::Rst),
            Ok(bytes) => {
                add(&self.count.held, bytes);
                self.delay_line.push(self.now_ns(context), bytes);
            }
        }
    }

    /// Records that the source has ended, and queues that behind its bytes.
    fn end(&mut self, context: &ProxyContext<'_>, ending: Ending) {
        if ending == Ending::Rst {
            context.ends.broken[self.source as usize].store(true, Relaxed);
        }
        self.ending = Some(ending);
        self.delay_line.end(self.now_ns(context));
    }

    /// Forwards the end of the stream in the form in which it arrived: as FIN, or by asking for a
    /// reset. Returns `None` if the other direction continues.
    async fn pass_end(&self, sink: &mut WriteHalf<'_>, context: &ProxyContext<'_>) -> Option<Stop> {
        let from = self.source as usize;
        let to = self.source.other() as usize;
        if context.ends.broken[from].load(Relaxed) {
            return Some(Stop::Reset);
        }

        if sink.shutdown().await.is_err() {
            context.ends.broken[to].store(true, Relaxed);
        }

        context.ends.done[from].store(true, Relaxed);
        context.ends.done[to].load(Relaxed).then_some(Stop::Finished)
    }

    /// Discards the bytes in flight if they can't be delivered. Bytes for a sink that is already
    /// broken do not count as lost.
    fn swallow(&mut self, sink_broken: bool) {
        if self.lost || self.delay_line.condition().gate == Gate::Blackhole {
            add(&self.count.swallowed, self.delay_line.held());
            self.lost |= self.discard();
        } else if sink_broken {
            self.discard();
        }
    }

    /// Discards everything in flight, and returns whether there was anything.
    fn discard(&mut self) -> bool {
        let (bytes, had_anything) = self.delay_line.clear();
        sub(&self.count.held, bytes);
        self.bytes.clear();
        had_anything
    }

    /// Removes bytes that were written to the sink.
    fn record_sent(&mut self, context: &ProxyContext<'_>, bytes: usize) {
        self.delay_line.sent(self.now_ns(context), bytes);
        self.bytes.advance(bytes);
        if self.bytes.is_empty() && self.bytes.capacity() > READ_BYTES {
            // Free the buffer, which grew while bytes were held.
            self.bytes = BytesMut::new();
        }
        add(&self.count.passed, bytes);
        sub(&self.count.held, bytes);
    }

    /// The time for the delay line. It is 0 on a healthy link, which reads no clock.
    fn now_ns(&self, context: &ProxyContext<'_>) -> u64 {
        if self.delay_line.condition().is_healthy() {
            return 0;
        }
        u64::try_from(context.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

impl Drop for ProxyDirection<'_> {
    fn drop(&mut self) {
        sub(&self.count.held, self.delay_line.held());
    }
}
