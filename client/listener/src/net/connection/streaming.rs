//! The connection for one of a listener's long streams. It is upgraded where that works, and plain
//! gRPC elsewhere.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_link::upgrade::Upgradable;
use jam_link::{Address, NoAnswer, Options, channel, connect};
use tokio::time::Instant;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::header::AUTHORIZATION;
use tonic::codegen::http::{Request, Response};
use tonic::transport::Error;

use super::{Dialer, NodeClient, Signed};

/// A proxy that refused the upgrade may have been reconfigured by then.
const GRPC_ONLY_FOR: Duration = Duration::from_secs(600);

/// The addresses that did not support the upgrade, and when.
#[derive(Clone, Debug, Default)]
pub(super) struct GrpcOnly(Arc<Mutex<BTreeMap<Address, Instant>>>);

impl GrpcOnly {
    fn addresses(&self) -> MutexGuard<'_, BTreeMap<Address, Instant>> {
        let mut addresses = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        addresses.retain(|_, since| since.elapsed() < GRPC_ONLY_FOR);
        addresses
    }
}

/// The service for a generated client that makes one call.
pub(crate) struct StreamConnection {
    upgradable: Option<Upgradable>,
    address: Address,
    grpc: Signed,
    grpc_only: GrpcOnly,
}

impl Dialer {
    /// Connects for a stream. The client is for other calls to that node, and connects when it is
    /// first used.
    pub(crate) async fn dial_stream(
        &self,
        address: &Address,
        options: Options,
    ) -> Result<(StreamConnection, NodeClient), NoAnswer> {
        let world = self.world();
        let grpc_only = self.grpc_only.clone();
        let is_grpc_only = grpc_only.addresses().contains_key(address);
        let (upgradable, channel) = if is_grpc_only {
            (None, connect(world, address, options).await?)
        } else {
            let upgradable = Upgradable::connect(world, address, options).await?;
            (Some(upgradable), channel(world, address, options))
        };

        let client = self.client(channel);
        let address = address.clone();
        let grpc = client.service(|signed| signed);
        Ok((StreamConnection { upgradable, address, grpc, grpc_only }, client))
    }
}

impl Service<Request<Body>> for StreamConnection {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Response<Body>, Error>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Poll::Ready(Ok(()))
    }

    /// A refused call is repeated by gRPC too, which renews an expired token.
    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let upgradable = self.upgradable.take();
        let mut grpc = self.grpc.clone();
        let address = self.address.clone();
        let grpc_only = self.grpc_only.clone();

        async move {
            if let Some(upgradable) = upgradable {
                grpc.bearer().sign_headers(request.headers_mut());
                grpc.name_speaker(request.headers_mut());
                let declined = match upgradable.call(request).await {
                    Ok(response) => return Ok(response),
                    Err(declined) => declined,
                };

                if declined.is_unsupported {
                    tracing::debug!(%address, "streams to this address use gRPC");
                    grpc_only.addresses().insert(address, Instant::now());
                }
                request = declined.request;
                request.headers_mut().remove(AUTHORIZATION);
            }

            poll_fn(|context| grpc.poll_ready(context)).await?;
            grpc.call(request).await
        }
        .boxed()
    }
}
