//! The commands with which a room's owner schedules music, announcements and the wall's text.

pub mod alarm;
pub mod announce;
mod show;
pub mod times;
pub mod wall;

use std::time::Duration;

use jam_listener::error::{Failure, is_refusal};
use jam_listener::net::connection::NodeClient;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use tokio::time::timeout;
use tonic::{Response, Status};

use crate::common::once;

const PEEK_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads and edits the schedule of one room.
struct Editor<'a> {
    options: &'a Options,
    target: Target,
    room: String,
    user: String,
    output: Output,
}

/// A change of the schedule. Its room, user and request id are filled in when it is sent.
#[derive(Clone, Debug)]
enum Change {
    Save(wire::WeeklyTime),
    Announce(wire::AnnounceRequest),
    Remove(u64),
    Dismiss(u64),
    Wall(String),
}

/// The parts of a room's schedule that closing the room would delete.
#[derive(Default)]
pub(crate) struct ClosingImpact {
    /// One line for each time, each announcement and the wall's text.
    pub lines: Vec<String>,
    /// Whether scheduled times would be deleted.
    pub has_times: bool,
    /// Whether the room has times that would pass to the next personal room instead.
    pub has_alarms: bool,
    /// Why the schedule is unknown. The room may then have times.
    pub failure: Option<Failure>,
}

/// Reads what closing the room would delete. The result is empty if the user may not read the
/// schedule, or the cluster has none.
pub(crate) async fn closing_impact(options: &Options, target: &Target) -> ClosingImpact {
    impact_of(peek(options, target).await)
}

fn impact_of(read: Result<wire::RoomSchedule, Failure>) -> ClosingImpact {
    let mut schedule = match read {
        Ok(schedule) => schedule,
        Err(failure) if is_refusal(&failure) => return ClosingImpact::default(),
        Err(failure) => {
            return ClosingImpact { failure: Some(failure), ..ClosingImpact::default() };
        }
    };

    let has_alarms = schedule.keeps_times && !schedule.times.is_empty();
    if has_alarms {
        schedule.times.clear();
    }
    ClosingImpact {
        lines: show::lines(&schedule),
        has_times: !schedule.times.is_empty(),
        has_alarms,
        failure: None,
    }
}

/// The warning for an owner who hands the room over, if it has an active time. They cannot read its
/// times afterwards.
pub(crate) async fn handover_warning(options: &Options, target: &Target) -> Option<String> {
    let schedule = match peek(options, target).await {
        Ok(schedule) => schedule,
        Err(failure) if is_refusal(&failure) => return None,
        Err(_) => return Some(
            "if the room has scheduled times, they do not fire until its new owner takes them over"
                .to_owned(),
        ),
    };

    let first = schedule.times.iter().find(|time| !time.off)?;
    Some(format!(
        "the room's scheduled times do not fire until its new owner takes them over, as with `jam schedule on {}`",
        first.id
    ))
}

/// Reads the schedule for another command, which must not wait long for it.
async fn peek(options: &Options, target: &Target) -> Result<wire::RoomSchedule, Failure> {
    let user = options.user().unwrap_or_default();
    let request = wire::ShowScheduleRequest { room: target.room.to_string(), user };
    let mut cluster = target.cluster.clone();
    let asking = cluster.ask("the schedule", async |node, _| {
        node.service(ScheduleClient::new).show(request.clone()).await
    });
    let answer = timeout(PEEK_TIMEOUT, asking).await;
    answer.map_err(|_| Failure::refused(ErrorCode::Timeout, "the node did not answer in time"))?
}

impl<'a> Editor<'a> {
    fn new(options: &'a Options, target: Target) -> Result<Self, Failure> {
        let room = target.room.to_string();
        Ok(Self { options, target, room, user: options.user()?, output: options.output() })
    }

    async fn read(&mut self) -> Result<wire::RoomSchedule, Failure> {
        let request =
            wire::ShowScheduleRequest { room: self.room.clone(), user: self.user.clone() };
        let asking = self.target.cluster.ask("the schedule", async |node, _| {
            node.service(ScheduleClient::new).show(request.clone()).await
        });
        asking.await
    }

    /// Applies a change at most once.
    async fn send(&mut self, change: Change) -> Result<wire::ScheduleReply, Failure> {
        let content = (self.room.clone(), change);
        let user = self.user.clone();
        let cluster = &mut self.target.cluster;
        let sending =
            once::change(self.options, cluster, "the schedule", &content, async |node, request| {
                let (room, change) = content.clone();
                change.send_to(node, room, user.clone(), request).await
            });
        sending.await
    }
}

impl Change {
    /// Makes one attempt at a node, with the request id `request`.
    async fn send_to(
        self,
        node: NodeClient,
        room: String,
        user: String,
        request: String,
    ) -> Result<Response<wire::ScheduleReply>, Status> {
        let mut client = node.service(ScheduleClient::new);

        match self {
            Self::Save(time) => {
                let time = Some(time);
                client.save_time(wire::SaveTimeRequest { room, time, request, user }).await
            }
            Self::Announce(announcement) => {
                client.announce(wire::AnnounceRequest { room, request, user, ..announcement }).await
            }
            Self::Remove(id) => {
                client.remove(wire::UnscheduleRequest { room, id, request, user }).await
            }
            Self::Dismiss(through) => {
                client.dismiss(wire::DismissMissesRequest { room, through, request, user }).await
            }
            Self::Wall(text) => {
                client.set_wall_text(wire::WallTextRequest { room, text, request, user }).await
            }
        }
    }
}

/// The error for a number that names no time or announcement of the room.
fn unknown(what: &str, number: u64) -> Failure {
    let message = format!("this room has no {what} {number}; `jam schedule` lists them");
    Failure::refused(ErrorCode::ItemUnknown, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_is_unknown_after_a_timeout_and_empty_after_a_refusal() {
        let is_unknown = |code| impact_of(Err(Failure::refused(code, "no"))).failure.is_some();
        assert!(is_unknown(ErrorCode::Timeout));
        assert!(!is_unknown(ErrorCode::Forbidden));
    }
}
