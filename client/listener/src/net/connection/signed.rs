//! A channel that puts the token on every request, and keeps the token of a login fresh.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_link::{Bearer, TOKEN_TAKEN_HEADER};
use jam_proto::error_code::{ErrorCode, ErrorKind, METADATA_KEY};
use jam_proto::speakers::Speakers;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{HeaderMap, HeaderValue, Request, Response};
use tonic::transport::{Channel, Error};

use crate::net::login::Login;

/// How a client authenticates itself.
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
    credential: Credential,
    /// Whether the token is sent in the header that HTTP/2 indexes. It is set when the node offers
    /// that, and cleared when a call fails, because a server that has not offered it may then be at
    /// the address.
    is_indexed: Arc<AtomicBool>,
    /// The id of a borrowed speaker's current run, which every request carries.
    pub(super) speaker: Option<HeaderValue>,
}

impl Signed {
    /// Clones share whether the node accepts an indexed token.
    pub fn new(channel: Channel, credential: Credential) -> Self {
        Self { channel, credential, is_indexed: Arc::default(), speaker: None }
    }

    pub(super) fn name_speaker(&self, headers: &mut HeaderMap) {
        if let Some(run) = &self.speaker {
            headers.insert(Speakers::HEADER, run.clone());
        }
    }

    /// The current token.
    pub(super) fn bearer(&self) -> Bearer {
        match &self.credential {
            Credential::Fixed(bearer) => bearer.clone(),
            Credential::Login(login) => login.saved().bearer(),
        }
    }

    /// Sends a request with the token. The header may be indexed only after the node has confirmed
    /// the token, and until a call fails.
    fn send(
        &mut self,
        mut request: Request<Body>,
        bearer: &Bearer,
    ) -> impl Future<Output = Result<Response<Body>, Error>> + use<> {
        let is_indexed = self.is_indexed.clone();
        let was_indexed = is_indexed.load(Ordering::Relaxed);
        match was_indexed {
            true => bearer.sign_indexed(request.headers_mut()),
            false => bearer.sign_headers(request.headers_mut()),
        }
        self.name_speaker(request.headers_mut());

        self.channel.call(request).inspect(move |answer| {
            let may_index = answer.as_ref().is_ok_and(|answer| match was_indexed {
                true => !answer.headers().contains_key(Status::GRPC_STATUS),
                false => answer.headers().contains_key(TOKEN_TAKEN_HEADER),
            });
            is_indexed.store(may_index, Ordering::Relaxed);
        })
    }
}

impl Service<Request<Body>> for Signed {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Response<Body>, Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.channel.poll_ready(context)
    }

    /// A request that is refused for an expired token returns once there is a new token, so its
    /// caller only has to repeat it. The node that refused issues the new token, because it accepts
    /// its own tokens whatever its clock says.
    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let login = match self.credential.clone() {
            Credential::Fixed(bearer) => return self.send(request, &bearer).boxed(),
            Credential::Login(login) => login,
        };
        let used = login.saved();
        let channel = self.channel.clone();
        let response = self.send(request, &used.bearer());

        let is_due = login.is_due();
        // The renewal runs in its own task, so that it is not cancelled with the request.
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

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::{Ready, poll_fn, ready};

    use jam_link::{Address, Options, channel};
    use jam_world::World;
    use tokio::net::TcpListener;
    use tokio_stream::wrappers::TcpListenerStream;
    use tonic::transport::Server;

    use super::*;

    /// A mock node that reports in which header the token came. The request's path selects the rest
    /// of its reply.
    #[derive(Clone)]
    struct Node;

    impl Service<Request<Body>> for Node {
        type Response = Response<Body>;
        type Error = Infallible;
        type Future = Ready<Result<Response<Body>, Infallible>>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
            Poll::Ready(Ok(()))
        }

        fn call(&mut self, request: Request<Body>) -> Self::Future {
            let names = ["authorization", "jam-token"].into_iter();
            let names = names.filter(|name| {
                request.headers().get(*name).is_some_and(|value| value == "Bearer secret")
            });
            let answer = Response::builder().header("came-in", names.collect::<String>());
            let answer = match request.uri().path() {
                "/offers" => answer.header(TOKEN_TAKEN_HEADER, "1"),
                "/refuses" => answer.header(Status::GRPC_STATUS, "16"),
                _ => answer,
            };
            ready(Ok(answer.body(Body::empty()).expect("an answer")))
        }
    }

    #[tokio::test]
    async fn a_token_is_indexed_from_the_offer_of_a_node_until_a_call_fails() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = Address::parse(&listener.local_addr().expect("bound").to_string());
        tokio::spawn(Server::builder().serve_with_incoming(Node, TcpListenerStream::new(listener)));
        let channel = channel(&World::real(), &address.expect("an address"), Options::default());
        let signed = Signed::new(channel, Bearer::new(Some("secret")).expect("ASCII").into());

        for (path, header) in [
            ("/answers", "authorization"),
            ("/offers", "authorization"),
            ("/answers", "jam-token"),
            ("/refuses", "jam-token"),
            ("/answers", "authorization"),
        ] {
            let mut signed = signed.clone();
            let request = Request::post(path).body(Body::empty());
            poll_fn(|context| signed.poll_ready(context)).await.expect("a connection");
            let answer = signed.call(request.expect("a request")).await.expect("an answer");
            assert_eq!(answer.headers()["came-in"], header, "{path}");
        }
    }
}
