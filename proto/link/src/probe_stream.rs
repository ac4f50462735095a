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

/// An exchange of probes. It wants a connection on which nothing else is sent: a probe that waits
/// measures the wait.
pub struct ProbeStream {
    clock: Arc<dyn Clock>,
    probes: mpsc::Sender<TimeProbe>,
    replies: Streaming<TimeReply>,
    /// When each probe left that has no reply yet, ns of the raw clock.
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
            // The connection asks for it: the last moment that is ours.
            let _ = self.sent_ns.send(self.clock.raw_ns());
        }
        probe
    }
}

impl ProbeStream {
    /// Begins one. `sync` calls the node's `Time.Sync` with the probes that will be sent.
    ///
    /// The first probe goes with the call, and measures nothing. It is there for its reply: nginx
    /// keeps the headers of an answer to itself until data follows them
    /// (<https://github.com/nginx/nginx/pull/808>), so who waited for them before the first probe
    /// would wait for long.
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
            sent_ns.try_recv().map_err(|_| unasked())?;
            Ok(Self { clock, probes, replies, sent_ns, seq: 0, opening })
        }
        .boxed()
    }

    /// Sends a probe, to which it gives the next number, and waits for the answer.
    ///
    /// # Errors
    /// If there is none, or one that makes no sense. The stream is of no use from then on.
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
        let (probes, first) = (self.probes.clone(), self.seq + 1);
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
        Ok(tokio::try_join!(receiving, sending)?.0)
    }

    /// The answer to the oldest probe that has none.
    async fn answer(&mut self, longest: Duration) -> Result<(Probe, TimeReply), Status> {
        self.seq += 1;
        let answered = timeout(longest, self.replies.message()).await;
        let back_ns = self.clock.raw_ns();
        let reply = answered.map_err(|_| Status::deadline_exceeded("no answer"))??;
        let mut reply = reply.ok_or_else(ended)?;
        if let Some(opening) = self.opening.take().filter(|_| reply.members.is_empty()) {
            (reply.members, reply.member_ids) = (opening.members, opening.member_ids);
        }
        let sent_ns = self.sent_ns.try_recv().ok().filter(|_| reply.seq == self.seq);
        let probe = Probe::answered(sent_ns.ok_or_else(unasked)?, &reply, back_ns)
            .map_err(|error| Status::internal(format!("an answer is invalid: {error}")))?;
        Ok((probe, reply))
    }
}

fn ended() -> Status {
    Status::unavailable("the node ended the exchange")
}

fn unasked() -> Status {
    Status::internal("the node answered another probe")
}

async fn send(probes: &mpsc::Sender<TimeProbe>, probe: TimeProbe) -> Result<(), Status> {
    probes.send(probe).await.map_err(|_| Status::unavailable("the connection was closed"))
}
