//! The process's allocator: mimalloc. A node frees most of its allocations on another thread, or in
//! another order, than it made them. With glibc's arenas, a command therefore takes a fifth longer
//! and needs more memory. Huge pages are off (`no_thp`), because they triple the size of an idle
//! node.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay` of mimalloc.h, which the bindings leave out.
const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;

/// Returns memory to the system as soon as it is free, instead of a second later. Call this before
/// any other thread starts.
#[allow(unsafe_code)]
pub fn give_back_early() {
    // SAFETY: sets a number; no other thread runs yet.
    unsafe { libmimalloc_sys::mi_option_set(PURGE_DELAY, 0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(unsafe_code)]
    fn the_constant_selects_the_purge_delay_option() {
        // SAFETY: reads a number. mimalloc 3 waits a second, and no other option's default is 1000.
        assert_eq!(unsafe { libmimalloc_sys::mi_option_get(PURGE_DELAY) }, 1000);
    }
}
