//! Checks of node ids, and the choice of the member that loses its node id when an operator
//! replaces it.

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::Member;
use jam_proto::limits::NODE_ID_MAX;

/// Refuses a number that is not a node id. The higher numbers are the Raft ids of replacements,
/// each of which is used once.
pub fn check_node_id(node_id: u64) -> Result<(), ApiError> {
    if (1..=NODE_ID_MAX).contains(&node_id) {
        return Ok(());
    }
    Err(ApiError::bad_request(format!(
        "{node_id} is not a valid node id: ids are 1 to {NODE_ID_MAX}, the --id of each jamd; `jam cluster members` lists them"
    )))
}

/// The refusal for a node id that no member has.
pub fn no_such_node(node_id: u64) -> ApiError {
    ApiError::NodeUnknown(format!("there is no node {node_id}; `jam cluster members` lists them"))
}

/// Returns the member that holds a node id. `latest` is the Raft id that the log last assigned to
/// that node id.
///
/// A replacement that has started with a data folder is the holder, whether it has voted or not. If
/// its disk is lost too, it is replaced in turn. A replacement that has not started yet is not
/// replaced. The holder is then the previous member, and a request to replace that one returns the
/// Raft id that is already waiting.
pub fn holder(node_id: u64, latest: Option<u64>, members: &[Member]) -> Option<&Member> {
    let started = members.iter().find(|member| latest == Some(member.id));
    started.or_else(|| members.iter().find(|member| member.node_id == node_id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_engine::raft::addresses::Addresses;

    fn member(id: u64, node_id: u64, voter: bool) -> Member {
        let addresses = Addresses::one(format!("127.0.0.1:{id}"));
        Member { id, node_id, addresses, voter, matched: None, alive: None }
    }

    fn holder_id(latest: Option<u64>, members: &[Member]) -> Option<u64> {
        holder(3, latest, members).map(|member| member.id)
    }

    #[test]
    fn the_latest_replacement_that_has_started_holds_the_node_id() {
        let mut members = vec![member(1, 1, true), member(2, 2, true), member(3, 3, true)];
        assert_eq!(holder_id(None, &members), Some(3));
        assert_eq!(holder_id(Some(100), &members), Some(3), "100 waits for a folder");

        members.push(member(100, 3, false));
        assert_eq!(holder_id(Some(100), &members), Some(100), "it was lost before it voted");
        assert_eq!(holder_id(Some(101), &members), Some(3), "101 waits for a folder");

        let voting = [member(1, 1, true), member(100, 3, true)];
        assert_eq!(holder_id(Some(100), &voting), Some(100));
        assert_eq!(holder(4, None, &members), None);
    }
}
