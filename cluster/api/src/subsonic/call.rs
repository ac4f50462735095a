//! One request of an app that has logged in, and its answer.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use http::header;
use jam_engine::error::api_error::ApiError;
use jam_engine::task::opaque::Opaque;
use jam_features::app_passwords::AppPasswords;
use jam_features::changes::Changes;
use jam_features::library::catalog::CatalogService;
use jam_features::library::queueing::Queueing;
use jam_features::playlists::PlaylistService;
use jam_features::podcasts::PodcastsService;
use jam_features::radio::Recommender;
use jam_features::scrobbling::NowPlaying;
use jam_features::stations::StationService;
use jam_features::subscriptions::SubscriptionService;
use jam_people::Requester;
use jam_proto::library::ItemId;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Caller;
use jam_proto::wire::v1::sources_server;
use jam_subsonic::{Element, Error, Format, Parameters};
use tokio::sync::Semaphore;

use super::failure::Failure;
use super::index::Indexes;
use super::remote::Remotes;
use super::view::View;
use crate::services::relay::RelayService;
use crate::services::rooms::RoomsService;

/// How many answers may be built at one time. This bounds their memory, and the CPU time that they
/// take from the music.
const BUILT_AT_ONCE: usize = 3;

pub(super) type Reply = Result<Response, Failure>;

/// The node's services that `/rest` calls.
pub struct Services {
    pub app_passwords: Arc<AppPasswords>,
    pub catalog: Arc<CatalogService>,
    pub now_playing: NowPlaying,
    pub playlists: Arc<PlaylistService>,
    pub podcasts: PodcastsService,
    pub sources: Arc<dyn sources_server::Sources>,
    pub stations: Arc<StationService>,
    pub subscriptions: Arc<SubscriptionService>,
    pub queueing: Queueing,
    pub recommender: Recommender,
    pub relay: Arc<RelayService>,
    pub rooms: RoomsService,
}

/// The state that all requests share.
pub(super) struct Shared {
    pub services: Services,
    pub remotes: Remotes,
    indexes: Arc<Indexes>,
    /// Has one permit for each answer that may be built at one time.
    builders: Arc<Semaphore>,
}

/// An authenticated request.
pub(super) struct Call {
    pub shared: Opaque<Shared>,
    pub requester: Requester,
    pub parameters: Arc<Parameters>,
    pub format: Format,
}

impl Shared {
    pub fn new(services: Services) -> Self {
        let builders = Arc::new(Semaphore::new(BUILT_AT_ONCE));
        Self { services, remotes: Remotes::default(), indexes: Arc::default(), builders }
    }
}

impl Call {
    pub fn services(&self) -> &Services {
        &self.shared.services
    }

    pub fn changes(&self) -> &Changes {
        &self.services().queueing.changes
    }

    /// Takes a snapshot of this node's state. It has all acknowledged changes, because the login
    /// has waited for them.
    pub fn view(&self) -> View {
        let changes = self.changes();
        let now = changes.clock.now();
        let now_unix = changes.people.now_unix();

        View::new(
            changes.group.read(Shard::clone),
            self.services().catalog.smart.clone(),
            &self.requester,
            self.parameters.clone(),
            self.shared.indexes.clone(),
            now,
            now_unix,
        )
    }

    /// Runs `work` on a snapshot of the state, off the threads that serve clients.
    pub async fn compute<T: Send + 'static>(&self, work: Work<T>) -> Result<T, Failure> {
        let permit = self.shared.builders.clone().acquire_owned().await;
        let mut view = self.view();

        let computed = self.changes().compute(move || {
            let _permit = permit;
            view.narrow_to_folder()?;
            work(&view)
        });
        computed.await?
    }

    /// Builds an answer and serializes it, both through [`Self::compute`].
    pub async fn show(&self, build: Work<Element>) -> Reply {
        let format = self.format;
        let build_response = move |view: &View| -> Reply {
            let content = build(view)?;
            Ok(respond(format, Ok(content)))
        };
        self.compute(Box::new(build_response)).await
    }

    /// Responds with an answer that is short enough to serialize on this thread.
    pub fn answer(&self, content: Element) -> Reply {
        Ok(respond(self.format, Ok(content)))
    }

    /// Responds with an empty answer, which reports success.
    pub fn done(&self) -> Reply {
        self.answer(Element::new())
    }

    /// Builds a request to one of the node's services, with the caller's rights.
    pub fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.extensions_mut().insert(self.requester.clone());
        request
    }

    /// Identifies the caller in a log entry. It has no request id, so the change must be safe to
    /// repeat.
    pub fn caller(&self) -> Result<Caller, ApiError> {
        self.changes().caller(&self.requester, "", "")
    }

    /// All values of a parameter.
    pub fn ids(&self, name: &str) -> Vec<String> {
        self.parameters.all(name).into_iter().map(str::to_owned).collect()
    }

    /// The song that the parameter `id` names, if the caller may use it.
    pub fn item(&self) -> Result<ItemId, Failure> {
        let view = self.view();
        let id = self.parameters.required("id")?;
        Ok(view.item(id)?.id)
    }
}

/// A computation on the state. It is boxed, so that the code which runs it is compiled once for all
/// methods.
pub(super) type Work<T> = Box<dyn FnOnce(&View) -> Result<T, Failure> + Send>;

/// Builds the HTTP response for an answer or an error. Both have the status 200.
pub(super) fn respond(format: Format, answer: Result<Element, Error>) -> Response {
    let headers = [
        (header::CONTENT_TYPE, format.media_type()),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (headers, format.write(answer)).into_response()
}

/// Draws a random request id, which makes a change safe for the node to propose again.
pub(super) fn request_id() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}
