//! A shared pointer that hides the fields of its target from the compiler.
//!
//! For each async trait method, rustc proves `Send` again through every field of everything that
//! the future holds. For types that reach Raft and the replicated state, that takes much of this
//! crate's compile time. The proof stops at a trait object.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// An `Arc<T>`, at the cost of one indirect call for each use.
pub struct Opaque<T: 'static>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync> From<Arc<T>> for Opaque<T> {
    fn from(shared: Arc<T>) -> Self {
        Self(shared)
    }
}

impl<T> Clone for Opaque<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> Deref for Opaque<T> {
    type Target = T;

    fn deref(&self) -> &T {
        Borrow::<T>::borrow(&*self.0)
    }
}
