//! Stops and snoozes the caller's alarm. These calls name no room, because alarms are in the
//! personal one.

use jam_people::Requester;
use jam_proto::wire::log::v1::change_schedule::Kind;
use jam_proto::wire::v1::AlarmReply;
use tonic::Response;

use super::{Reply, ScheduleService};

impl ScheduleService {
    /// Commits a stop or a snooze, and replies with the alarm as it is afterwards.
    pub(super) async fn change_alarm(
        &self,
        who: &Requester,
        request: String,
        kind: Kind,
    ) -> Reply<AlarmReply> {
        let person = who.account()?;
        let changes = &self.queueing.changes;
        let state = changes.current().await?;

        let Some(code) = state.personal_room(person).map(|room| room.code().to_string()) else {
            return Ok(Response::new(AlarmReply::default()));
        };

        let no_user = "";
        let edit = self.begin(who, &code, no_user, request).await?;
        changes.commit(edit.operation(kind, changes.people.now_unix())).await?;

        let now = changes.clock.now();
        let alarm = changes
            .group
            .read(|state| state.schedules().alarm_of(state.core(), state.speakers(), person, now));
        Ok(Response::new(AlarmReply { alarm }))
    }
}
