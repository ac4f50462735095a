//! Makes spans of steps, and has OpenTelemetry's SDK send them from a thread of its own.

use std::time::{Duration, SystemTime};

use opentelemetry::trace::{SpanContext, SpanKind, Status, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue, SpanId, TraceFlags, TraceId};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{
    BatchSpanProcessor, IdGenerator, RandomIdGenerator, SpanData, SpanProcessor,
};

use crate::{Exporter, Step, Trace};

/// A collector that is down holds the end of a process up for no longer.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn exporter(
    endpoint: &str,
    service: &'static str,
    instance: String,
) -> Result<Box<dyn Exporter>, String> {
    if !endpoint.starts_with("http://") && !endpoint.starts_with("https://") {
        return Err("it must look like http://HOST:4318".to_owned());
    }
    // Fails only if there is one already, and any will do.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let exporter = SpanExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(format!("{}/v1/traces", endpoint.trim_end_matches('/')))
        .build();
    let mut batches = BatchSpanProcessor::builder(exporter.map_err(|it| it.to_string())?).build();
    let named = std::env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    let service = named.unwrap_or_else(|| service.to_owned());
    let resource = Resource::builder().with_service_name(service).with_attributes([
        KeyValue::new("service.instance.id", instance),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
    ]);
    batches.set_resource(&resource.build());
    Ok(Box::new(batches))
}

impl Exporter for BatchSpanProcessor {
    fn record(&self, trace: Trace, step: Step, began: SystemTime) {
        let id = |of: Place| SpanId::from_bytes(trace.hash(of));
        let leaf = || RandomIdGenerator::default().new_span_id();
        let (mut ended, mut attributes) = (SystemTime::now(), Vec::new());
        let (name, span_kind, own, parent) = match step {
            Step::Send(what) => (what, SpanKind::Client, id(Place::Send), SpanId::INVALID),
            Step::Submit { has_parent } => {
                let parent = if has_parent { id(Place::Send) } else { SpanId::INVALID };
                ("submit", SpanKind::Server, id(Place::Submit), parent)
            }
            Step::Commit(what) => {
                attributes.push(KeyValue::new("jam.command", what));
                ("commit", SpanKind::Producer, id(Place::Commit), id(Place::Submit))
            }
            Step::Apply(node) => {
                ("apply", SpanKind::Consumer, id(Place::Apply(node)), id(Place::Commit))
            }
            Step::Deliver(node) => ("deliver", SpanKind::Producer, leaf(), id(Place::Apply(node))),
            Step::Listen { node, ahead } => {
                ended = began + ahead;
                ("listen", SpanKind::Consumer, leaf(), id(Place::Apply(node)))
            }
        };
        attributes.push(KeyValue::new("jam.revision", trace.revision as i64));
        let trace_id = TraceId::from_bytes(trace.hash(Place::Trace));
        let state = TraceState::NONE;
        self.on_end(SpanData {
            span_context: SpanContext::new(trace_id, own, TraceFlags::SAMPLED, false, state),
            parent_span_id: parent,
            parent_span_is_remote: false,
            span_kind,
            name: name.into(),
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
        // The SDK logs what goes wrong, and traces are worth no other exit code.
        let _ = self.shutdown_with_timeout(FINISH_TIMEOUT);
    }
}

/// What has an id that other processes must know.
#[derive(Clone, Copy)]
enum Place {
    Trace,
    Send,
    Submit,
    Commit,
    Apply(u64),
}

impl Trace {
    /// Builds of different versions make one tree only while this stays as it is.
    fn hash<const BYTES: usize>(self, of: Place) -> [u8; BYTES] {
        let (place, node) = match of {
            Place::Trace => (0, 0),
            Place::Send => (1, 0),
            Place::Submit => (2, 0),
            Place::Commit => (3, 0),
            Place::Apply(node) => (4, node),
        };
        let words = [self.revision, self.effective_at as u64, place, node].map(u64::to_be_bytes);
        let mut id = [0; BYTES];
        blake3::Hasher::new().update(words.as_flattened()).finalize_xof().fill(&mut id);
        id
    }
}
