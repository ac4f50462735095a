//! The default room follows this machine's speaker to an alarm, so that `jam pause` silences it.
//! Nobody chose that room, so the party is the default again once the alarm is over.

use jam_commands::common::view::View;
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_proto::wire::v1 as wire;

use super::party::Party;

/// Where this machine's speaker is.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Whereabouts {
    #[default]
    Party,
    /// An alarm has taken it from the party to the room with this code.
    Alarm(String),
    Elsewhere,
}

/// The result of one poll.
pub(super) struct Seen<'a> {
    pub speaker_room: &'a str,
    pub party: &'a str,
    /// The owner's alarm that rings or is snoozed.
    pub alarm: Option<&'a wire::Alarm>,
    /// The owner's rooms.
    pub rooms: &'a [wire::RoomSummary],
}

impl Whereabouts {
    /// Returns the room of an alarm whose music has just ended.
    pub fn update(&mut self, seen: &Seen<'_>) -> Option<String> {
        let room = seen.speaker_room;
        let has_alarm = seen.alarm.is_some_and(|alarm| alarm.room == room);
        let summary = seen.rooms.iter().find(|listed| listed.code == room);
        let is_playing = summary.is_some_and(|listed| listed.playing && listed.entries > 0);
        let is_visiting = matches!(&*self, Self::Alarm(code) if code.as_str() == room);
        if is_visiting && (has_alarm || is_playing) {
            return None;
        }

        *self = if room == seen.party {
            Self::Party
        } else if has_alarm && *self == Self::Party {
            Self::Alarm(room.to_owned())
        } else {
            Self::Elsewhere
        };
        is_visiting.then(|| room.to_owned())
    }
}

/// Makes the party the default room, unless the user has chosen another since the alarm began.
pub(super) async fn restore_default(party: &Party<'_>, alarm_room: &str) -> Result<(), Failure> {
    let default = Target::find(&party.user, None).await?;
    if default.room.as_str() != alarm_room {
        return Ok(());
    }

    // Viewing the room makes it the default.
    let mut target = Target::new(&party.user, default.cluster, party.room.clone());
    View::of(&mut target).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Copy, PartialEq)]
    enum Bedroom {
        Silent,
        Playing,
        Alarm,
    }

    fn poll(place: &mut Whereabouts, speaker_room: &str, bedroom: Bedroom) -> Option<String> {
        let alarm = wire::Alarm { room: "bedroom".into(), ..Default::default() };
        let alarm = (bedroom == Bedroom::Alarm).then_some(&alarm);
        let playing = bedroom == Bedroom::Playing;
        let rooms = [wire::RoomSummary {
            code: "bedroom".into(),
            playing,
            entries: 1,
            ..Default::default()
        }];
        place.update(&Seen { speaker_room, party: "party", alarm, rooms: &rooms })
    }

    #[test]
    fn an_alarm_is_over_once_when_its_music_has_stopped() {
        let mut place = Whereabouts::default();
        assert_eq!(poll(&mut place, "party", Bedroom::Alarm), None);
        assert_eq!(poll(&mut place, "bedroom", Bedroom::Alarm), None);
        assert_eq!(poll(&mut place, "bedroom", Bedroom::Playing), None);
        assert_eq!(poll(&mut place, "bedroom", Bedroom::Silent).as_deref(), Some("bedroom"));
        assert_eq!(poll(&mut place, "bedroom", Bedroom::Silent), None);
    }

    #[test]
    fn a_room_that_the_user_chose_stays_the_default_after_an_alarm() {
        let mut place = Whereabouts::default();
        for bedroom in [Bedroom::Playing, Bedroom::Alarm, Bedroom::Silent] {
            assert_eq!(poll(&mut place, "bedroom", bedroom), None);
        }
    }
}
