//! The `grpc-timeout` header, by which a client says how long it waits (see "gRPC over HTTP/2").
//! Work that nobody waits for any more is cancelled.

use std::time::Duration;

use axum::response::Response;
use futures_util::FutureExt;
use http::HeaderMap;
use tokio::time::timeout;
use tonic::Status;

const KEY: &str = "grpc-timeout";
const DIGITS_MAX: usize = 8;

/// Returns the response, or a status that says that it came too late. This is not an `async fn`,
/// because its future would then hold a second copy of `response`.
pub fn enforce<F: Future<Output = Response>>(
    limit: Option<Duration>,
    response: F,
) -> impl Future<Output = Response> + use<F> {
    let late = || Status::cancelled("the client's deadline has passed").into_http();
    match limit {
        Some(limit) => timeout(limit, response)
            .map(move |result| result.unwrap_or_else(|_| late()))
            .left_future(),
        None => response.right_future(),
    }
}

/// Reads the timeout of a request. A malformed header is ignored.
pub fn parse(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get(KEY)?.to_str().ok()?;
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if digits.len() > DIGITS_MAX || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }

    let count: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(count * 3600),
        "M" => Duration::from_secs(count * 60),
        "S" => Duration::from_secs(count),
        "m" => Duration::from_millis(count),
        "u" => Duration::from_micros(count),
        "n" => Duration::from_nanos(count),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn a_timeout_is_parsed_in_the_format_of_grpc() {
        for (text, wanted) in [
            ("2H", Some(Duration::from_secs(7200))),
            ("3M", Some(Duration::from_secs(180))),
            ("3S", Some(Duration::from_secs(3))),
            ("250m", Some(Duration::from_millis(250))),
            ("99999999u", Some(Duration::from_micros(99_999_999))),
            ("7n", Some(Duration::from_nanos(7))),
            ("", None),
            ("S", None),
            ("5", None),
            ("+5S", None),
            ("123456789S", None),
            ("5 S", None),
        ] {
            let headers = HeaderMap::from_iter([(
                http::HeaderName::from_static(KEY),
                HeaderValue::from_static(text),
            )]);
            assert_eq!(parse(&headers), wanted, "{text:?}");
        }
        assert_eq!(parse(&HeaderMap::new()), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_exceeds_its_timeout_is_cancelled() {
        let limit = Some(Duration::from_millis(5));
        let late = enforce(limit, std::future::pending()).await;
        assert_eq!(
            Status::from_header_map(late.headers()).map(|status| status.code()),
            Some(tonic::Code::Cancelled)
        );
    }
}
