//! Gives each upload to S3 a timeout that grows with its size.
//!
//! reqwest starts its read timeout with the request and does not restart it while sending. With
//! that timeout alone, a part of 8 MiB would need 2.2 Mbit/s.

use std::time::Duration;

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
    ReqwestConnector,
};
use tokio::time::timeout;

use crate::UPLOAD_BYTES_PER_SEC_MIN;

/// The time for the store's response, on top of the time to send the body.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let reqwest = ReqwestConnector::default();
        let uploads = reqwest.connect(&options.clone().with_read_timeout_disabled())?;
        Ok(HttpClient::new(Clients { uploads, others: reqwest.connect(options)? }))
    }
}

#[derive(Debug)]
struct Clients {
    /// Has no read timeout.
    uploads: HttpClient,
    others: HttpClient,
}

#[async_trait]
impl HttpService for Clients {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // Not `is_empty`, which object_store 0.14.2 inverts for the body of a put.
        let bytes = request.body().content_length() as u64;
        if request.method() != "PUT" || bytes == 0 {
            return self.others.execute(request).await;
        }

        let sending_secs = bytes / UPLOAD_BYTES_PER_SEC_MIN;
        let upload = async {
            let response = self.uploads.execute(request).await?;
            let (head, body) = response.into_parts();
            // The body is read here, because no timeout would cover it later.
            let body = body.bytes().await?;
            Ok(HttpResponse::from_parts(head, body.into()))
        };
        timeout(Duration::from_secs(sending_secs) + RESPONSE_TIMEOUT, upload)
            .await
            .map_err(|elapsed| HttpError::new(HttpErrorKind::Timeout, elapsed))?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A store that responds after this long.
    #[derive(Debug)]
    struct Delayed(Duration);

    #[async_trait]
    impl HttpService for Delayed {
        async fn call(&self, _: HttpRequest) -> Result<HttpResponse, HttpError> {
            tokio::time::sleep(self.0).await;
            Ok(HttpResponse::new(Vec::new().into()))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_upload_completes_and_a_stalled_one_times_out() {
        let timed_out = Some(HttpErrorKind::Timeout);
        // Three parts at once take 403 s at 0.5 Mbit/s.
        for (bytes, secs, error) in
            [(8 << 20, 403, None), (8 << 20, 3600, timed_out), (100, 40, timed_out)]
        {
            let store = HttpClient::new(Delayed(Duration::from_secs(secs)));
            let mut request =
                HttpRequest::new(object_store::PutPayload::from(vec![0; bytes]).into());
            *request.method_mut() = reqwest::Method::PUT;

            let response = Clients { uploads: store.clone(), others: store }.call(request).await;
            assert_eq!(
                response.err().map(|error| error.kind()),
                error,
                "{bytes} bytes in {secs} s"
            );
        }
    }
}
