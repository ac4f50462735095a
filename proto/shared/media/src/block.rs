//! A piece of a file that is generated while it is read.

/// The block that was generated last. It is kept because the next read may fall into it again.
pub(crate) struct Block {
    /// Which of the file's blocks this is, counted from 0.
    pub(crate) index: u64,
    pub(crate) bytes: Vec<u8>,
}
