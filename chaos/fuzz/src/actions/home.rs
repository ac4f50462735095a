//! Clips that play at once, stations, and the weekly times that start a room.

use arbitrary::Arbitrary;
use jam_proto::ids::RoomCode;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::WeeklyTime;
use log::change_live::Kind as Live;
use log::change_schedule::Kind as Schedule;
use log::library_change::Kind;

use super::song;

/// When every time is due. Times are saved a minute earlier.
const DUE_UNIX: i64 = 1_798_786_800;

/// A change of a room's live sound or of its schedule. Times are counted from 0.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub enum HomeAction {
    PlayClip { song: u8 },
    EndInterruption { ahead_ms: u16 },
    StartStation,
    EndLive,
    SaveStart { once: bool },
    Fire { time: u8, date: u8 },
    StopAlarm,
    SnoozeAlarm { minutes: u8 },
}

impl HomeAction {
    /// Turns the fuzzer's choice into a change for the log. `now` is the leader's time, in flicks.
    pub(super) fn kind(self, room: &RoomCode, now: i64) -> Kind {
        match self {
            Self::PlayClip { song: number } => {
                let clip = log::PlayClip { track: song(number).to_wire(), title: String::new() };
                live(room, Live::PlayClip(clip))
            }
            Self::EndInterruption { ahead_ms } => {
                let at = now.saturating_add(Flicks::from_millis(ahead_ms.into()).0);
                live(room, Live::EndInterruption(at))
            }
            Self::StartStation => {
                let start = log::StartLive {
                    kind: "station".into(),
                    name: "Jazz".into(),
                    url: "https://radio.example/jazz".into(),
                    delay_ms: 2500,
                    sealed: None,
                };
                live(room, Live::Start(start))
            }
            Self::EndLive => live(room, Live::End(true)),
            Self::SaveStart { once } => {
                let time = WeeklyTime {
                    days: vec![5],
                    zone: "UTC".into(),
                    action: "start".into(),
                    once,
                    ..Default::default()
                };
                schedule(room, DUE_UNIX - 60, Schedule::SaveTime(time))
            }
            Self::Fire { time, date } => {
                let fire = log::FireTime {
                    id: u64::from(time % 3) + 1,
                    date: date.into(),
                    due_unix: DUE_UNIX,
                    read_at: now,
                    ..Default::default()
                };
                schedule(room, DUE_UNIX, Schedule::Fire(fire))
            }
            Self::StopAlarm => schedule(room, DUE_UNIX, Schedule::StopAlarm(0)),
            Self::SnoozeAlarm { minutes } => {
                let snooze = log::SnoozeAlarm { time: 0, minutes: minutes.into() };
                schedule(room, DUE_UNIX, Schedule::SnoozeAlarm(snooze))
            }
        }
    }
}

fn live(room: &RoomCode, kind: Live) -> Kind {
    let room = room.to_string();
    Kind::ChangeLive(log::ChangeLive { room, kind: Some(kind), ..Default::default() })
}

fn schedule(room: &RoomCode, now_unix: i64, kind: Schedule) -> Kind {
    Kind::ChangeSchedule(log::ChangeSchedule { room: room.to_string(), now_unix, kind: Some(kind) })
}
