//! Clock probes to one node and its answers.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, Stream};
use jam_proto::sync::Probe;
use jam_proto::sync::clock_follower::Train;
use jam_proto::wire::v1::{TimeProbe, TimeReply};
use jam_world::Clock;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tonic::{Response, Status, Streaming};

/// An exchange of probes. It needs a connection on which nothing else is sent, because any queueing
/// distorts the measurement.
pub struct ProbeStream {
    clock: Arc<dyn Clock>,
    probes: mpsc::Sender<TimeProbe>,
    replies: Streaming<TimeReply>,
    /// The send time of each unanswered probe, ns of the raw clock.
    sent_ns: mpsc::UnboundedReceiver<i64>,
    /// The number of the last probe that was answered.
    seq: u64,
    /// The reply to the opening probe. Its list of members is passed on with the next reply.
    opening: Option<TimeReply>,
}

/// Probes on their way to the connection.
pub struct OutgoingProbes {
    clock: Arc<dyn Clock>,
    queue: mpsc::Receiver<TimeProbe>,
    sent_ns: mpsc::UnboundedSender<i64>,
}

impl Stream for OutgoingProbes {
    type Item = TimeProbe;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<TimeProbe>> {
        let probe = self.queue.poll_recv(context);
        if matches!(probe, Poll::Ready(Some(_))) {
            // This is the latest point at which the probe can be timestamped. The send fails only
            // if the `ProbeStream` was dropped.
            let _ = self.sent_ns.send(self.clock.raw_ns());
        }
        probe
    }
}

impl ProbeStream {
    /// Opens a stream. `sync` calls the node's `Time.Sync` with the probes that will be sent.
    ///
    /// The first probe is sent with the call, and measures nothing. It only provokes a reply: nginx
    /// holds back the response headers until data follows them
    /// (<https://github.com/nginx/nginx/pull/808>), so waiting for them before the first probe
    /// would stall.
    ///
    /// # Errors
    /// If the call fails.
    pub fn open<F>(
        clock: Arc<dyn Clock>,
        sync: impl FnOnce(OutgoingProbes) -> F,
    ) -> BoxFuture<'static, Result<Self, Status>>
    where
        F: Future<Output = Result<Response<Streaming<TimeReply>>, Status>> + Send + 'static,
    {
        let (probes, queue) = mpsc::channel(1);
        let (stamps, mut sent_ns) = mpsc::unbounded_channel();
        let outgoing = OutgoingProbes { clock: clock.clone(), queue, sent_ns: stamps };
        probes.try_send(TimeProbe::default()).expect("the queue is empty");

        let called = sync(outgoing);
        async move {
            let mut replies = called.await?.into_inner();
            let opening = Some(replies.message().await?.ok_or_else(ended)?);
            sent_ns.try_recv().map_err(|_| unexpected_reply())?;
            Ok(Self { clock, probes, replies, sent_ns, seq: 0, opening })
        }
        .boxed()
    }

    /// Sends a probe with the next sequence number, and waits for the reply.
    ///
    /// # Errors
    /// If the reply is missing or invalid. The stream is unusable from then on.
    pub async fn exchange(
        &mut self,
        probe: TimeProbe,
        longest: Duration,
    ) -> Result<(Probe, TimeReply), Status> {
        send(&self.probes, TimeProbe { seq: self.seq + 1, ..probe }).await?;
        self.answer(longest).await
    }

    /// Sends a train of probes, and waits for all answers: for each one up to `longest` after the
    /// one before.
    ///
    /// # Errors
    /// As [`Self::exchange`].
    pub async fn train(
        &mut self,
        train: Train,
        longest: Duration,
    ) -> Result<Vec<(Probe, TimeReply)>, Status> {
        let probes = self.probes.clone();
        let first = self.seq + 1;

        let sending = async {
            for seq in (first..).take(train.probes) {
                send(&probes, TimeProbe { seq, ..TimeProbe::default() }).await?;
                sleep(train.spacing).await;
            }
            Ok::<_, Status>(())
        };
        let receiving = async {
            let mut answers = Vec::with_capacity(train.probes);
            for _ in 0..train.probes {
                answers.push(self.answer(longest).await?);
            }
            Ok(answers)
        };

        let (answers, ()) = tokio::try_join!(receiving, sending)?;
        Ok(answers)
    }

    /// Waits for the reply to the oldest unanswered probe.
    async fn answer(&mut self, longest: Duration) -> Result<(Probe, TimeReply), Status> {
        self.seq += 1;
        let answered = timeout(longest, self.replies.message()).await;
        let back_ns = self.clock.raw_ns();
        let reply = answered.map_err(|_| Status::deadline_exceeded("no answer"))??;
        let mut reply = reply.ok_or_else(ended)?;

        if let Some(opening) = self.opening.take()
            && reply.members.is_empty()
        {
            reply.members = opening.members;
            reply.member_ids = opening.member_ids;
        }

        let sent_ns = self.sent_ns.try_recv().map_err(|_| unexpected_reply())?;
        if reply.seq != self.seq {
            return Err(unexpected_reply());
        }
        let probe = Probe::answered(sent_ns, &reply, back_ns)
            .map_err(|error| Status::internal(format!("an answer is invalid: {error}")))?;
        Ok((probe, reply))
    }
}

fn ended() -> Status {
    Status::unavailable("the node ended the exchange")
}

fn unexpected_reply() -> Status {
    Status::internal("the node answered another probe")
}

async fn send(probes: &mpsc::Sender<TimeProbe>, probe: TimeProbe) -> Result<(), Status> {
    probes.send(probe).await.map_err(|_| Status::unavailable("the connection was closed"))
}
