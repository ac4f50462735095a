//! Caches the last verified token of a connection.
//!
//! A connection presents the same token again and again, and HTTP/2 hands out the same buffer for a
//! header that it has indexed. So a token is recognized by its memory address. That reads none of
//! its 300 bytes, and leaks nothing about them.

use std::ptr;
use std::sync::Mutex;

use http::HeaderValue;
use jam_engine::task::lock;

use super::Verified;

/// The last header of one connection whose token was valid. While it is kept here, no other header
/// can have its memory address.
#[derive(Default)]
pub struct LastToken(Mutex<Option<Entry>>);

struct Entry {
    header: HeaderValue,
    verified: Verified,
}

impl LastToken {
    /// Returns the verified token if `header` is the very buffer that was kept.
    pub fn recall(&self, header: &HeaderValue) -> Option<Verified> {
        let guard = lock(&self.0);
        let last = guard.as_ref()?;
        ptr::eq(last.header.as_bytes(), header.as_bytes()).then_some(last.verified)
    }

    /// Keeps a header and its verified token, replacing the previous ones.
    pub fn keep(&self, header: &HeaderValue, verified: Verified) {
        *lock(&self.0) = Some(Entry { header: header.clone(), verified });
    }
}
