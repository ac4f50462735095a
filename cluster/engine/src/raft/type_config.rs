//! Openraft's two type configurations, which differ only in their runtime.
//!
//! A node runs on [`PacedTypes`]. The public adapters default to [`Types`], whose runtime is part
//! of the released API.

use openraft::RaftTypeConfig;
use openraft::type_config::alias::{LeaderIdOf, PayloadOf};

use super::runtime::PacedRuntime;
use super::types::{Answer, Entry, PeerNode, Proposal, Types, Vote};

openraft::declare_raft_types!(
    /// [`Types`] with timeouts that follow the measured round trips.
    pub(crate) PacedTypes:
        D = Proposal,
        R = Answer,
        NodeId = u64,
        Node = PeerNode,
        LeaderId = LeaderIdOf<Types>,
        AsyncRuntime = PacedRuntime,
);

/// Jam's data types on some runtime. It is `pub` because public types use it as a bound.
pub trait TypeConfig:
    RaftTypeConfig<
        D = Proposal,
        R = Answer,
        NodeId = u64,
        Node = PeerNode,
        Term = u64,
        LeaderId = LeaderIdOf<Types>,
        Vote = Vote,
        Payload = PayloadOf<Types>,
        Entry = Entry,
    >
{
    /// Whether the runtime can honor a longer lease than the configured one.
    const IS_PACED: bool;
}

impl TypeConfig for Types {
    const IS_PACED: bool = false;
}

impl TypeConfig for PacedTypes {
    const IS_PACED: bool = true;
}
