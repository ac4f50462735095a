//! Clients that send a request and never read the response, over a real socket.

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use http_body_util::BodyExt;
use jam_engine::net::responses::{Message, attach, put_in_place};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::*;

const HANG_TIMEOUT: Duration = Duration::from_secs(60);

/// Responds to `/who` with the client's address, and to any other path with an endless body.
async fn respond(budgets: Arc<SendBudgets>, request: Request) -> Response {
    let peer = request.extensions().get::<RemoteAddress>().map(|remote| remote.0);
    if request.uri().path() == "/who" {
        return format!("{peer:?}").into_response();
    }

    let message = || Ok(Message::ready(Bytes::from(vec![0; 16 << 10])));
    let attached = attach((), budgets.of(peer), stream::repeat_with(message));
    let mut response = Response::default();
    *response.extensions_mut() = attached.extensions().clone();
    put_in_place(response).await
}

/// Starts a server. Returns its address, its send budgets, and the sender that stops it.
pub async fn start_server(rules: Rules) -> (SocketAddr, Arc<SendBudgets>, watch::Sender<bool>) {
    let world = World::real();
    let budgets = Arc::<SendBudgets>::default();
    let free = std::net::TcpListener::bind("127.0.0.1:0");
    let at = free.and_then(|free| free.local_addr()).expect("a port");
    let listener = world.net.listen(at).await.expect("listens");

    let shared = budgets.clone();
    let router = Router::new().fallback(move |request| respond(shared.clone(), request));
    let router = guarded(router, &Access::default());
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(serve(listener, router, budgets.clone(), rules, world.clock.clone(), stopped));
    (at, budgets, stop)
}

/// Waits until a response has been ended as stuck. It passes a time far in the future, so that the
/// timeout need not elapse.
async fn end_stuck(budgets: &SendBudgets) {
    while budgets.end_stuck(Instant::now() + HANG_TIMEOUT) == 0 {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_connection_that_does_not_read_is_closed() {
    let (at, budgets, _stop) = start_server(Rules::default()).await;
    let mut client = TcpStream::connect(at).await.expect("connects");
    client.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.expect("sent");

    let stuck = async {
        end_stuck(&budgets).await;
        // The bytes sent earlier can still be read, and then the stream ends.
        let _ = client.read_to_end(&mut Vec::new()).await;
    };
    timeout(HANG_TIMEOUT, stuck).await.expect("the connection ends");
}

#[tokio::test]
async fn a_stuck_stream_is_ended_without_closing_its_connection() {
    let (at, budgets, _stop) = start_server(Rules::default()).await;
    let uri = format!("http://{at}");
    let address = Address::parse(&uri).expect("an address");
    let client = channel(&World::real(), &address, Options::default());
    let who = || send_request(&client, http::Request::get(format!("{uri}/who")), Body::empty());

    let stuck = async {
        let address_before = who().await;
        let endless = http::Request::get(&uri).body(tonic::body::Body::empty()).expect("a request");
        let mut unread = client.clone().oneshot(endless).await.expect("a response").into_body();
        end_stuck(&budgets).await;
        while let Some(Ok(_)) = unread.frame().await {}
        assert_eq!(who().await, address_before, "the connection is the same one");
    };
    timeout(HANG_TIMEOUT, stuck).await.expect("the stream ends");
}
