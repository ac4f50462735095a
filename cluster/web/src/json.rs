//! gRPC services as JSON: `POST /web/api/SERVICE/METHOD` takes and answers the same messages, through the same code.

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::response::Response;
use axum::routing::post;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::Extensions;
use jam_engine::error::http_error::HttpError;
use jam_proto::limits::REQUEST_BYTES_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::{Request, Status};

use super::messages::{call, parse, respond};

/// A unary method of a service's generated trait.
type Method<S, Asked, Reply> =
    for<'a> fn(&'a S, Request<Asked>) -> BoxFuture<'a, Result<tonic::Response<Reply>, Status>>;
/// Without its types, so that the router's code is compiled once for all methods.
type Handler =
    Arc<dyn Fn(Extensions, Bytes) -> BoxFuture<'static, Result<Response, HttpError>> + Send + Sync>;

/// The routes of one service.
pub struct JsonRoutes<S> {
    name: &'static str,
    service: Arc<S>,
    pub router: Router,
}

impl<S: Send + Sync + 'static> JsonRoutes<S> {
    pub fn new(name: &'static str, service: &Arc<S>) -> Self {
        Self { name, service: service.clone(), router: Router::new() }
    }

    pub fn with<Asked, Reply>(self, name: &str, method: Method<S, Asked, Reply>) -> Self
    where
        Asked: DeserializeOwned + Send + 'static,
        Reply: Serialize + 'static,
    {
        let service = self.service.clone();
        let handler: Handler = Arc::new(move |extensions, body| {
            let service = service.clone();
            async move {
                let request = call(&extensions, parse(&body)?);
                Ok(respond(method(&service, request).await?.get_ref()))
            }
            .boxed()
        });
        let path = format!("/web/api/{}/{name}", self.name);
        Self { router: route(self.router, &path, handler), ..self }
    }
}

fn route(router: Router, path: &str, handler: Handler) -> Router {
    let answer = post(move |extensions: Extensions, body: Bytes| handler(extensions, body));
    router.route(path, answer.layer(DefaultBodyLimit::max(REQUEST_BYTES_MAX)))
}
