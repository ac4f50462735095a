//! `jam alarm`: the schedule of the personal room, whichever room is the default.

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::{dates, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use jam_proto::wire::v1::{self as wire, Alarm};
use jam_screen::commands::JobKind;
use serde_json::json;

use super::times::{StartArgs, TimeVerb};
use super::{Editor, show};
use crate::common::once;
use crate::common::run::{Context, Run};

/// Set, stop or snooze an alarm, or list your alarms
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam alarm set 7:00 Morning --days weekdays\n  jam alarm snooze\n  jam alarm stop\n  jam alarm\n\nAlarms play in your personal room. This command does not change the default room."
)]
pub struct AlarmArgs {
    #[command(subcommand)]
    verb: Option<AlarmVerb>,
}

#[derive(Subcommand, Debug)]
enum AlarmVerb {
    /// Add an alarm
    #[command(
        after_help = "Examples:\n  jam alarm set 7:00 Morning --days weekdays --on Bedroom --speaker-volume 30\n  jam alarm set 5:30 --shuffle --once"
    )]
    Set(StartArgs),
    /// Silence the alarm that rings, or cancel its snooze
    #[command(after_help = "Example:\n  jam alarm stop")]
    Stop,
    /// Silence the alarm that rings, and have it ring again
    #[command(after_help = "Examples:\n  jam alarm snooze\n  jam alarm snooze 20")]
    Snooze {
        /// After how many minutes, from 1 to 60 [default: 9]
        #[arg(value_parser = clap::value_parser!(u32).range(1..=60))]
        minutes: Option<u32>,
    },
    /// Keep an alarm, but stop it from ringing
    #[command(after_help = "Example:\n  jam alarm off 2")]
    Off {
        /// Its number in `jam alarm`
        number: u64,
    },
    /// Let an alarm ring again
    #[command(after_help = "Example:\n  jam alarm on 2")]
    On {
        /// Its number in `jam alarm`
        number: u64,
    },
    /// Remove an alarm
    #[command(after_help = "Example:\n  jam alarm remove 2")]
    Remove {
        /// Its number in `jam alarm`
        number: u64,
    },
}

impl AlarmVerb {
    fn number(&self) -> Option<u64> {
        match self {
            Self::Off { number } | Self::On { number } | Self::Remove { number } => Some(*number),
            Self::Set(_) | Self::Stop | Self::Snooze { .. } => None,
        }
    }
}

impl Run for AlarmArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let mut cluster = connect(options).await?;
        if let Some(AlarmVerb::Off { number } | AlarmVerb::Remove { number }) = &self.verb {
            silence(options, &mut cluster, *number).await?;
        }

        let number = self.verb.as_ref().and_then(AlarmVerb::number);
        let verb = match self.verb {
            None => return list(options, cluster).await,
            Some(AlarmVerb::Stop) => return stop(options, cluster).await,
            Some(AlarmVerb::Snooze { minutes }) => return snooze(options, cluster, minutes).await,
            Some(AlarmVerb::Set(start)) => TimeVerb::Start(start),
            Some(AlarmVerb::Off { number }) => TimeVerb::Off { number },
            Some(AlarmVerb::On { number }) => TimeVerb::On { number },
            Some(AlarmVerb::Remove { number }) => TimeVerb::Remove { number },
        };

        let mut editor = personal_schedule(options, cluster).await?;
        let outcome = editor.run_verb(verb).await;
        let is_unknown = matches!(&outcome, Err(why) if why.code() == ErrorCode::ItemUnknown);
        if is_unknown && let Some(number) = number {
            expect_alarm(&mut editor, number).await?;
        }
        outcome
    }

    fn changes_something(&self) -> bool {
        self.verb.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn connect(options: &Options) -> Result<ClusterConnection, Failure> {
    if options.is_room_typed {
        let advice = "alarms play in your personal room; for another room, use `jam schedule`";
        return Err(Failure::Usage(advice.to_owned()));
    }
    if options.login.is_none() {
        let why = "alarms belong to an account; run `jam login`, or use `jam schedule`";
        let why = options.stopped_party().unwrap_or_else(|| why.to_owned());
        return Err(Failure::refused(ErrorCode::Unauthenticated, why));
    }
    options.find().await
}

async fn personal_schedule(
    options: &Options,
    mut cluster: ClusterConnection,
) -> Result<Editor<'_>, Failure> {
    let asking = cluster.ask("your personal room", async |node, _| {
        node.speakers().personal_room(wire::PersonalRoomRequest {}).await
    });
    let room = RoomCode::parse(&asking.await?.room)?;
    Editor::new(options, Target::for_one_command(cluster, room))
}

/// Refuses a number that no alarm has. The schedule's own refusal leads to `jam schedule`, which
/// shows the default room instead of the alarms.
async fn expect_alarm(editor: &mut Editor<'_>, number: u64) -> Result<(), Failure> {
    if editor.read().await?.times.iter().any(|time| time.id == number) {
        return Ok(());
    }
    let message = format!("you have no alarm {number}; `jam alarm` lists them");
    Err(Failure::refused(ErrorCode::ItemUnknown, message))
}

/// The alarm that rings, or else the snoozed one that is due first.
async fn current(cluster: &mut ClusterConnection) -> Result<Option<Alarm>, Failure> {
    let listing = cluster.ask("your alarm", async |node, _| {
        node.speakers().list(wire::ListSpeakersRequest {}).await
    });
    Ok(listing.await?.alarm)
}

async fn list(options: &Options, mut cluster: ClusterConnection) -> Result<(), Failure> {
    let alarm = current(&mut cluster).await?;
    let schedule = personal_schedule(options, cluster).await?.read().await?;

    let mut lines = show::lines(&schedule);
    lines.extend(schedule.misses.iter().map(jam_listener::print::schedule::miss));
    lines.extend(alarm.as_ref().map(describe));
    if lines.is_empty() {
        lines.push("you have no alarms; `jam alarm set 7:00 --shuffle` adds one".to_owned());
    }

    let output = options.output();
    let object = || json!({"alarm": alarm, "times": schedule.times, "misses": schedule.misses});
    output.show(object, || lines.join("\n"));
    for warning in schedule.times.iter().flat_map(|time| show::warnings(time, &schedule)) {
        output.warn(&warning);
    }
    Ok(())
}

async fn stop(options: &Options, mut cluster: ClusterConnection) -> Result<(), Failure> {
    let output = options.output();
    let Some(alarm) = current(&mut cluster).await? else {
        output.show(|| json!({"stopped": null}), || "no alarm is ringing".to_owned());
        return Ok(());
    };

    let time = alarm.time;
    send_stop(options, &mut cluster, time, alarm.due_unix).await?;

    let what = if alarm.snoozed_until_unix == 0 { "stopped" } else { "cancelled the snooze of" };
    output.show(|| json!({"stopped": time}), || format!("{what} alarm {time}"));
    Ok(())
}

/// Ends the ringing or the snooze of one alarm. Turning it off would not: one that rings once is
/// off already by then.
async fn silence(
    options: &Options,
    cluster: &mut ClusterConnection,
    number: u64,
) -> Result<(), Failure> {
    // To the node, 0 means whichever alarm is current.
    match current(cluster).await? {
        Some(alarm) if number != 0 => send_stop(options, cluster, number, alarm.due_unix).await,
        _ => Ok(()),
    }
}

async fn send_stop(
    options: &Options,
    cluster: &mut ClusterConnection,
    time: u64,
    due_unix: i64,
) -> Result<(), Failure> {
    let content = (time, due_unix);
    let sending = once::change(options, cluster, "the stop", &content, async |node, request| {
        node.service(ScheduleClient::new).stop_alarm(wire::StopAlarmRequest { time, request }).await
    });
    sending.await.map(drop)
}

async fn snooze(
    options: &Options,
    mut cluster: ClusterConnection,
    minutes: Option<u32>,
) -> Result<(), Failure> {
    let Some(alarm) = current(&mut cluster).await? else {
        return Err(Failure::refused(ErrorCode::Invalid, "no alarm is ringing"));
    };

    let time = alarm.time;
    let minutes = minutes.unwrap_or_default();
    let content = (time, alarm.due_unix, minutes);
    let sending =
        once::change(options, &mut cluster, "the snooze", &content, async |node, request| {
            let asked = wire::SnoozeAlarmRequest { time, minutes, request };
            node.service(ScheduleClient::new).snooze_alarm(asked).await
        });
    let snoozed = sending.await?.alarm;

    let line = || snoozed.as_ref().map_or_else(|| format!("alarm {time} was stopped"), describe);
    options.output().show(|| json!({"alarm": snoozed}), line);
    Ok(())
}

fn describe(alarm: &Alarm) -> String {
    let Alarm { time, snoozed_until_unix, speakers, .. } = alarm;
    if *snoozed_until_unix != 0 {
        return format!("alarm {time} rings again at {}", dates::minute(*snoozed_until_unix));
    }

    let names = text::clean(&speakers.join(" and "));
    let place = if names.is_empty() { String::new() } else { format!(" on {names}") };
    format!("alarm {time} is ringing{place}; `jam alarm stop` or `jam alarm snooze` silences it")
}
