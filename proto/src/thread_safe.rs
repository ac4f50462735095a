//! Declares that the replicated state is `Send` and `Sync`, so that the compiler does not prove it
//! again and again.
//!
//! The proof visits every node type of some eighty persistent maps, and rustc repeats it for each
//! future that can reach the state. That takes longer than all other type checking of the node's
//! crate.
//!
//! This is sound because the unit tests are compiled without the declarations, and there the
//! compiler proves them once. A field that is not thread safe fails that build. So none of these
//! types may have a field that depends on `cfg(test)`.

macro_rules! thread_safe {
    ($($state:ty),*) => {$(
        // SAFETY: the assertion below proves it.
        #[cfg(not(any(test, doc)))]
        #[allow(unsafe_code)]
        unsafe impl Send for $state {}

        // SAFETY: the assertion below proves it.
        #[cfg(not(any(test, doc)))]
        #[allow(unsafe_code)]
        unsafe impl Sync for $state {}

        #[cfg(test)]
        const _: () = assert_thread_safe::<$state>();
    )*};
}

#[cfg(test)]
const fn assert_thread_safe<T: Send + Sync>() {}

thread_safe!(crate::shard::Shard, crate::library::Library, crate::room::Room);
