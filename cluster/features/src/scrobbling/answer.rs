//! What a scrobbling service has answered, and the ways in which a call can fail.

use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response};
use jam_proto::phrase;
use jam_proto::phrase::{Phrase, Phrased};
use serde_json::Value;

const BODY_BYTES_MAX: usize = 64 << 10;
const MESSAGE_CHARS_MAX: usize = 200;

/// The HTTP statuses that services use.
pub(super) mod status {
    pub const BAD_REQUEST: u16 = 400;
    pub const UNAUTHORIZED: u16 = 401;
    pub const CONFLICT: u16 = 409;
    pub const UNPROCESSABLE_CONTENT: u16 = 422;
    pub const TOO_MANY_REQUESTS: u16 = 429;
    pub const INTERNAL_SERVER_ERROR: u16 = 500;
}

/// Why a call has failed. Only [`Self::Rejected`] gives up a listen.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Fetch(#[from] jam_fetch::Error),
    #[error("{0}")]
    Unavailable(Phrased),
    /// It holds the wait that the service asks for, or zero.
    #[error("the service's rate limit is reached; it will take more later")]
    Limited(Duration),
    /// An outage, or a listen that the service cannot process.
    #[error("the service has reported an internal error")]
    Internal,
    #[error("the service has refused the token ({0})")]
    Refused(String),
    #[error("the token can no longer be used, because this server's keys have changed")]
    TokenLost,
    #[error("{0}")]
    Rejected(String),
}

impl Failure {
    pub fn phrased(&self) -> Phrased {
        let phrase = match self {
            Self::Unavailable(why) => return why.clone(),
            Self::Limited(_) => Phrase::new("service_limited"),
            Self::Internal => Phrase::new("service_down"),
            Self::Refused(_) => Phrase::new("token_refused"),
            Self::TokenLost => Phrase::new("token_lost"),
            Self::Fetch(error) => return crate::fetching::phrased(error),
            Self::Rejected(_) => return Phrased::other(self),
        };
        Phrased::new(self, phrase)
    }
}

#[derive(Default)]
pub(super) struct Answer {
    pub status: u16,
    /// The wait that the headers of a rate limit ask for, or zero.
    pub wait: Duration,
    /// It is null unless the body is JSON.
    pub body: Value,
    /// The service's own explanation, fit to be stored and shown.
    pub message: String,
}

impl Answer {
    /// Sends a request. `token` is the secret in it, which is removed from the message if the
    /// service quotes it.
    pub async fn fetch(fetcher: &Fetcher, request: Request, token: &str) -> Result<Self, Failure> {
        let response = fetcher.send(request).await?;
        let status = response.status();
        let wait = requested_wait(&response).unwrap_or_default();
        let bytes = response.bytes(BODY_BYTES_MAX).await?;
        let body: Value = serde_json::from_slice(&bytes).unwrap_or_default();

        let message = body["message"].as_str().or(body["error"].as_str());
        let message = quote(message.unwrap_or("no reason was given"), token);
        // It is shown within a sentence.
        let message = message.trim_end_matches('.').to_owned();
        Ok(Self { status, wait, body, message })
    }

    /// The failure for an answer that the API does not explain, such as that of a proxy.
    pub fn failure(&self) -> Failure {
        match self.status {
            status::TOO_MANY_REQUESTS => Failure::Limited(self.wait),
            status::INTERNAL_SERVER_ERROR => Failure::Internal,
            status if status > status::INTERNAL_SERVER_ERROR => Failure::Unavailable(phrase!(
                service_down,
                "the service is unavailable (HTTP status {status})"
            )),
            status => Failure::Unavailable(phrase!(
                not_scrobbler,
                "the server does not answer as a scrobbling service does (HTTP status {status}); check its address",
                status
            )),
        }
    }
}

/// A service's text without the token and without control characters.
pub(super) fn quote(text: &str, token: &str) -> String {
    let text = if token.is_empty() { text.to_owned() } else { text.replace(token, "…") };
    text.trim().chars().filter(|letter| !letter.is_control()).take(MESSAGE_CHARS_MAX).collect()
}

fn requested_wait(response: &Response) -> Option<Duration> {
    let value = response.header("retry-after").or(response.header("x-ratelimit-reset-in"))?;
    str::from_utf8(value).ok()?.trim().parse().ok().map(Duration::from_secs)
}
