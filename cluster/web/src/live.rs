//! A room's live sound as a page sees it.

use jam_proto::live::{Hold, Live};
use jam_proto::phrase::Phrase;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::FailedLive;
use serde::Serialize;

use super::messages::Person;

#[derive(Serialize)]
pub(super) struct LiveView {
    stream: u64,
    kind: &'static str,
    name: String,
    by: Person,
    delay_ms: u32,
    from_ns: i64,
    until_ns: Option<i64>,
    hold: Option<&'static str>,
}

/// Why the room's last live sound ended by itself.
#[derive(Serialize)]
pub(super) struct LiveFailure {
    name: String,
    problem: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    problem_phrase: Option<Phrase>,
    at_ns: i64,
}

impl From<&Live> for LiveView {
    fn from(live: &Live) -> Self {
        Self {
            stream: live.stream.0,
            kind: live.kind.as_str(),
            name: live.name.clone(),
            by: (&live.by).into(),
            delay_ms: live.delay_ms,
            from_ns: live.from.as_nanos(),
            until_ns: live.until.map(SharedTime::as_nanos),
            hold: live.hold.map(Hold::as_str),
        }
    }
}

impl From<&FailedLive> for LiveFailure {
    fn from(failed: &FailedLive) -> Self {
        let at_ns = SharedTime(failed.at).as_nanos();
        let problem_phrase = Phrase::from_wire(&failed.problem_phrase);
        Self { name: failed.name.clone(), problem: failed.problem.clone(), problem_phrase, at_ns }
    }
}
