//! Admission after an upgrade. A browser can't put a token into the request for a WebSocket, so the
//! token is its first message.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, header};
use jam_engine::error::api_error::ApiError;
use jam_people::{Directory, Requester};
use jam_proto::people::Denial;
use jam_proto::people::rights::{Need, Principal};
use jam_proto::people::secrets::API_TOKEN_PREFIX;

use super::client::Credential;
use super::{Admission, Proxied, api_token};
use crate::calls::paths::{self, Route};
use crate::server::{Caller, Full, Who};

/// A socket is admitted like a request for this route, which needs credentials and only reads.
const EQUIVALENT_ROUTE: Route = paths::ROOMS;
/// A request for one of these gets a [`PendingAdmission`] even without an upgrade, because a page
/// may poll its sockets.
pub(super) const SOCKET_PATHS: [&str; 2] = [paths::ROOM_SOCKET.path(), paths::TIME_SOCKET.path()];

/// Admits a connection that authenticates after its request. Until then, the connection has the
/// timeout and the budget of an unauthenticated one.
#[derive(Clone)]
pub struct PendingAdmission {
    pub(super) admission: Arc<Admission>,
    pub(super) caller: Caller,
    /// Whether the upgrade request came through a proxy.
    pub(super) proxied: Option<Proxied>,
}

/// The result of a successful admission.
pub struct Admitted {
    pub who: Requester,
    /// Without a quorum, an expired token may still listen, but not write.
    pub may_write: Result<(), ApiError>,
}

impl PendingAdmission {
    /// Checks a token as if a request had presented it. An empty one stands for none.
    pub async fn authenticate(self, token: &str) -> Result<Admitted, ApiError> {
        let people = self.admission.people.get().ok_or(Denial::Behind)?;
        let admitted = self.authorize(people, token);
        if matches!(admitted, Err(ApiError::WrongToken)) && token.starts_with(API_TOKEN_PREFIX) {
            api_token::confirm_unknown(people, token.as_bytes()).await?;
        }
        admitted.inspect_err(|refusal| people.count(refusal))
    }

    /// Admits the connection of an app that has authenticated at `/rest`. Its password may be in
    /// the body, which admission does not read.
    pub(crate) fn admit(&self, people: &Directory, principal: Principal) -> Result<(), ApiError> {
        // The request has been counted against the rate limit already.
        let cost = 0;
        self.caller
            .visit
            .enter(Who::Client, cost)
            .map_err(|Full| super::serve::connection_limit_error())?;
        Credential::Own(principal).charge(people, &self.caller.tasks);
        Ok(())
    }

    /// Checks a token as if it had come with a request for `EQUIVALENT_ROUTE`, and counts the
    /// connection towards its sender's limits. The right to read is required, while a missing right
    /// to write is only recorded.
    fn authorize(&self, people: &Arc<Directory>, token: &str) -> Result<Admitted, ApiError> {
        let mut request = Request::get(EQUIVALENT_ROUTE.path());
        if let Some(proxied) = self.proxied {
            request = request.extension(proxied);
        }
        if !token.is_empty() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        let request = request.body(Body::empty()).map_err(|_| ApiError::WrongToken)?;

        let call = EQUIVALENT_ROUTE.call();
        let (who, credential) = self.admission.authorize(&request, &call, &self.caller)?;
        let principal = match credential {
            Credential::Own(principal) => principal,
            Credential::Shared | Credential::SignedUrl { .. } => Principal::Unverified,
        };
        people.allows(&principal, Need::Read)?;

        self.caller
            .visit
            .enter(who, call.cost)
            .map_err(|Full| super::serve::connection_limit_error())?;
        let may_write = people.allows(&principal, Need::Write);
        Ok(Admitted { who: Requester::new(people.clone(), principal), may_write })
    }
}
