//! A phone's HTTP connections. They come from the party's address, and stay open between requests
//! as a browser's do.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::ensure;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request, header};
use hyper_util::rt::TokioIo;
use jam_world::{Listener, Net, Stream, World};
use serde_json::Value;
use tokio::net::TcpSocket;

/// A network whose connections all come from one loopback address.
#[derive(Debug)]
pub(super) struct Nat(pub Ipv4Addr);

impl Net for Nat {
    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        let from = SocketAddr::from((self.0, 0));
        Box::pin(async move {
            let socket = TcpSocket::new_v4()?;
            socket.bind(from)?;
            let stream = socket.connect(address.parse().map_err(io::Error::other)?).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Stream)
        })
    }

    fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        ready(Err(io::ErrorKind::Unsupported.into())).boxed()
    }
}

/// One HTTP/1.1 connection, opened at its first request.
pub(super) struct Http {
    world: World,
    address: String,
    token: String,
    connection: Option<SendRequest<Full<Bytes>>>,
}

impl Http {
    pub fn new(world: &World, address: &str, token: &str) -> Self {
        Self {
            world: world.clone(),
            address: address.to_owned(),
            token: token.to_owned(),
            connection: None,
        }
    }

    pub async fn get(&mut self, path: &str) -> anyhow::Result<Bytes> {
        self.request(Method::GET, path, Bytes::new()).await
    }

    pub async fn post(&mut self, path: &str, message: &Value) -> anyhow::Result<Value> {
        let body = self.request(Method::POST, path, message.to_string().into()).await?;
        Ok(serde_json::from_slice(&body)?)
    }

    /// As in a browser, a request is repeated if a reused connection turns out to be closed, but
    /// not if a new one does.
    async fn request(&mut self, method: Method, path: &str, body: Bytes) -> anyhow::Result<Bytes> {
        let mut request =
            Request::builder().method(method).uri(path).header(header::HOST, &self.address);
        if !self.token.is_empty() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {}", self.token));
        }
        let request = request.body(Full::new(body))?;

        let response = if let Some(reused) = &mut self.connection
            && reused.ready().await.is_ok()
            && let Ok(response) = reused.send_request(request.clone()).await
        {
            response
        } else {
            let stream = self.world.net.dial(self.address.clone()).await?;
            let (sender, connection) = handshake(TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            self.connection.insert(sender).send_request(request).await?
        };

        let status = response.status();
        let body = response.collect().await?.to_bytes();
        ensure!(status.is_success(), "{path}: {status}: {}", String::from_utf8_lossy(&body));
        Ok(body)
    }
}
