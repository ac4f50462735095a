//! Tracks the requests on a stream of log entries that have no response yet.
//!
//! Openraft treats a response that acknowledges the log up to X as the response to all requests
//! that end at or before X, and counts the leader as heard when the last of those was sent. But the
//! next request may end at X too, if it has no entries and only carries the commit index. A leader
//! that was paused for seconds sends such a request before it reads the old responses. It would
//! then rely on a lease that nobody granted, and on reads that no majority confirmed. So a response
//! is held back while a later request that it would also cover is in flight.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use openraft::raft::{AppendEntriesRequest, StreamAppendResult};

use super::types::{LogId, Types};
use crate::task::lock;

/// The last log id of each request in flight, in order. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct InFlight(Arc<Mutex<VecDeque<Option<LogId>>>>);

impl InFlight {
    /// Records that a request is being sent.
    pub fn record_request(&self, request: &AppendEntriesRequest<Types>) {
        let last = request.entries.last().map(|entry| entry.log_id);
        lock(&self.0).push_back(last.or(request.prev_log_id));
    }

    /// Records the response to the oldest request, and returns whether it may be passed to
    /// openraft.
    pub fn record_response(&self, answer: &StreamAppendResult<Types>) -> bool {
        let mut requests = lock(&self.0);
        requests.pop_front();
        match answer {
            Ok(matching) => requests.front().is_none_or(|next| next > matching),
            Err(_) => true,
        }
    }

    /// Returns whether no request is in flight.
    pub fn is_empty(&self) -> bool {
        lock(&self.0).is_empty()
    }
}

#[cfg(test)]
mod tests {
    use openraft::entry::RaftEntry;
    use openraft::raft::StreamAppendError;

    use super::super::types::{Entry, Types, Vote};
    use super::*;

    fn at(index: u64) -> LogId {
        LogId::new(1.into(), index)
    }

    /// Returns a request with the entries after `prev`, up to `last`.
    fn request(prev: u64, last: u64) -> AppendEntriesRequest<Types> {
        let entry = |index| Entry::new_blank(at(index));
        AppendEntriesRequest {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(at(prev)),
            entries: (prev + 1..=last).map(entry).collect(),
            leader_commit: None,
        }
    }

    #[test]
    fn an_answer_waits_for_the_request_that_it_would_answer_as_well() {
        let in_flight = InFlight::default();
        in_flight.record_request(&request(4, 7));
        in_flight.record_request(&request(7, 7));
        in_flight.record_request(&request(7, 9));
        assert!(!in_flight.record_response(&Ok(Some(at(7)))), "the empty one is open");
        assert!(in_flight.record_response(&Ok(Some(at(7)))));
        assert!(!in_flight.is_empty());
        assert!(in_flight.record_response(&Ok(Some(at(9)))));
        assert!(in_flight.is_empty());
    }

    #[test]
    fn a_refusal_waits_for_nothing() {
        let in_flight = InFlight::default();
        in_flight.record_request(&request(7, 7));
        in_flight.record_request(&request(7, 7));
        assert!(in_flight.record_response(&Err(StreamAppendError::HigherVote(Vote::new(2, 2)))));
    }
}
