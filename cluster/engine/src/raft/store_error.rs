//! Why a store can't be opened, and what to do.

use std::io;
use std::path::PathBuf;

/// Why a store can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The log on disk is older than what this node has acknowledged to others.
    #[error(
        "the log on disk is older than what this node has acknowledged ({found}, and it promised {promised}): the disk \
         has lost data. Move the data folder away, run `jam --servers … cluster replace {node_id}` against the other \
         nodes, and start jamd again with an empty folder"
    )]
    Behind {
        /// The `--id` of this node.
        node_id: u64,
        /// What sled holds.
        found: String,
        /// What the vote file says.
        promised: String,
    },
    /// A file that records this node's votes and acknowledgments is missing or unreadable.
    #[error(
        "what this node has promised can't be read ({why}), so its log can't be trusted. Move the data folder away, run \
         `jam --servers … cluster replace {node_id}` against the other nodes, and start jamd again with an empty folder"
    )]
    Untrusted {
        /// The `--id` of this node.
        node_id: u64,
        /// What is wrong.
        why: String,
    },
    /// A newer build wrote the store.
    #[error(
        "the Raft store in {folder} was written by a newer build ({what}). Nothing is lost: install the build that the \
         other nodes run, and start it again on this folder"
    )]
    Newer {
        /// The folder.
        folder: PathBuf,
        /// What this build can't read.
        what: String,
    },
    /// The term of the last vote is so high that hardly any term can follow it.
    #[error(
        "the last vote of this node is of term {term}, which no election reaches: a forged message set it, and no term can \
         follow it. Move the data folder away, run `jam --servers … cluster replace {node_id}` against the other nodes, and \
         start jamd again with an empty folder"
    )]
    TermTooHigh {
        /// The `--id` of this node.
        node_id: u64,
        /// The term.
        term: u64,
    },
    /// An I/O operation failed.
    #[error("can't open the Raft store in {folder}: {source}")]
    Io {
        /// The folder.
        folder: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
}

impl StoreError {
    /// Whether the data folder can never be used again.
    pub fn is_data_lost(&self) -> bool {
        matches!(self, Self::Behind { .. } | Self::Untrusted { .. } | Self::TermTooHigh { .. })
    }
}
