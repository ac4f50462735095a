//! The commands of operators.

use clap::Subcommand;
use jam_proto::ids::TrackId;

use super::certs::CertsArgs;

/// `jam cluster`
#[derive(Subcommand, Debug, Clone)]
pub enum ClusterVerb {
    /// Show which node leads, and the state of each node
    ///
    /// It works without a quorum. LOG is the size of a node's Raft store, FREE the space on its disk, MISSING the files of songs that
    /// it lacks, CLOCK how far it may be from the leader's time, and RTT the round trip from the node that was asked.
    #[command(after_help = "Example:\n  jam cluster status --json")]
    Status,
    /// List the nodes, one a line
    #[command(alias = "nodes", after_help = "Example:\n  jam cluster members")]
    Members,
    /// Say what is wrong with the cluster and what to do about it, the most urgent first
    ///
    /// It ends with 1 if it finds an error, and with 0 if it finds only warnings.
    #[command(after_help = "Example:\n  jam cluster check")]
    Check,
    /// Make another node the leader
    #[command(after_help = "Examples:\n  jam cluster transfer\n  jam cluster transfer 2")]
    Transfer {
        /// The new leader [default: the most up-to-date one]
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        to: Option<u64>,
    },
    /// Replace a node whose disk was lost; it comes back under a new node id
    #[command(after_help = "Example:\n  jam cluster replace 3")]
    Replace {
        /// The node whose disk was lost
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
    },
    /// Raise the feature level of the cluster, once every node runs a build that supports it
    ///
    /// The leader does this by itself within a second, unless a node is down or runs with a lower --level-max.
    #[command(after_help = "Examples:\n  jam cluster raise\n  jam cluster raise --force")]
    Raise {
        /// Don't wait for nodes that are down; upgrade them before you start them again
        #[arg(long)]
        force: bool,
    },
    /// List the songs whose files the nodes have lost, or mark one as lost
    #[command(after_help = "Examples:\n  jam cluster songs\n  jam cluster songs --lost 9f2c…")]
    Songs {
        /// Mark this song as lost, even if a node is down that may have it. Rooms skip the song, and new nodes vote without it,
        /// until somebody adds the file again
        #[arg(long, value_name = "SONG", value_parser = song)]
        lost: Option<TrackId>,
    },
    /// Make a node write a snapshot of its state now
    #[command(after_help = "Example:\n  jam cluster snapshot")]
    Snapshot,
    /// Make the certificates by which nodes know each other, and which clients trust with --ca
    ///
    /// A new folder gets a CA, which is valid for ten years, and a certificate and a key for each node. In a folder that
    /// has a CA, further nodes get theirs from it.
    #[command(
        after_help = "Examples:\n  jam cluster certs --out certs --cluster-name home --nodes 1=host1,2=host2,3=host3\n  jam cluster certs --out certs --nodes 4=host4,4=10.0.0.4\n  jam cluster certs --out certs --renew"
    )]
    Certs(CertsArgs),
}

impl ClusterVerb {
    pub(super) fn changes_something(&self) -> bool {
        !matches!(self, Self::Status | Self::Members | Self::Check | Self::Songs { lost: None })
    }
}

/// A song's id, as `jam cluster songs` shows it.
fn song(text: &str) -> Result<TrackId, String> {
    let wrong = || "must be a song's id: 64 hex digits".to_owned();
    let hash = blake3::Hash::from_hex(text).map_err(|_| wrong())?;
    Ok(TrackId(*hash.as_bytes()))
}
