//! Starts and ends the live sound of rooms, and keeps what their members must not see of it.
//!
//! The sound's visible state is part of its [`Room`], which also validates the controls. After each log entry, `settle` has live
//! sound follow whatever else that entry did to its room.

mod settle;

use std::sync::Arc;

use imbl::OrdMap;

use super::export::Field;
use super::orders::Act;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, RoomCode, check_text, check_user_name};
use crate::level::FeatureLevel;
use crate::live::{self, Change, Kind, Live, Station, chunk};
use crate::people;
use crate::room::Room;
use crate::rules::Role;
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard};
use crate::wire::log::v1 as log;
use log::change_live::Kind as Asked;
use log::log_entry::Op;

/// The rooms that have live sound, or something left of it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct LiveRooms(OrdMap<RoomCode, log::StoredLive>);

impl Feature for LiveRooms {
    type Change<'a> = &'a log::ChangeLive;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIVE;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change.kind {
            None
            | Some(
                Asked::Start(_)
                | Asked::End(_)
                | Asked::SenderGone(_)
                | Asked::Failed(_)
                | Asked::EndInterruption(_),
            ) => FeatureLevel::LIVE,
        }
    }

    /// Answers with the stream that has started or ended, if one has.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, applied| {
            let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
            let act = Act { code, by: &sender.author, times: proposal.times };
            let device = proposal.caller.map(|caller| caller.device.clone()).unwrap_or_default();
            let events = shard.change_live(change, sender, device, act)?;
            let stream = events.iter().find_map(|event| match &event.kind {
                EventKind::LiveChanged { live, .. } => Some(live.stream.0),
                _ => None,
            });
            let revision = events.last().map_or(0, |event| event.revision.0);
            if !events.is_empty() {
                applied.events.push((code.clone(), events));
            }
            Ok(Answer { revision, value: stream.unwrap_or(0) })
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.live = shard.features.live.0.values().cloned().collect();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        for stored in &snapshot.live {
            let code = RoomCode::parse(&stored.room)?;
            shard.room(&code).ok_or(Malformed::Missing("the room of live sound"))?;
            shard.features.live.0.insert(code, stored.clone());
        }
        Ok(())
    }

    /// Only the room names the starter, and its live sound ends when they are forgotten.
    fn rename_or_forget(_: &mut Shard, _: &Author, _: &Author) {}

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        shard.features.live.0.remove(code);
    }

    /// Live sound belongs to its room.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Shard {
    /// The rooms that have live sound, each with that sound.
    #[doc(hidden)]
    pub fn live_rooms(&self) -> impl Iterator<Item = (&Room, &Live)> {
        let rooms = self.features.live.0.keys().filter_map(|code| self.room(code));
        rooms.filter_map(|room| Some((&**room, room.live()?)))
    }

    /// The stations that the leader should be fetching. An interrupted one is among them while its room plays, so that it can
    /// resume at once.
    #[doc(hidden)]
    pub fn stations_to_fetch(&self) -> Vec<Station> {
        let sounding = self.live_rooms().filter(|(room, _)| room.is_sounding());
        let stations = sounding.filter(|(_, live)| live.kind == Kind::Station);
        let station = |(room, live): (&Room, &Live)| Station {
            room: room.code().clone(),
            stream: live.stream,
            url: self.features.live.0[room.code()].url.clone(),
            by: live.by.clone(),
            delay_ms: live.delay_ms,
        };
        stations.take(live::STREAMS_MAX).map(station).collect()
    }

    /// Whether a client sends a room's live sound: by its device, or without a login by its name.
    #[doc(hidden)]
    pub fn is_live_sender(&self, code: &RoomCode, device: Option<DeviceId>, user: &str) -> bool {
        let live = self.room(code).and_then(|room| room.live());
        let Some((live, stored)) = live.zip(self.features.live.0.get(code)) else { return false };
        match device {
            _ if live.kind == Kind::Station => false,
            Some(device) => stored.device == device.to_wire(),
            None => live.by == Author::from(user),
        }
    }

    /// How a room's last live sound failed, if it did.
    #[doc(hidden)]
    pub fn live_failure(&self, code: &RoomCode) -> Option<&log::FailedLive> {
        self.features.live.0.get(code)?.failed.as_ref()
    }

    pub(super) fn change_live(
        &mut self,
        change: &log::ChangeLive,
        sender: &Sender,
        device: Vec<u8>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let asked = change.kind.as_ref().ok_or(Malformed::Missing("the change"))?;
        if let Asked::Start(_) | Asked::End(_) = asked {
            check_user_name(act.by).map_err(Malformed::from)?;
            self.expect_role(act.code, act.by, Role::FOR_LIVE)?;
        }
        let is_named = |live: &&Live| change.stream == 0 || change.stream == live.stream.0;
        let live = self.room(act.code).and_then(|room| room.live()).filter(is_named).cloned();
        let event = match (asked, live) {
            (Asked::Start(start), _) => {
                let kind = self.check_start(start, sender, act.code)?;
                return Ok(self.start_live(kind, start, device, act));
            }
            (Asked::EndInterruption(at), _) => return Ok(self.end_interruption(*at, act)),
            (_, None) => return Ok(Vec::new()),
            (Asked::End(_), Some(live)) => self.append_live(Change::Ended, live, act),
            (Asked::SenderGone(_), Some(live)) => {
                self.note_failure(&live, "its sender is gone", act);
                self.append_live(Change::SenderGone, live, act)
            }
            (Asked::Failed(problem), Some(live)) => {
                let problem = chunk::clean_text(problem);
                self.note_failure(&live, &problem, act);
                let live = Arc::new(live);
                let kind = EventKind::LiveChanged { change: Change::Failed, live, problem };
                self.append(act.code, kind, act.by, act.times)
            }
        };
        Ok(vec![event])
    }

    fn check_start(
        &self,
        start: &log::StartLive,
        sender: &Sender,
        code: &RoomCode,
    ) -> Result<Kind, Rejection> {
        let invalid = |message: &str| Rejection::other(ErrorCode::Invalid, message);
        let kind = Kind::parse(&start.kind)
            .ok_or_else(|| invalid("the kind of live sound must be pipe, capture or station"))?;
        check_text("the name of live sound", live::NAME_BYTES_MAX, &start.name)
            .map_err(Malformed::from)?;
        live::check_delay(start.delay_ms)?;
        if kind == Kind::Station {
            if sender.kind == Some(people::Kind::Guest) {
                return Err(Denial::NeedsAccount.into());
            }
            check_text("a station's URL", live::URL_BYTES_MAX, &start.url)
                .map_err(Malformed::from)?;
            let scheme = start.url.split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
            if !matches!(scheme.as_deref(), Some("http" | "https")) {
                return Err(invalid("a station's URL must begin with http:// or https://"));
            }
        } else if !start.url.is_empty() {
            return Err(invalid("only a station has a URL"));
        }
        self.expect_requests_open(code)?;
        let others = self.live_rooms().filter(|(room, _)| room.code() != code);
        let running =
            others.filter(|(room, live)| live.kind != Kind::Station || room.is_sounding());
        if running.count() >= live::STREAMS_MAX {
            return Err(Denial::Full("live streams", live::STREAMS_MAX).into());
        }
        Ok(kind)
    }

    fn start_live(
        &mut self,
        kind: Kind,
        start: &log::StartLive,
        device: Vec<u8>,
        act: Act<'_>,
    ) -> Vec<Event> {
        let room = &self.rooms[act.code];
        let at = act.times.effective_in(room);
        // In an empty room, nothing was paused, and what is requested meanwhile should play afterwards.
        let would_play = room.live().map_or(room.queue_len_at(at) == 0, |live| live.resumes_queue);
        let live = Live {
            stream: room.next_entry_at(at),
            kind,
            name: start.name.clone(),
            by: act.by.clone(),
            delay_ms: start.delay_ms,
            from: at,
            until: None,
            hold: None,
            resumes_queue: room.is_playing() || would_play,
        };
        let mut events = vec![self.append_live(Change::Started, live, act)];
        if kind == Kind::Station {
            events.extend(self.ensure_order(act));
        }
        let first_request = self.stored_order(act.code).map_or(0, |order| order.next_row);
        self.edit_live(act.code, |stored| {
            stored.device = if kind == Kind::Station { Vec::new() } else { device };
            stored.url.clone_from(&start.url);
            stored.first_request = first_request;
            stored.failed = None;
        });
        self.mark_used(act.code, act.times);
        events
    }

    /// Appends the event of a command that is about a room's live sound. A deciding vote ends that.
    pub(in crate::shard) fn command_live(
        &mut self,
        validated: Option<EventKind>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let Some(kind) = validated else { return Ok(Vec::new()) };
        self.expect_within_limits(act.code, &kind, act.by)?;
        let is_decided = matches!(kind, EventKind::Voted { votes, needed, .. } if votes >= needed);
        let skipped = self.rooms[act.code].live().filter(|_| is_decided).cloned();
        let mut events = vec![self.append(act.code, kind, act.by, act.times)];
        events.extend(skipped.map(|live| self.append_live(Change::Skipped, live, act)));
        Ok(events)
    }

    /// This state for a backup, which holds no live sound and so no address of a station that plays.
    #[doc(hidden)]
    #[must_use]
    pub fn without_live_sound(mut self) -> Self {
        self.end_all_live();
        self
    }

    /// Ends all live sound, because its senders and its stations are those of another cluster.
    pub(in crate::shard) fn end_all_live(&mut self) {
        for code in self.features.live.0.clone().keys() {
            let kind = Some(Asked::SenderGone(true));
            let change = log::ChangeLive { room: code.to_string(), stream: 0, kind };
            let kind = Some(log::library_change::Kind::ChangeLive(change));
            self.apply_own(Op::Library(Box::new(log::LibraryChange { caller: None, kind })));
            self.edit_live(code, |stored| stored.failed = None);
        }
    }

    fn append_live(&mut self, change: Change, live: Live, act: Act<'_>) -> Event {
        self.append(act.code, EventKind::of_live(change, live), act.by, act.times)
    }

    fn note_failure(&mut self, live: &Live, problem: &str, act: Act<'_>) {
        let name = live.name.clone();
        let failed = log::FailedLive { name, problem: problem.to_owned(), at: act.times.stamp.0 };
        self.edit_live(act.code, |stored| stored.failed = Some(failed));
    }

    /// Changes a room's record, and drops what is no longer needed of it.
    fn edit_live(&mut self, code: &RoomCode, edit: impl FnOnce(&mut log::StoredLive)) {
        let mut stored = self.features.live.0.remove(code).unwrap_or_default();
        stored.room = code.to_string();
        edit(&mut stored);
        let is_live = self.room(code).is_some_and(|room| room.live().is_some());
        if !is_live {
            stored.device.clear();
            stored.url.clear();
        }
        if is_live || stored.deferred.is_some() || stored.failed.is_some() {
            self.features.live.0.insert(code.clone(), stored);
        }
    }
}
