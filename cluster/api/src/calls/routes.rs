//! The routers of a node. They accept only declared calls.

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::response::IntoResponse;
use axum::routing::{MethodRouter, post};
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Extensions, HeaderMap};
use jam_features::JsonCall;
use jam_proto::limits::REQUEST_BYTES_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::service::RoutesBuilder;
use tonic::{Request, Status};

use super::gzip;
use super::http_error::HttpError;
use super::json::{call, encode, parse, respond_encoded};
use super::paths::Route;
use super::phrases::add_likes_phrase;
use super::views::APP_SECTIONS;

/// The calls whose replies are compressed: the lists on the web app's Home. These are long, and
/// hold no secret.
const COMPRESSED: [&str; 4] = [
    "/web/api/Catalog/List",
    "/web/api/Plays/Recent",
    "/web/api/Radio/Mixes",
    "/web/api/Social/Popular",
];

/// All routes of a node. For each service with JSON calls, the build script generates a method such
/// as `add_party`.
#[derive(Default)]
pub struct Routes {
    /// The services that have no JSON calls are added here directly.
    pub grpc: RoutesBuilder,
    http: Router,
}

/// The HTTP routes whose handlers share one state.
pub struct HttpRoutes<S>(Router<S>);

/// A unary method of a service's generated trait.
type Method<S, Input, Reply> =
    for<'a> fn(&'a S, Request<Input>) -> BoxFuture<'a, Result<tonic::Response<Reply>, Status>>;
/// A method without its types, so that the router's code is compiled once for all methods.
type Handler =
    Arc<dyn Fn(Extensions, Bytes) -> BoxFuture<'static, Result<Bytes, HttpError>> + Send + Sync>;

include!(concat!(env!("OUT_DIR"), "/routes.rs"));

impl Routes {
    pub fn add_http(&mut self, routes: HttpRoutes<()>) {
        self.http = std::mem::take(&mut self.http).merge(routes.0);
    }

    /// Returns the router of the gRPC services, and that of all other routes.
    pub fn into_routers(self) -> (Router, Router) {
        (self.grpc.routes().into_axum_router(), self.http)
    }

    /// Serves a method as JSON, with the same messages and the same code as over gRPC.
    fn add_json<S, Input, Reply>(
        &mut self,
        path: &str,
        service: &Arc<S>,
        method: Method<S, Input, Reply>,
    ) where
        S: Send + Sync + 'static,
        Input: DeserializeOwned + Send + 'static,
        Reply: Serialize + 'static,
    {
        let service = service.clone();
        let handler: Handler = Arc::new(move |extensions, body| {
            let service = service.clone();
            async move {
                let mut request = call(&extensions, parse(&body)?);
                request.extensions_mut().insert(JsonCall);
                let reply = method(&service, request).await?;
                Ok(encode(reply.get_ref()))
            }
            .boxed()
        });
        self.add_handler(path, handler);
    }

    /// Serves `handler` at `path` for `POST`, with a limit on the request's size. Replies are
    /// compressed only for the paths in `COMPRESSED`.
    fn add_handler(&mut self, path: &str, handler: Handler) {
        let is_compressed = COMPRESSED.contains(&path);
        let own_path = path.to_owned();
        let route =
            post(move |extensions: Extensions, headers: HeaderMap, body: Bytes| async move {
                let reply = add_likes_phrase(&own_path, handler(extensions, body).await?);
                if !is_compressed {
                    return Ok::<_, HttpError>(respond_encoded(reply));
                }

                let (encoding, reply) = gzip::negotiate(&headers, reply);
                Ok((encoding, respond_encoded(reply)).into_response())
            });

        let route = route.layer(DefaultBodyLimit::max(REQUEST_BYTES_MAX));
        self.http = std::mem::take(&mut self.http).route(path, route);
    }
}

impl<S: Clone + Send + Sync + 'static> Default for HttpRoutes<S> {
    fn default() -> Self {
        Self(Router::new())
    }
}

impl<S: Clone + Send + Sync + 'static> HttpRoutes<S> {
    pub fn route(self, route: Route, handler: MethodRouter<S>) -> Self {
        Self(self.0.route(route.path(), handler))
    }

    /// Serves the web app's document at the path of each view.
    pub fn views(self, document: &MethodRouter<S>) -> Self {
        let mut router = self.0;
        for section in APP_SECTIONS {
            for rest in ["", "/", "/{code}", "/{code}/", "/{code}/{*rest}"] {
                let path = format!("/{section}{rest}");
                // A room's link is declared as a route of its own.
                if path != super::paths::ROOM_LINK.path() {
                    router = router.route(&path, document.clone());
                }
            }
        }
        Self(router)
    }

    /// Limits the request bodies of the routes that were added so far.
    pub fn body_bytes_max(self, bytes: usize) -> Self {
        Self(self.0.layer(DefaultBodyLimit::max(bytes)))
    }

    pub fn with_state(self, state: S) -> HttpRoutes<()> {
        HttpRoutes(self.0.with_state(state))
    }
}

impl From<HttpRoutes<()>> for Router {
    fn from(routes: HttpRoutes<()>) -> Self {
        routes.0
    }
}
