//! A connection presents the same token again and again, and HTTP/2 hands out the same bytes for a
//! header that it has indexed.
//!
//! So a token is known again by its address. That reads none of its 300 bytes, and tells nothing
//! about them.

use std::ptr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use http::HeaderValue;

use super::Verified;

/// The last header of one connection whose token was good. While it is kept here, nothing else can
/// have its address.
#[derive(Default)]
pub struct LastToken(Mutex<Option<(HeaderValue, Verified)>>);

impl LastToken {
    /// What was found of this very header.
    pub fn recall(&self, header: &HeaderValue) -> Option<Verified> {
        let last = self.lock();
        let (known, verified) = last.as_ref()?;
        ptr::eq(known.as_bytes(), header.as_bytes()).then_some(*verified)
    }

    /// It takes the place of the one before.
    pub fn keep(&self, header: &HeaderValue, verified: Verified) {
        *self.lock() = Some((header.clone(), verified));
    }

    fn lock(&self) -> MutexGuard<'_, Option<(HeaderValue, Verified)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
