//! `jam schedule`, `jam announce` and `jam wall`.

mod show;

use std::path::Path;
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use serde_json::json;
use tokio::time::timeout;

use super::{View, stations};
use crate::common::catalog::{Catalog, is_id};
use crate::common::once;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{Options, ScheduleVerb, StartArgs, TimeVerb, When};
use crate::print::output::{Output, unwritten};
use crate::print::{schedule, text};
use crate::songs::order::Plan;
use crate::songs::prepare::Preparer;
use crate::songs::upload::upload;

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

pub(super) async fn run(
    options: &Options,
    verb: ScheduleVerb,
    output: Output,
) -> Result<(), Failure> {
    let target = match verb {
        // An account that has used no room yet sets its alarm in its personal room.
        ScheduleVerb::Schedule { verb: Some(TimeVerb::Start(_)) } => {
            Target::find_to_play(options).await?
        }
        _ => Target::find(options, None).await?,
    };
    let room = target.room.to_string();
    let mut editor = Editor { options, target, room, user: options.user()?, output };
    match verb {
        ScheduleVerb::Schedule { verb } => editor.times(verb.unwrap_or(TimeVerb::List)).await,
        ScheduleVerb::Announce { clip, every, title } => {
            editor.announce(&clip, every, title.unwrap_or_default()).await
        }
        ScheduleVerb::Wall { words, clear } => editor.wall(words.join(" "), clear).await,
    }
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

impl Editor<'_> {
    async fn times(&mut self, verb: TimeVerb) -> Result<(), Failure> {
        let time = match verb {
            TimeVerb::List => {
                show::all(&self.read().await?, self.output);
                return Ok(());
            }
            TimeVerb::Remove { number } => return self.remove(number).await,
            TimeVerb::Dismiss => return self.dismiss().await,
            TimeVerb::Start(args) => self.start(args).await?,
            TimeVerb::LastSong(when) => weekly("last-song", when)?,
            TimeVerb::Pause(when) => weekly("pause", when)?,
            TimeVerb::On { number } => wire::WeeklyTime { off: false, ..self.time(number).await? },
            TimeVerb::Off { number } => wire::WeeklyTime { off: true, ..self.time(number).await? },
        };
        let reply = self.send(Change::Save(time)).await?;
        let schedule = reply.schedule.unwrap_or_default();
        let saved = schedule.times.iter().find(|time| time.id == reply.id).cloned();
        let saved = saved.unwrap_or(wire::WeeklyTime { id: reply.id, ..Default::default() });
        self.output.show(|| json!(saved), || show::time(&saved, &schedule));
        show::warnings(&saved, &schedule).iter().for_each(|warning| self.output.warn(warning));
        // The default room may not be the one that the user has in mind.
        if let Ok(view) = View::of(&mut self.target).await {
            self.output.remark(&format!("saved in {}", text::clean(view.room.name())));
        }
        Ok(())
    }

    /// The id of the music that words stand for.
    async fn music(&self, words: &str) -> Result<String, Failure> {
        if words.replace(' ', "-").eq_ignore_ascii_case(wire::WeeklyTime::DAILY_MIX) {
            return Ok(wire::WeeklyTime::DAILY_MIX.to_owned());
        }
        let mut catalog = Catalog::of(self.options, &self.target)?;
        let best = catalog.search_widely(words, ("", &["genre"]), 0, 1).await?.rows.pop();
        let full_match = best.filter(|row| !row.close);
        // As in `jam play`, a whole title goes first, and then the whole name of a station.
        if full_match.as_ref().is_none_or(|row| row.title.to_lowercase() != words.to_lowercase()) {
            let found = stations::matching(self.options, &mut catalog.cluster, words).await;
            // A guest has no stations.
            let found = found.unwrap_or_default();
            let is_named = found.iter().any(|station| stations::is_named(station, words));
            if is_named || !found.is_empty() && full_match.is_none() {
                return Ok(stations::choose(&found, words)?.id.clone());
            }
        }
        Ok(catalog.best_match(words, "").await?.id)
    }

    async fn start(&self, args: StartArgs) -> Result<wire::WeeklyTime, Failure> {
        let words = args.words.join(" ");
        let list = if words.is_empty() && (args.all || args.shuffle) {
            Selection::Library.to_string()
        } else if words.is_empty() || words == LIKES || is_id(&words) || stations::is_id(&words) {
            words
        } else {
            self.music(&words).await?
        };
        let by_name = |name| wire::ScheduledSpeaker { id: String::new(), name };
        Ok(wire::WeeklyTime {
            list,
            shuffle: args.shuffle,
            speakers: args.speakers.into_iter().map(by_name).collect(),
            volume: args.speaker_volume,
            ..weekly("start", args.when)?
        })
    }

    async fn time(&mut self, number: u64) -> Result<wire::WeeklyTime, Failure> {
        let time = self.read().await?.times.into_iter().find(|time| time.id == number);
        let time = time.ok_or_else(|| unknown("time", number))?;
        // These change by themselves, and would make a second run of this command another request.
        Ok(wire::WeeklyTime { next_unix: 0, fired_unix: 0, ..time })
    }

    async fn remove(&mut self, number: u64) -> Result<(), Failure> {
        self.send(Change::Remove(number)).await?;
        self.output.show(|| json!({"removed": number}), || format!("removed {number}"));
        Ok(())
    }

    /// Only misses that were printed are dismissed, so none is lost unread.
    async fn dismiss(&mut self) -> Result<(), Failure> {
        let misses = self.read().await?.misses;
        misses.iter().for_each(|miss| self.output.show(|| json!(miss), || schedule::miss(miss)));
        match misses.last() {
            None => self.output.remark("no time was missed"),
            Some(_) if unwritten().is_some() => {}
            Some(last) => {
                self.send(Change::Dismiss(last.number)).await?;
                self.output.remark("dismissed");
            }
        }
        Ok(())
    }

    async fn announce(
        &mut self,
        clip: &Path,
        every_minutes: Option<u32>,
        title: String,
    ) -> Result<(), Failure> {
        // Somebody who does not own the room learns that before the upload.
        let known = self.read().await?.announcements;
        let number = clip.to_str().and_then(|word| word.parse::<u64>().ok());
        let track = match number {
            Some(number) => {
                let found = known.into_iter().find(|it| it.id == number);
                found.ok_or_else(|| unknown("announcement", number))?.track
            }
            None => self.upload(clip).await?,
        };
        let next = every_minutes.is_none();
        let asked =
            wire::AnnounceRequest { track, title, every_minutes, next, ..Default::default() };
        let reply = self.send(Change::Announce(asked)).await?;
        let clips = reply.schedule.unwrap_or_default().announcements;
        let saved = clips.into_iter().find(|clip| clip.id == reply.id);
        let saved = saved.unwrap_or(wire::Announcement { id: reply.id, ..Default::default() });
        self.output.show(|| json!(saved), || show::announcement(&saved));
        if next {
            let view = View::of(&mut self.target).await.ok();
            let waits = view.is_some_and(|view| view.room.current_live().is_some());
            self.output.remark(if waits {
                "it waits for the live sound; `jam skip` ends that"
            } else {
                "it is next in the queue"
            });
        }
        Ok(())
    }

    /// Returns the track in hex.
    async fn upload(&mut self, file: &Path) -> Result<String, Failure> {
        let plan = Plan::of(&[file.to_owned()])?;
        if plan.files.len() != 1 {
            return Err(Failure::Usage("an announcement is one audio file".to_owned()));
        }
        let song = Preparer::default().prepare(&plan, 0).await?;
        let uploaded =
            upload(&mut self.target.cluster, &song, self.options.deadline, |_| {}).await?;
        Ok(hex::encode(uploaded.track.id))
    }

    async fn wall(&mut self, words: String, clear: bool) -> Result<(), Failure> {
        let schedule = match words.is_empty() && !clear {
            true => self.read().await?,
            false => self.send(Change::Wall(words)).await?.schedule.unwrap_or_default(),
        };
        let shown = schedule.wall_text;
        self.output.show(
            || json!({"wall_text": shown}),
            || match shown.is_empty() {
                true => "the wall has no text".to_owned(),
                false => format!("the wall says: {}", text::clean(&shown)),
            },
        );
        Ok(())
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

fn weekly(action: &str, when: When) -> Result<wire::WeeklyTime, Failure> {
    let own_zone = || Some(jiff::tz::TimeZone::try_system().ok()?.iana_name()?.to_owned());
    let zone = when.zone.or_else(own_zone).ok_or_else(|| {
        let advice = "this machine's time zone has no name; give one, such as --zone Europe/Berlin";
        Failure::Usage(advice.to_owned())
    })?;
    Ok(wire::WeeklyTime {
        days: when.days.iter().flat_map(|days| days.numbers()).collect(),
        minute: when.minute,
        zone,
        action: action.to_owned(),
        ..Default::default()
    })
}

fn unknown(what: &str, number: u64) -> Failure {
    let message = format!("this room has no {what} {number}; `jam schedule` lists them");
    Failure::refused(ErrorCode::ItemUnknown, message)
}
