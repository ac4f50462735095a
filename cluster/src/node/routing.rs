//! Routes a node's requests. Raft calls are served at once, so that a cluster can form. All others
//! are served once the node belongs to a cluster. Below the floor of feature levels, it serves only
//! other nodes and the calls with which an operator repairs a cluster.

use std::convert::Infallible;
use std::future::ready;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either};
use http::StatusCode;
use jam_api::calls::http_error::HttpError;
use jam_api::config::origins::has_grpc_content;
use jam_api::server::{Handler, Who};
use jam_api::services::access_log::RAFT_PATHS;
use jam_api::services::admission::Admission;
use jam_api::services::http::{Pages, is_segment_fetch, segment};
use jam_api::services::upgraded;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain::Intake;
use jam_engine::group::edge;
use jam_engine::group::formation::Local;
use jam_link::upgrade;
use jam_people::Directory;
use tokio::sync::watch;
use tonic::Status;
use tonic::service::Routes;
use tower::ServiceExt;
use tower::util::Oneshot;

/// The services that become available once the node belongs to a cluster.
#[derive(Default)]
pub struct Served {
    /// This is set first, so that no request reaches a service without being authorized.
    pub people: Arc<OnceLock<Arc<Directory>>>,
    /// The services that admitted requests reach.
    pub main: Arc<OnceLock<Services>>,
    /// Whether the node accepts clients.
    pub intake: watch::Sender<Intake>,
}

/// All services but Raft's.
pub struct Services {
    /// Answers any request.
    pub router: Router,
    /// Segment requests go to these directly, because routing their long paths takes longer than
    /// finding the segment.
    pub pages: Arc<Pages>,
}

/// The response to a request, of which only the routed ones are not boxed.
type Responding =
    Either<BoxFuture<'static, Result<Response, Infallible>>, Oneshot<Router, Request>>;

impl Services {
    fn serve(&self, request: Request) -> Responding {
        if is_segment_fetch(&request) {
            let response = segment(State(self.pages.clone()), request);
            return response.map(Ok).boxed().left_future();
        }
        if upgrade::is_requested(&request) {
            let response = upgraded::accept(self.router.clone(), request);
            return ready(Ok(response)).boxed().left_future();
        }
        self.router.clone().oneshot(request).right_future()
    }
}

/// Returns the handler for all requests of a port, guarded by `admission`.
pub fn routes(local: &Local, served: &Served, admission: Admission) -> Handler {
    let raft = Routes::new(local.peer_service()).into_axum_router();
    let disk = local.disk_wait.clone();
    let waiting =
        Router::new().fallback(move |request: Request| ready(not_yet(&request, disk.is_waiting())));
    let drained = Router::new()
        .fallback(async |request: Request| refuse(&request, Intake::Drained.refusal()));
    let outdated =
        Router::new().fallback(async |request: Request| refuse(&request, edge::refusal()));

    let main = served.main.clone();
    let intake = served.intake.subscribe();
    admission.with_directory(served.people.clone()).guard(move |request, call| {
        let is_client = || request.extensions().get() != Some(&Who::Node);
        let is_outdated = || main.get().is_some_and(|services| services.pages.group.is_outdated());
        let is_drained = || *intake.borrow() == Intake::Drained;
        let needs_floor = || !call.is_served_below_floor && !call.is_for_nodes() && is_client();

        let router = match request.uri().path() {
            path if path.starts_with(RAFT_PATHS) => &raft,
            _ if !call.is_diagnostic && is_outdated() && is_client() => &outdated,
            _ if call.is_refused_when_drained && is_drained() && is_client() => &drained,
            _ => match main.get() {
                None => &waiting,
                Some(services) if !needs_floor() || services.pages.group.serves() => {
                    return services.serve(request);
                }
                Some(_) => return serve_at_floor(main.clone(), request).boxed().left_future(),
            },
        };
        router.clone().oneshot(request).right_future()
    })
}

/// Serves a request if the feature level is about to reach the floor, and otherwise says why not.
async fn serve_at_floor(
    main: Arc<OnceLock<Services>>,
    request: Request,
) -> Result<Response, Infallible> {
    let services = main.get().expect("the caller has found the services");
    match services.pages.group.expect_serving().await {
        Ok(()) => services.serve(request).await,
        Err(refusal) => Ok(refuse(&request, refusal)),
    }
}

fn refuse(request: &Request, refusal: ApiError) -> Response {
    match has_grpc_content(request.headers()) {
        true => Status::from(refusal).into_http(),
        false => HttpError::from(refusal).into_response(),
    }
}

/// Answers a request that arrives before the node belongs to a cluster. Only `/livez` succeeds.
fn not_yet(request: &Request, waits_for_disk: bool) -> Response {
    let sentence = match waits_for_disk {
        true => {
            "this node can't open its log, since its disk is full or failing; it starts once the disk works"
        }
        false => "this node waits for its peers to form a cluster; start the other nodes",
    };
    if has_grpc_content(request.headers()) {
        return Status::from(ApiError::Unavailable(sentence.to_owned())).into_http();
    }

    let (status, text) = match request.uri().path() {
        "/livez" => (StatusCode::OK, "ok"),
        _ => (StatusCode::SERVICE_UNAVAILABLE, sentence),
    };
    let mut response = Response::new(Body::from(format!("{text}\n")));
    *response.status_mut() = status;
    response
}
