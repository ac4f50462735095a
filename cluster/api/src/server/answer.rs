//! A response body that keeps its request open.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes, HttpBody};
use http_body::{Frame, SizeHint};

use super::visit::Open;

/// A response body. Its request counts as in progress until the body is dropped.
pub struct Answer {
    body: Body,
    _open: Open,
}

impl Answer {
    /// Wraps `body` so that it holds `open` until it is dropped.
    pub fn holding(body: Body, open: Open) -> Body {
        Body::new(Self { body, _open: open })
    }
}

impl HttpBody for Answer {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
