//! Traces, as a collector gets them from `jam`, from the nodes and from listeners.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use axum::routing::post;
use bytes::Bytes;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message;
use tokio::net::TcpListener;

use crate::backups::party;
use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::ports::free_ports;

type Bodies = Arc<Mutex<Vec<Bytes>>>;

/// Starts a collector for OTLP over HTTP. Returns the flag that points to it.
async fn collect(bodies: Bodies) -> String {
    let take = async |State(bodies): State<Bodies>, body: Bytes| {
        bodies.lock().expect("no panic").push(body);
    };
    let router = Router::new().route("/v1/traces", post(take)).with_state(bodies);
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let flag = format!("--otlp-endpoint=http://{}", listener.local_addr().expect("bound"));
    tokio::spawn(async { axum::serve(listener, router).await });
    flag
}

fn spans(bodies: &Bodies) -> Vec<Span> {
    let bodies = bodies.lock().expect("no panic").clone();
    let requests = bodies.into_iter().map(ExportTraceServiceRequest::decode);
    let resources = requests.flat_map(|request| request.expect("OTLP").resource_spans);
    resources.flat_map(|resource| resource.scope_spans).flat_map(|scope| scope.spans).collect()
}

/// The paths from a span to the leaves below it, sorted.
fn paths(spans: &[Span], from: &Span) -> Vec<String> {
    let is_child = |it: &&Span| it.trace_id == from.trace_id && it.parent_span_id == from.span_id;
    let below = spans.iter().filter(is_child).flat_map(|child| paths(spans, child));
    let mut paths: Vec<String> = below.map(|path| format!("{}/{path}", from.name)).collect();
    paths.extend(paths.is_empty().then(|| from.name.clone()));
    paths.sort();
    paths
}

// The collector answers while the test waits for a process.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_skip_is_one_tree_down_to_the_last_listener() {
    let bodies = Bodies::default();
    let flag = collect(bodies.clone()).await;
    let cluster = Cluster::start(3, &[&flag, "--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1, 2, 3]);
    let (room, _) = party(&jam).await;
    let listen = ["join", &room, "--headless", "--output", "virtual", &flag];
    let people = [1, 2].map(|node| Jam::at(&cluster, &[node]));
    let _listeners = people.each_ref().map(|person| person.spawn(&listen));
    wait("two listeners", async || {
        let listeners = jam.done(&["status", &room]).await["listeners"].as_array()?.len();
        let watchers =
            (1..=3).filter_map(|n| metric_value(&cluster.page(n, "/metrics"), "jam_watchers"));
        (listeners == 2 && watchers.sum::<f64>() == 2.0).then_some(())
    })
    .await;
    jam.done(&["skip", &room, &flag]).await;

    let count = |paths: &[String], end| paths.iter().filter(|path| *path == end).count();
    let roots = wait("a whole tree", async || {
        let spans = spans(&bodies);
        let root = spans.iter().find(|span| span.name == "skip")?;
        let paths = paths(&spans, root);
        let in_trace = spans.iter().filter(|span| span.trace_id == root.trace_id);
        let is_whole = count(&paths, "skip/submit/commit/apply/listen") >= 2
            && count(&paths, "skip/submit/commit/apply/deliver") >= 2
            && in_trace.filter(|span| span.name == "apply").count() == 3;
        let roots = spans.iter().filter(|span| span.parent_span_id.is_empty());
        is_whole.then(|| roots.map(|span| span.name.clone()).collect::<Vec<_>>())
    })
    .await;
    assert!(roots.contains(&"submit".to_owned()), "who sends without traces leaves no gap");
    for body in bodies.lock().expect("no panic").iter() {
        assert!(!String::from_utf8_lossy(body).contains(&room), "no span names the room");
    }
}

#[tokio::test]
async fn a_collector_that_is_down_changes_nothing() {
    let flag = format!("--otlp-endpoint=http://127.0.0.1:{}", free_ports(1)[0]);
    let mut cluster = Cluster::start(1, &[&flag]).await;
    let jam = Jam::at(&cluster, &[1]);
    assert_eq!(jam.run(&["create", "Friday", &flag]).code, 0);
    assert_eq!(jam.refusal(&["rooms", "--otlp-endpoint=collector:4318"]).0, "usage");
    assert!(cluster.stop(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_standard_variables_name_the_collector_and_the_service() {
    let bodies = Bodies::default();
    let url = collect(bodies.clone()).await.replace("--otlp-endpoint=", "");
    let cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    let variables = [("OTEL_EXPORTER_OTLP_ENDPOINT", &*url), ("OTEL_SERVICE_NAME", "jukebox")];
    let body = wait("a span", async || {
        jam.command(&["create", "Friday"]).envs(variables).output().expect("it runs");
        bodies.lock().expect("no panic").pop()
    });
    assert!(String::from_utf8_lossy(&body.await).contains("jukebox"));
}
