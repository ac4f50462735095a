//! Why a feed, an episode or a list was not read.

/// Each message names the host of a URL at most.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Another scheme, or no URL at all.
    #[error("Jam fetches only URLs that start with http:// or https://")]
    NotHttp,
    /// This host has an address that is not on the public internet.
    #[error(
        "{0} is a private, loopback or link-local host; if you trust it, add `--allow-host {0}`"
    )]
    Private(String),
    /// No answer, an error status, or a broken transfer.
    #[error("can't fetch from {host}: {why}")]
    Fetch {
        /// The host of the request that failed.
        host: String,
        /// The cause, and what to do about it.
        why: String,
    },
    /// A limit on size, time or redirects.
    #[error("{0}, the limit")]
    Limit(String),
    /// The contents are not what they should be.
    #[error("{0}")]
    Invalid(String),
    /// A failure on this machine.
    #[error("can't use a local file: {0}")]
    Io(#[from] std::io::Error),
}
