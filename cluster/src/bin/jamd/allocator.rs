//! The process's allocator: mimalloc. A node frees most of its allocations on another thread, or in
//! another order, than it made them. With glibc's arenas, a command therefore takes a fifth longer
//! and needs more memory. Huge pages are off (`no_thp`), because they triple the size of an idle
//! node.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Returns memory to the system as soon as it is free, instead of a second later. Call this before
/// any other thread starts.
#[allow(unsafe_code)]
pub fn give_back_early() {
    // SAFETY: sets a number; no other thread runs yet.
    unsafe { libmimalloc_sys::mi_option_set(libmimalloc_sys::mi_option_purge_delay, 0) }
}
