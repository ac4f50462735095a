//! Accepts a listener's request to stream without HTTP/2, by an HTTP upgrade. The request has been
//! admitted like any call, and reaches the same service.

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use futures_util::FutureExt;
use http::{StatusCode, header};
use hyper_util::rt::TokioIo;
use jam_link::upgrade::{self, PROTOCOL};
use tower::ServiceExt;

use super::admission::has_forwarding_header;
use crate::server::Tasks;

/// Answers with the upgrade, and then has `services` serve the call on its connection.
pub fn accept(services: Router, mut request: Request) -> Response {
    // The client sends its first messages without waiting for the 101, and some proxies drop those.
    if has_forwarding_header(request.headers()) {
        let sentence = "through a proxy, this gRPC service requires HTTP/2\n";
        return (StatusCode::UNSUPPORTED_MEDIA_TYPE, sentence).into_response();
    }

    let upgrading = hyper::upgrade::on(&mut request);
    let tasks = request.extensions_mut().remove::<Tasks>();
    // The request is boxed, so that the long-lived task does not keep room for it.
    let request = Box::new(request);
    let call = move |body| {
        let response = services.oneshot(request.map(|_| Body::new(body)));
        response.map(|Ok(response)| response.map(tonic::body::Body::new)).boxed()
    };

    let tasks = tasks.expect("admission adds them to each upgrade");
    tokio::spawn(tasks.task(async move {
        // An upgrade fails if the client has gone, and then there is nobody to answer.
        if let Ok(connection) = upgrading.await {
            upgrade::serve(Box::new(TokioIo::new(connection)), call).await;
        }
    }));

    let headers = [(header::CONNECTION, "upgrade"), (header::UPGRADE, PROTOCOL)];
    (StatusCode::SWITCHING_PROTOCOLS, headers).into_response()
}
