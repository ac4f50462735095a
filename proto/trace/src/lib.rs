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
//! No context travels with a command. Each process makes the ids from what the reply and the event
//! both say: the revision, and the instant of the effect. So a span is recorded after its work.
//! Why: `docs/decisions/0068-traces-without-a-context.md`.
//!
//! Until [`start`] is called, [`Began::now`] reads one atomic and answers `None`, and nothing else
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

/// Where spans go.
trait Exporter: Send + Sync {
    /// Never waits: what finds no room is dropped.
    fn record(&self, trace: Trace, step: Step, began: SystemTime);
    /// Sends what is left, but waits only briefly.
    fn finish(&self);
}

static EXPORTER: OnceLock<Box<dyn Exporter>> = OnceLock::new();

/// Sends the last spans when it is dropped.
#[derive(Debug)]
pub struct Tracing(());

impl Drop for Tracing {
    fn drop(&mut self) {
        EXPORTER.get().inspect(|exporter| exporter.finish());
    }
}

/// The collector of `--otlp-endpoint`, or else that of `OTEL_EXPORTER_OTLP_ENDPOINT`. The variable
/// may be meant for other programs, so a value that this build can't use is ignored.
pub fn endpoint(flag: Option<&str>) -> Option<String> {
    let is_http = |url: &String| url.starts_with("http://") || url.starts_with("https://");
    let shared = std::env::var("OTEL_EXPORTER_OTLP_ENDPOINT").ok().filter(is_http);
    flag.map(str::to_owned).or(shared.filter(|_| cfg!(feature = "otlp")))
}

/// Has this process send its spans to a collector, by OTLP over HTTP.
///
/// # Errors
/// A sentence, if `endpoint` is no URL, or if this build can't.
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

/// Which command a span is about. It names no room and no person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trace {
    revision: u64,
    effective_at: i64,
}

impl Trace {
    /// `None`: the command was rejected.
    pub fn of_reply(reply: &SubmitReply) -> Option<Self> {
        let SubmitReply { revision, effective_at, .. } = *reply;
        reply.rejection.is_none().then_some(Self { revision, effective_at })
    }

    /// By the last event of a command. `None`: the cluster did this by itself.
    pub fn of_event(event: &Event) -> Option<Self> {
        let (revision, effective_at) = (event.revision.0, event.effective_at.0);
        (event.by != Author::default()).then_some(Self { revision, effective_at })
    }
}

/// A place in the tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A client sends this command, until it has the reply.
    Send(&'static str),
    /// A node serves the request.
    Submit {
        /// Whether the sender records [`Step::Send`].
        has_parent: bool,
    },
    /// The leader proposes this command, until it has applied it.
    Commit(&'static str),
    /// The node of this id has applied it.
    Apply(u64),
    /// From then until a watcher of that node takes the event.
    Deliver(u64),
    /// A listener has the event, until that is due.
    Listen {
        /// The id of the node that sent it.
        node: u64,
        /// How long that is; 0 if it is late, or if the listener does not know the time.
        ahead: Duration,
    },
}

/// When a step began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Began(SystemTime);

impl Began {
    /// `None`: this process records no traces.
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
