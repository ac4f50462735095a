//! What a failed RPC says about its request.

use std::error::Error;
use std::time::Duration;

use jam_proto::error_code::{ErrorCode, ErrorKind, never_sent};
use jam_proto::phrase::Phrase;
use tonic::{Code, Status};

/// Why one attempt at a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallError {
    /// The stable code for programs. Its kind says whether the request may have been applied.
    pub(crate) code: ErrorCode,
    /// A plain sentence.
    pub message: String,
    /// How long the node asks the client to wait before a retry.
    pub(crate) wait: Duration,
    pub(crate) reason: Option<Reason>,
}

/// A refusal that shares its code with others, and that the client treats differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The user is not a member of the room, and is not banned either.
    NotInvited,
    /// The node belongs to another cluster than the login. Its code is `logged_out`, which scripts
    /// rely on.
    OtherCluster,
}

/// What nodes of release 38bf09b4c send for [`Reason::OtherCluster`], without a phrase. Taking it
/// for a logout would stop the music during a rolling upgrade.
const OTHER_CLUSTER_WITHOUT_PHRASE: &str = "this device is logged out here, because its login is from another cluster; run `jam login`, or `jam logout` to go on without a login";

impl Reason {
    fn of(code: &ErrorCode, status: &Status) -> Option<Self> {
        let phrase = Phrase::of(status);
        let id = phrase.as_ref().map(|phrase| phrase.id.as_str());
        match (code, id) {
            (ErrorCode::NotMember, Some("banned")) => None,
            (ErrorCode::NotMember, _) => Some(Self::NotInvited),
            (ErrorCode::LoggedOut, Some("login_of_other_cluster")) => Some(Self::OtherCluster),
            (ErrorCode::LoggedOut, None) if status.message() == OTHER_CLUSTER_WITHOUT_PHRASE => {
                Some(Self::OtherCluster)
            }
            _ => None,
        }
    }
}

impl CallError {
    /// Creates an error that asks for no wait.
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), wait: Duration::ZERO, reason: None }
    }

    /// Classifies a gRPC error by the code that the node has attached. Without such a code, the
    /// request counts as not applied only if it can't have reached the log.
    pub fn of(status: &Status) -> Self {
        let message = readable_message(status);
        if let Some(code) = ErrorCode::of(status) {
            let reason = Reason::of(&code, status);
            return Self { code, message, wait: requested_wait(status), reason };
        }

        match status.code() {
            Code::Unauthenticated => Self::new(ErrorCode::Unauthenticated, message),
            Code::Unimplemented => Self::new(
                ErrorCode::Unimplemented,
                format!(
                    "a node does not support this request ({message}), and probably runs an older Jam; upgrade every machine that `jam cluster status` shows with an older version"
                ),
            ),
            Code::InvalidArgument | Code::OutOfRange => Self::new(ErrorCode::Invalid, message),
            _ if never_sent(status) => Self::new(ErrorCode::Unreachable, message),
            _ => Self::new(ErrorCode::Unknown, message),
        }
    }

    /// Whether the request may have been applied, and whether it may be retried.
    pub(crate) fn kind(&self) -> ErrorKind {
        self.code.kind()
    }
}

/// What to tell the user when [`is_not_http2`] holds.
pub(crate) const USE_HTTPS: &str =
    "the reply is not HTTP/2; if this port requires TLS, use https:// before the address";

/// Whether the server replied in another protocol. A TLS alert, or a TLS proxy's error page, reads
/// as an oversized HTTP/2 frame.
pub(crate) fn is_not_http2(status: &Status) -> bool {
    std::iter::successors(status.source(), |&error| error.source())
        .filter_map(|error| error.downcast_ref::<h2::Error>())
        .any(|error| error.is_library() && error.reason() == Some(h2::Reason::FRAME_SIZE_ERROR))
}

/// How long the node asks the client to wait before a retry. It is zero without a valid header.
fn requested_wait(status: &Status) -> Duration {
    let wait = status.metadata().get("jam-wait-ms").and_then(|wait| wait.to_str().ok());
    Duration::from_millis(wait.and_then(|wait| wait.parse().ok()).unwrap_or_default())
}

/// The status as a message for the user. For a transport error, it names the root cause.
fn readable_message(status: &Status) -> String {
    let mut deepest: Option<&dyn Error> = status.source();
    while let Some(source) = deepest.and_then(Error::source) {
        deepest = Some(source);
    }

    match (status.message(), deepest) {
        ("", None) => status.code().description().to_owned(),
        (message, None) => message.to_owned(),
        (_, Some(cause)) => format!("the connection broke: {cause}"),
    }
}

#[cfg(test)]
mod tests {
    use jam_link::{Address, Options};
    use jam_proto::phrase;
    use jam_world::World;
    use tonic::metadata::BinaryMetadataValue;

    use super::*;

    #[test]
    fn the_code_of_a_node_decides() {
        let mut status = ErrorCode::TooFast.status("why");
        status.metadata_mut().insert("jam-wait-ms", 30.into());
        let error = CallError::of(&status);
        let wait = Duration::from_millis(30);
        assert_eq!(error, CallError { wait, ..CallError::new(ErrorCode::TooFast, "why") });
        let error = CallError::of(&ErrorCode::NoQuorum.status_as(Code::Internal, "why"));
        assert_eq!((error.kind(), error.message.as_str()), (ErrorKind::Retryable, "why"));
    }

    #[test]
    fn refusals_of_one_code_are_told_apart() {
        let reason = |code: ErrorCode, phrase: Option<&str>, message: &str| {
            let mut status = code.status(message);
            if let Some(id) = phrase {
                let value = BinaryMetadataValue::from_bytes(&Phrase::new(id).to_wire());
                status.metadata_mut().insert_bin(phrase::METADATA_KEY, value);
            }
            CallError::of(&status).reason
        };

        assert_eq!(reason(ErrorCode::NotMember, None, "no"), Some(Reason::NotInvited));
        assert_eq!(reason(ErrorCode::NotMember, Some("banned"), "no"), None);
        assert_eq!(reason(ErrorCode::LoggedOut, None, "no"), None);

        let other = Some(Reason::OtherCluster);
        assert_eq!(reason(ErrorCode::LoggedOut, Some("login_of_other_cluster"), "no"), other);
        assert_eq!(reason(ErrorCode::LoggedOut, None, OTHER_CLUSTER_WITHOUT_PHRASE), other);
    }

    #[test]
    fn an_error_without_a_code_may_have_been_applied() {
        for code in [
            Code::Unavailable,
            Code::Cancelled,
            Code::Internal,
            Code::Unknown,
            Code::DeadlineExceeded,
        ] {
            let error = CallError::of(&Status::new(code, "gone"));
            assert_eq!(error.kind(), ErrorKind::Unknown, "{code:?}");
        }
    }

    #[tokio::test]
    async fn a_refused_connection_sent_nothing() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("its address").to_string();
        drop(listener);
        let address = Address::parse(&address).expect("an address");
        let channel = jam_link::channel(&World::real(), &address, Options::default());
        let mut rooms = jam_proto::wire::v1::rooms_client::RoomsClient::new(channel);
        let request = jam_proto::wire::v1::ListRoomsRequest {};
        let status = rooms.list_rooms(request).await.expect_err("nobody is there");
        assert_eq!(CallError::of(&status).code, ErrorCode::Unreachable, "{status:?}");
    }
}
