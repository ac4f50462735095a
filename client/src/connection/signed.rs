//! A channel that puts the token on every request, and keeps the token of a login fresh.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_link::Bearer;
use jam_proto::error_code::{ErrorCode, ErrorKind, METADATA_KEY};
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Error};

use crate::login::Login;

/// What a client comes in by.
#[derive(Clone, Debug)]
pub enum Credential {
    /// A token that stays the same, or none.
    Fixed(Bearer),
    /// A login.
    Login(Arc<Login>),
}

impl From<Bearer> for Credential {
    fn from(bearer: Bearer) -> Self {
        Self::Fixed(bearer)
    }
}

/// A channel to one node, with a credential.
#[derive(Clone)]
pub struct Signed {
    pub(super) channel: Channel,
    pub(super) credential: Credential,
}

impl Service<Request<Body>> for Signed {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Response<Body>, Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.channel.poll_ready(context)
    }

    /// A request that is refused for an expired token returns once there is a new one, so its caller only has to repeat it. The node
    /// that refused makes the new token: whatever its clock says, it takes its own.
    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let login = match &self.credential {
            Credential::Fixed(bearer) => return self.channel.call(sign(request, bearer)).boxed(),
            Credential::Login(login) => login.clone(),
        };
        let (used, channel) = (login.saved(), self.channel.clone());
        let response = self.channel.call(sign(request, &used.bearer()));
        let is_due = login.is_due();
        // A task of its own: it is not called off with the request.
        let renew = move || tokio::spawn(login.clone().renew(used.clone(), channel.clone()));
        let renewing = is_due.then(&renew);
        Box::pin(async move {
            let response = response.await?;
            let code = response.headers().get(METADATA_KEY);
            if code.is_some_and(|code| code == ErrorCode::TokenExpired.as_str())
                && let Ok(Err(why)) = renewing.unwrap_or_else(renew).await
                && ErrorCode::of(&why).is_some_and(|code| code.kind() == ErrorKind::Refused)
            {
                return Ok(why.into_http());
            }
            Ok(response)
        })
    }
}

fn sign(mut request: Request<Body>, bearer: &Bearer) -> Request<Body> {
    let mut metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
    bearer.sign(&mut metadata);
    *request.headers_mut() = metadata.into_headers();
    request
}
