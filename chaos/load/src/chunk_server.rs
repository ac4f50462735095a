//! A bare tonic server that answers every call with a stream of one message from memory.

use std::convert::Infallible;
use std::future::ready;
use std::net::SocketAddr;

use bytes::Bytes;
use tonic::body::Body;
use tonic::server::Grpc;
use tonic::transport::Server;
use tonic::{Request, Response};
use tonic_prost::ProstCodec;
use tower::service_fn;

#[derive(clap::Args)]
pub(crate) struct ChunkServer {
    /// Where to listen
    #[arg(long, value_name = "IP:PORT")]
    addr: SocketAddr,
    /// The size of the chunk
    #[arg(long)]
    bytes: usize,
}

impl ChunkServer {
    pub async fn run(self) -> anyhow::Result<()> {
        let chunk = Bytes::from(vec![1; self.bytes]);
        let service = service_fn(move |request| answer(chunk.clone(), request));
        Ok(Server::builder().serve(self.addr, service).await?)
    }
}

async fn answer(
    chunk: Bytes,
    request: http::Request<Body>,
) -> Result<http::Response<Body>, Infallible> {
    let method = service_fn(|_: Request<()>| {
        ready(Ok(Response::new(tokio_stream::once(Ok(chunk.clone())))))
    });
    Ok(Grpc::new(ProstCodec::<Bytes, ()>::default()).server_streaming(method, request).await)
}
