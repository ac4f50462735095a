//! Admission after an upgrade. A browser can't put a token into the request for a WebSocket, so the
//! token is its first message.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, header};
use jam_engine::error::api_error::ApiError;
use jam_people::{Directory, Requester};
use jam_proto::people::Denial;
use jam_proto::people::rights::{Need, Principal};

use super::client::Pass;
use super::{Admission, Proxied};
use crate::calls::paths::{self, Route};
use crate::server::{Caller, Full, Who};

/// A path that strangers may not ask for, and that only reads.
const AS_FOR: Route = paths::ROOMS;
/// A request for one of these gets an [`Entrance`] even without an upgrade, because a page may poll
/// its sockets.
pub(super) const SOCKET_PATHS: [&str; 2] = [paths::ROOM_SOCKET.path(), paths::TIME_SOCKET.path()];

/// Lets an upgraded connection in. Until then it is a stranger's, with a stranger's time and
/// budget.
#[derive(Clone)]
pub struct Entrance {
    pub(super) admission: Arc<Admission>,
    pub(super) caller: Caller,
    /// Of the upgrade request.
    pub(super) proxied: Option<Proxied>,
}

/// Who has come in.
pub struct Entered {
    pub who: Requester,
    /// Without a quorum, an expired token only listens.
    pub may_write: Result<(), ApiError>,
}

impl Entrance {
    /// Judges a token as if a request had presented it. An empty one stands for none.
    pub fn enter(self, token: &str) -> Result<Entered, ApiError> {
        let people = self.admission.people.get().ok_or(Denial::Behind)?;
        self.authorize(people, token).inspect_err(|refusal| people.count(refusal))
    }

    /// Admits the connection of an app that has authenticated at `/rest`. Its password may be in
    /// the body, which admission does not read.
    pub(crate) fn admit(&self, people: &Directory, principal: Principal) -> Result<(), ApiError> {
        self.caller.visit.enter(Who::Client, 0).map_err(|Full| super::full())?;
        Pass::Own(principal).charge(people, &self.caller.tasks);
        Ok(())
    }

    fn authorize(&self, people: &Arc<Directory>, token: &str) -> Result<Entered, ApiError> {
        let mut request = Request::get(AS_FOR.path());
        if let Some(proxied) = self.proxied {
            request = request.extension(proxied);
        }
        if !token.is_empty() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        let request = request.body(Body::empty()).map_err(|_| ApiError::WrongToken)?;
        let (who, pass) = self.admission.authorize(&request, &AS_FOR.call(), &self.caller)?;
        let principal = match pass {
            Pass::Own(principal) => principal,
            Pass::Shared | Pass::Address { .. } => Principal::Unverified,
        };
        people.allows(&principal, Need::Read)?;
        self.caller.visit.enter(who, 1).map_err(|Full| super::full())?;
        let may_write = people.allows(&principal, Need::Write);
        Ok(Entered { who: Requester::new(people.clone(), principal), may_write })
    }
}
