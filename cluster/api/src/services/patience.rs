//! How long a client says that it waits (`grpc-timeout`, in gRPC over HTTP/2): what nobody waits
//! for any more is not done.

use std::time::Duration;

use axum::response::Response;
use futures_util::FutureExt;
use http::HeaderMap;
use tokio::time::timeout;
use tonic::Status;

const KEY: &str = "grpc-timeout";
const DIGITS_MAX: usize = 8;

/// The answer, or a status that says that it came too late. No `async fn`: that would hold a second
/// copy of all that the answer takes.
pub fn keep<F: Future<Output = Response>>(
    patience: Option<Duration>,
    answer: F,
) -> impl Future<Output = Response> + use<F> {
    let late = || Status::cancelled("the client's deadline has passed").into_http();
    match patience {
        Some(patience) => {
            timeout(patience, answer).map(move |kept| kept.unwrap_or_else(|_| late())).left_future()
        }
        None => answer.right_future(),
    }
}

/// What the headers of a request say. What can't be read counts for nothing.
pub fn of(headers: &HeaderMap) -> Option<Duration> {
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
    fn a_timeout_is_read_as_grpc_writes_it() {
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
            assert_eq!(of(&headers), wanted, "{text:?}");
        }
        assert_eq!(of(&HeaderMap::new()), None);
    }

    #[tokio::test(start_paused = true)]
    async fn who_waits_no_longer_is_told() {
        let patience = Some(Duration::from_millis(5));
        let late = keep(patience, std::future::pending()).await;
        assert_eq!(
            Status::from_header_map(late.headers()).map(|status| status.code()),
            Some(tonic::Code::Cancelled)
        );
    }
}
