//! Looks for members where `--peers` says that they are, when they do not answer where the membership says.
//!
//! A member that has moved tells the leader ([`super::moved`]), and the leader commits its new address. But electing a leader
//! takes a majority that finds each other: nodes that have all moved would never get there by the membership alone. So a
//! node that hears no majority tries the flags. Whoever answers there counts as the member only if it has its data folder.

use std::sync::Weak;
use std::time::Duration;

use jam_proto::wire::peer::v1::HelloRequest;

use super::GroupConfig;
use crate::disk::identity::Identity;
use crate::raft::handle::PacedHandle;
use crate::raft::link::{RaftChannels, Traffic};
use crate::raft::types::PeerNode;

/// Between two rounds.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// For one answer.
const ASK_TIMEOUT: Duration = Duration::from_secs(1);

/// Looks for as long as Raft runs.
pub(super) struct Seeker {
    pub(super) config: GroupConfig,
    pub(super) own: Identity,
    pub(super) links: RaftChannels,
}

impl Seeker {
    pub(super) async fn run(self, raft: Weak<PacedHandle>) {
        while let Some(handle) = raft.upgrade() {
            let members = if handle.lacks_majority() { handle.members() } else { Vec::new() };
            drop(handle);
            for (id, member) in members {
                self.seek(id, &member).await;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Has a member called where `--peers` says, if it answers there alone.
    async fn seek(&self, id: u64, member: &PeerNode) {
        let known = &member.addresses.peers;
        let Some(told) = self.config.peers.get(&member.place) else { return };
        if self.own.node == Some(id) || told == known {
            return;
        }
        if !self.answers(known, member).await && self.answers(told, member).await {
            let is_news = self.links.call_instead(id, known, told);
            if is_news {
                tracing::info!(
                    node = member.place,
                    known,
                    told,
                    "a member answers at its address in --peers; using that address until the leader records it"
                );
            }
        }
    }

    /// Whether the member answers at an address, and no other node.
    async fn answers(&self, address: &str, member: &PeerNode) -> bool {
        let incarnation = self.own.incarnation.0.to_vec().into();
        let hello = HelloRequest { place: self.own.place, incarnation, ..HelloRequest::default() };
        let asked = async {
            let mut client = self.links.client(address, Traffic::Quick)?;
            client.hello(self.links.request(hello, ASK_TIMEOUT)).await
        };
        let answer = tokio::time::timeout(ASK_TIMEOUT, asked).await;
        answer.is_ok_and(|answer| {
            answer.is_ok_and(|answer| answer.get_ref().incarnation[..] == member.incarnation[..])
        })
    }
}
