//! The commands with which a room's owner sets things up in advance.

pub mod announce;
mod show;
pub mod times;
pub mod wall;

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use tokio::time::timeout;

use crate::common::once;

const PEEK_TIMEOUT: Duration = Duration::from_secs(2);

/// The schedule of one room.
struct Editor<'a> {
    options: &'a Options,
    target: Target,
    room: String,
    user: String,
    output: Output,
}

/// A change. Its room, user and request id are filled in when it is sent.
#[derive(Clone, Debug)]
enum Change {
    Save(wire::WeeklyTime),
    Announce(wire::AnnounceRequest),
    Remove(u64),
    Dismiss(u64),
    Wall(String),
}

/// What closing a room would delete of its schedule.
#[derive(Default)]
pub(crate) struct AtStake {
    /// One for each time, each announcement and the wall's text.
    pub lines: Vec<String>,
    pub has_times: bool,
    /// It has times that would pass to the next personal room.
    pub has_alarms: bool,
}

/// Empty if the user cannot read the schedule.
pub(crate) async fn at_stake(options: &Options, target: &Target) -> AtStake {
    let Some(mut schedule) = peek(options, target).await else { return AtStake::default() };
    let has_alarms = schedule.keeps_times && !schedule.times.is_empty();
    if has_alarms {
        schedule.times.clear();
    }
    AtStake { lines: show::lines(&schedule), has_times: !schedule.times.is_empty(), has_alarms }
}

/// What to tell an owner who hands the room over. They cannot read its times afterwards.
pub(crate) async fn handover_warning(options: &Options, target: &Target) -> Option<String> {
    let schedule = peek(options, target).await?;
    let first = schedule.times.iter().find(|time| !time.off)?;
    Some(format!(
        "the room's scheduled times do not fire until its new owner takes them over, as with `jam schedule on {}`",
        first.id
    ))
}

/// For a hint, so it neither fails nor takes long.
async fn peek(options: &Options, target: &Target) -> Option<wire::RoomSchedule> {
    let user = options.user().unwrap_or_default();
    let asked = wire::ShowScheduleRequest { room: target.room.to_string(), user };
    let mut cluster = target.cluster.clone();
    let asking = cluster.ask("the schedule", async |node, _| {
        node.service(ScheduleClient::new).show(asked.clone()).await
    });
    timeout(PEEK_TIMEOUT, asking).await.ok()?.ok()
}

impl<'a> Editor<'a> {
    fn new(options: &'a Options, target: Target) -> Result<Self, Failure> {
        let room = target.room.to_string();
        Ok(Self { options, target, room, user: options.user()?, output: options.output() })
    }

    async fn read(&mut self) -> Result<wire::RoomSchedule, Failure> {
        let asked = wire::ShowScheduleRequest { room: self.room.clone(), user: self.user.clone() };
        let asking = self.target.cluster.ask("the schedule", async |node, _| {
            node.service(ScheduleClient::new).show(asked.clone()).await
        });
        asking.await
    }

    async fn send(&mut self, change: Change) -> Result<wire::ScheduleReply, Failure> {
        let Self { options, target, room, user, .. } = self;
        let content = (room.clone(), change.clone());
        let user = user.clone();
        let sending = once::change(
            options,
            &mut target.cluster,
            "the schedule",
            &content,
            async |node, request| {
                let mut client = node.service(ScheduleClient::new);
                let (room, change) = content.clone();
                let user = user.clone();
                match change {
                    Change::Save(time) => {
                        let time = Some(time);
                        client.save_time(wire::SaveTimeRequest { room, time, request, user }).await
                    }
                    Change::Announce(asked) => {
                        client
                            .announce(wire::AnnounceRequest { room, request, user, ..asked })
                            .await
                    }
                    Change::Remove(id) => {
                        client.remove(wire::UnscheduleRequest { room, id, request, user }).await
                    }
                    Change::Dismiss(through) => {
                        let asked = wire::DismissMissesRequest { room, through, request, user };
                        client.dismiss(asked).await
                    }
                    Change::Wall(text) => {
                        let asked = wire::WallTextRequest { room, text, request, user };
                        client.set_wall_text(asked).await
                    }
                }
            },
        );
        sending.await
    }
}

fn unknown(what: &str, number: u64) -> Failure {
    let message = format!("this room has no {what} {number}; `jam schedule` lists them");
    Failure::refused(ErrorCode::ItemUnknown, message)
}
