//! OpenTelemetry traces: one tree of spans for each command that changes a room.
//!
//! ```text
//! skip                 jam
//! └ submit             the node that was asked
//!   └ commit           the leader
//!     └ apply          each node
//!       ├ deliver      that node, for each watcher
//!       └ listen       each listener that follows that node
//! ```
//!
//! No context travels with a command. Each process derives the ids from two values that both the
//! reply and the event have: the revision, and the time of the effect. So a span is recorded after
//! its work. The reasons are in `docs/decisions/0068-traces-without-a-context.md`.
//!
//! Until [`start`] is called, [`Began::now`] reads one atomic and returns `None`, and nothing else
//! happens.

#[cfg(feature = "otlp")]
mod export;

use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use jam_proto::author::Author;
use jam_proto::event::Event;
use jam_proto::wire::v1::SubmitReply;

/// The metadata by which a sender says that it records the root of the tree.
pub const TRACED_KEY: &str = "jam-traced";

/// The destination of spans.
trait Exporter: Send + Sync {
    /// Queues a span. It never waits, and drops the span if the queue is full.
    fn record(&self, trace: Trace, step: Step, began: SystemTime);
    /// Sends the remaining spans, but waits only briefly.
    fn finish(&self);
}

static EXPORTER: OnceLock<Box<dyn Exporter>> = OnceLock::new();

/// Sends the last spans when it is dropped.
#[derive(Debug)]
pub struct Tracing(());

impl Drop for Tracing {
    fn drop(&mut self) {
        if let Some(exporter) = EXPORTER.get() {
            exporter.finish();
        }
    }
}

/// The collector of `--otlp-endpoint`, or else that of `OTEL_EXPORTER_OTLP_ENDPOINT`. The variable
/// may be meant for other programs, so a value that this build can't use is ignored.
pub fn endpoint(flag: Option<&str>) -> Option<String> {
    if let Some(url) = flag {
        return Some(url.to_owned());
    }
    if !cfg!(feature = "otlp") {
        return None;
    }

    let is_http = |url: &String| url.starts_with("http://") || url.starts_with("https://");
    std::env::var("OTEL_EXPORTER_OTLP_ENDPOINT").ok().filter(is_http)
}

/// Makes this process send its spans to a collector, by OTLP over HTTP.
///
/// # Errors
/// If `endpoint` is not a URL, or this build lacks the feature `otlp`.
pub fn start(endpoint: &str, service: &'static str, instance: String) -> Result<Tracing, String> {
    let exporter = exporter(endpoint, service, instance);
    let exporter = exporter.map_err(|why| format!("--otlp-endpoint {endpoint}: {why}"))?;
    EXPORTER.get_or_init(|| exporter);
    Ok(Tracing(()))
}

#[cfg(feature = "otlp")]
use export::exporter;

#[cfg(not(feature = "otlp"))]
fn exporter(_: &str, _: &str, _: String) -> Result<Box<dyn Exporter>, String> {
    Err("this program was built without traces; build it with: cargo build --features otlp".into())
}

/// Identifies the command that a span is about. It names no room and no person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trace {
    revision: u64,
    effective_at: i64,
}

impl Trace {
    /// The trace of a reply's command, or `None` if the command was rejected.
    pub fn of_reply(reply: &SubmitReply) -> Option<Self> {
        let SubmitReply { revision, effective_at, .. } = *reply;
        reply.rejection.is_none().then_some(Self { revision, effective_at })
    }

    /// The trace of a command, from its last event. Returns `None` if the cluster caused the event
    /// by itself.
    pub fn of_event(event: &Event) -> Option<Self> {
        let revision = event.revision.0;
        let effective_at = event.effective_at.0;
        (event.by != Author::default()).then_some(Self { revision, effective_at })
    }
}

/// A stage of a command, which becomes one span of the tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A client sends the named command, and waits for the reply.
    Send(&'static str),
    /// A node serves the request.
    Submit {
        /// Whether the sender records [`Step::Send`].
        has_parent: bool,
    },
    /// The leader proposes the named command. The span ends when the leader has applied it.
    Commit(&'static str),
    /// The node with this id has applied the command.
    Apply(u64),
    /// The time from then until a watcher of that node takes the event.
    Deliver(u64),
    /// A listener has the event, and waits until it is due.
    Listen {
        /// The id of the node that sent it.
        node: u64,
        /// The time until the event is due. It is 0 if the event is late, or if the listener does
        /// not know the time.
        ahead: Duration,
    },
}

/// When a step began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Began(SystemTime);

impl Began {
    /// The current time, or `None` if this process records no traces.
    #[inline]
    pub fn now() -> Option<Self> {
        EXPORTER.get().map(|_| Self(SystemTime::now()))
    }

    /// Records the step, if it belongs to a trace.
    pub fn end(self, trace: Option<Trace>, step: Step) {
        if let (Some(exporter), Some(trace)) = (EXPORTER.get(), trace) {
            exporter.record(trace, step, self.0);
        }
    }
}
