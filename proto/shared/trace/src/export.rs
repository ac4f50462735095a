//! Turns steps into spans, which OpenTelemetry's SDK sends from its own thread.

use std::time::{Duration, SystemTime};

use opentelemetry::trace::{SpanContext, SpanKind, Status, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue, SpanId, TraceFlags, TraceId};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{
    BatchSpanProcessor, IdGenerator, RandomIdGenerator, SpanData, SpanProcessor,
};

use crate::{Exporter, Step, Trace};

/// The longest time for which an unreachable collector delays the exit of a process.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);

/// Creates an exporter that sends spans in batches to an OTLP collector over HTTP.
/// `OTEL_SERVICE_NAME` overrides `service`.
pub(crate) fn exporter(
    endpoint: &str,
    service: &'static str,
    instance: String,
) -> Result<Box<dyn Exporter>, String> {
    if !endpoint.starts_with("http://") && !endpoint.starts_with("https://") {
        return Err("it must look like http://HOST:4318".to_owned());
    }

    // This fails only if a provider is installed already, and any provider will do.
    #[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let exporter = SpanExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(format!("{}/v1/traces", endpoint.trim_end_matches('/')))
        .build()
        .map_err(|error| error.to_string())?;
    let mut batches = BatchSpanProcessor::builder(exporter).build();

    let configured_name = std::env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    let service = configured_name.unwrap_or_else(|| service.to_owned());
    let resource = Resource::builder().with_service_name(service).with_attributes([
        KeyValue::new("service.instance.id", instance),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
    ]);
    batches.set_resource(&resource.build());
    Ok(Box::new(batches))
}

impl Exporter for BatchSpanProcessor {
    fn record(&self, trace: Trace, step: Step, began: SystemTime) {
        let outline = Outline::of(trace, step);
        let ended = match step {
            Step::Listen { ahead, .. } => began + ahead,
            _ => SystemTime::now(),
        };

        let mut attributes = Vec::new();
        if let Step::Commit(command) = step {
            attributes.push(KeyValue::new("jam.command", command));
        }
        attributes.push(KeyValue::new("jam.revision", trace.revision as i64));

        let trace_id = TraceId::from_bytes(trace.hash(SharedId::Trace));
        let state = TraceState::NONE;
        let is_remote = false;
        self.on_end(SpanData {
            span_context: SpanContext::new(
                trace_id,
                outline.id,
                TraceFlags::SAMPLED,
                is_remote,
                state,
            ),
            parent_span_id: outline.parent,
            parent_span_is_remote: false,
            span_kind: outline.kind,
            name: outline.name.into(),
            start_time: began,
            end_time: ended.max(began),
            attributes,
            dropped_attributes_count: 0,
            events: Default::default(),
            links: Default::default(),
            status: Status::Unset,
            instrumentation_scope: InstrumentationScope::builder("jam").build(),
        });
    }

    fn finish(&self) {
        // The SDK logs failures, and lost traces must not change the exit code.
        let _ = self.shutdown_with_timeout(FINISH_TIMEOUT);
    }
}

/// The name and kind of a step's span, and its position in the tree.
struct Outline {
    name: &'static str,
    kind: SpanKind,
    id: SpanId,
    parent: SpanId,
}

impl Outline {
    /// Describes the span of a step. The ids that other spans refer to are hashed from the trace,
    /// so that processes agree on them without exchanging them.
    fn of(trace: Trace, step: Step) -> Self {
        let shared = |id: SharedId| SpanId::from_bytes(trace.hash(id));
        // No other span refers to a leaf, so its id can be random.
        let leaf = || RandomIdGenerator::default().new_span_id();

        match step {
            Step::Send(command) => Self {
                name: command,
                kind: SpanKind::Client,
                id: shared(SharedId::Send),
                parent: SpanId::INVALID,
            },
            Step::Submit { has_parent } => Self {
                name: "submit",
                kind: SpanKind::Server,
                id: shared(SharedId::Submit),
                parent: if has_parent { shared(SharedId::Send) } else { SpanId::INVALID },
            },
            Step::Commit(_) => Self {
                name: "commit",
                kind: SpanKind::Producer,
                id: shared(SharedId::Commit),
                parent: shared(SharedId::Submit),
            },
            Step::Apply(node) => Self {
                name: "apply",
                kind: SpanKind::Consumer,
                id: shared(SharedId::Apply(node)),
                parent: shared(SharedId::Commit),
            },
            Step::Deliver(node) => Self {
                name: "deliver",
                kind: SpanKind::Producer,
                id: leaf(),
                parent: shared(SharedId::Apply(node)),
            },
            Step::Listen { node, .. } => Self {
                name: "listen",
                kind: SpanKind::Consumer,
                id: leaf(),
                parent: shared(SharedId::Apply(node)),
            },
        }
    }
}

/// The ids that several processes must agree on: that of the trace, and those of parent spans.
#[derive(Clone, Copy)]
enum SharedId {
    Trace,
    Send,
    Submit,
    Commit,
    Apply(u64),
}

impl Trace {
    /// Derives an id. This must not change, or builds of different versions no longer make one
    /// tree.
    fn hash<const BYTES: usize>(self, of: SharedId) -> [u8; BYTES] {
        let (tag, node) = match of {
            SharedId::Trace => (0, 0),
            SharedId::Send => (1, 0),
            SharedId::Submit => (2, 0),
            SharedId::Commit => (3, 0),
            SharedId::Apply(node) => (4, node),
        };

        let words = [self.revision, self.effective_at as u64, tag, node].map(u64::to_be_bytes);
        let mut id = [0; BYTES];
        blake3::Hasher::new().update(words.as_flattened()).finalize_xof().fill(&mut id);
        id
    }
}
