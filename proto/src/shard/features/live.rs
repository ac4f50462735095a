//! Starts and ends the live sound of rooms, and stores the parts of its state that members must not
//! see.
//!
//! The sound's visible state is part of its [`Room`], which also validates the controls. After each
//! log entry, `settle` adjusts live sound to whatever else that entry did to its room.

mod clip;
mod context;
mod resume;
pub(in crate::shard) mod settle;

use std::sync::Arc;

use imbl::OrdMap;

pub(in crate::shard) use self::context::Context;
use super::evenings::Evenings;
use super::export::Field;
use super::{Act, Feature, Rooms, Upkeep};
use crate::answer::Revised;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, EntryId, RoomCode, check_text, check_user_name};
use crate::live::{self, Address, Change, Kind, Live, Station, chunk};
use crate::people;
use crate::phrase;
use crate::phrase::Phrased;
use crate::reject;
use crate::room::Room;
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::answers::{Proposal, Sender};
use crate::wire::log::v1 as log;
use log::change_live::Kind as Asked;

/// The rooms that have live sound or play a clip at once, or that remember something of earlier
/// ones.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LiveRooms(OrdMap<RoomCode, log::StoredLive>);

impl Feature for LiveRooms {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.live = self.0.values().cloned().collect();
    }

    fn read(
        &mut self,
        snapshot: &log::ShardSnapshot,
        upkeep: &mut Upkeep<'_>,
    ) -> Result<(), Malformed> {
        for stored in &snapshot.live {
            let code = RoomCode::parse(&stored.room)?;
            upkeep.rooms.get(&code).ok_or(Malformed::Missing("the room of live sound"))?;
            self.0.insert(code, stored.clone());
        }
        Ok(())
    }

    /// Only the room names the starter, and its live sound ends when they are forgotten.
    fn rename_or_forget(&mut self, _: &Author, _: &Author, _: &mut Upkeep<'_>) {}

    fn remove_room(&mut self, code: &RoomCode, _: &mut Upkeep<'_>) {
        self.0.remove(code);
    }

    /// Live sound belongs to its room.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl LiveRooms {
    /// Applies a change of live sound. Returns the stream that has started or ended, if one has.
    pub(in crate::shard) fn apply(
        &mut self,
        cx: &mut dyn Context,
        change: &log::ChangeLive,
        proposal: Proposal<'_>,
    ) -> Result<Revised<Option<EntryId>>, Rejection> {
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        let act = Act { code, by: &proposal.sender.author, times: proposal.times };
        let device = proposal.caller.map(|caller| caller.device.clone()).unwrap_or_default();
        let events = self.change_live(cx, change, proposal.sender, device, act)?;

        let stream = events.iter().find_map(|event| match &event.kind {
            EventKind::LiveChanged { live, .. } => Some(live.stream),
            _ => None,
        });
        let revision = events.last().map_or(0, |event| event.revision.0);
        if !events.is_empty() {
            proposal.applied.events.push((code.clone(), events));
        }
        Ok(Revised { revision, value: stream })
    }

    /// The rooms that have live sound, each with that sound.
    pub fn live_rooms<'a>(&self, core: &'a Core) -> impl Iterator<Item = (&'a Room, &'a Live)> {
        let rooms = self.0.keys().filter_map(move |code| core.room(code));
        rooms.filter_map(|room| Some((&**room, room.live()?)))
    }

    /// The stations that the leader should be fetching. An interrupted one is among them while its
    /// room plays, so that it can resume at once.
    pub fn stations_to_fetch(&self, core: &Core) -> Vec<Station> {
        let sounding = self.live_rooms(core).filter(|(room, _)| room.is_sounding());
        let stations = sounding.filter(|(_, live)| live.kind == Kind::Station);
        let station = |(room, live): (&Room, &Live)| Station {
            room: room.code().clone(),
            stream: live.stream,
            address: self.0[room.code()].address(),
            by: live.by.clone(),
            delay_ms: live.delay_ms,
        };
        stations.take(live::STREAMS_MAX).map(station).collect()
    }

    /// The URLs of the rooms' stations that have yet to be encrypted.
    pub fn unsealed_urls(&self) -> impl Iterator<Item = &str> {
        let urls = self.0.values().map(|stored| stored.url.as_str());
        urls.filter(|url| Address::needs_sealing(url))
    }

    pub(in crate::shard) fn sealing_keys(&self) -> impl Iterator<Item = u64> {
        self.0.values().filter_map(|stored| Some(stored.sealed.as_ref()?.key))
    }

    /// Replaces readable addresses with their encrypted forms. The stations play on.
    pub(in crate::shard) fn seal(&mut self, addresses: &[log::SealedAddress]) {
        for (code, stored) in self.0.clone() {
            if let Some(Address { url, sealed }) = Address::replacing(&stored.url, addresses) {
                self.0.insert(code, log::StoredLive { url, sealed, ..stored });
            }
        }
    }

    /// Whether a client is the one that sends a room's live sound. It is identified by its device,
    /// or by its name if it has no login.
    pub fn is_live_sender(
        &self,
        core: &Core,
        code: &RoomCode,
        device: Option<DeviceId>,
        user: &str,
    ) -> bool {
        let live = core.room(code).and_then(|room| room.live());
        let Some((live, stored)) = live.zip(self.0.get(code)) else { return false };
        if live.kind == Kind::Station {
            return false;
        }

        match device {
            Some(device) => stored.device == device.to_wire(),
            None => live.by == Author::from(user),
        }
    }

    /// How a room's last live sound failed, if it did.
    pub fn live_failure(&self, code: &RoomCode) -> Option<&log::FailedLive> {
        self.0.get(code)?.failed.as_ref()
    }

    /// Starts or ends live sound, or plays a clip. `device` may then push the sound's audio.
    pub(in crate::shard) fn change_live(
        &mut self,
        cx: &mut dyn Context,
        change: &log::ChangeLive,
        sender: &Sender,
        device: Vec<u8>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let asked = change.kind.as_ref().ok_or(Malformed::Missing("the change"))?;
        if let Asked::Start(_) | Asked::End(_) | Asked::PlayClip(_) = asked {
            check_user_name(act.by).map_err(Malformed::from)?;
            cx.expect_role(act.code, act.by, Role::FOR_LIVE)?;
        }

        // Stream 0 means whichever stream the room has.
        let is_named = |live: &&Live| change.stream == 0 || change.stream == live.stream.0;
        let live = cx.room(act.code).and_then(|room| room.live()).filter(is_named).cloned();

        let event = match (asked, live) {
            (Asked::Start(start), _) => {
                let kind = self.check_start(cx, cx.evenings(), start, sender, act.code)?;
                return Ok(self.start_live(cx, kind, start, device, act));
            }
            (Asked::PlayClip(clip), _) => return self.play_clip(cx, clip, act),
            (Asked::EndInterruption(at), _) => return Ok(self.end_interruption(cx, *at, act)),
            (_, None) => return Ok(Vec::new()),
            (Asked::End(_), Some(live)) => append_live(cx, Change::Ended, live, act),
            (Asked::SenderGone(_), Some(live)) => {
                self.note_failure(cx, &live, phrase!(sender_gone, "its sender is gone"), act);
                append_live(cx, Change::SenderGone, live, act)
            }
            (Asked::Failed(problem), Some(live)) => {
                let problem = chunk::clean_text(problem);
                let why = Phrased::from_wire(&problem, &change.failed_phrase);
                self.note_failure(cx, &live, why, act);
                let live = Arc::new(live);
                let kind = EventKind::LiveChanged { change: Change::Failed, live, problem };
                cx.append(act.code, kind, act.by, act.times)
            }
        };
        Ok(vec![event])
    }

    /// Validates the start of live sound, and returns its kind.
    fn check_start(
        &self,
        core: &Core,
        evenings: &Evenings,
        start: &log::StartLive,
        sender: &Sender,
        code: &RoomCode,
    ) -> Result<Kind, Rejection> {
        let invalid = |message: &str| Rejection::for_programs(ErrorCode::Invalid, message);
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
                return Err(reject!(
                    Invalid::not_http,
                    "a station's URL must begin with http:// or https://"
                ));
            }
        } else if !start.url.is_empty() {
            return Err(invalid("only a station has a URL"));
        }

        evenings.expect_requests_open(code)?;

        // The new sound replaces this room's own, and a station in a silent room is not fetched.
        let others = self.live_rooms(core).filter(|(room, _)| room.code() != code);
        let running =
            others.filter(|(room, live)| live.kind != Kind::Station || room.is_sounding());
        if running.count() >= live::STREAMS_MAX {
            return Err(Denial::Full("live streams", live::STREAMS_MAX).into());
        }
        Ok(kind)
    }

    /// Starts live sound in a room, and records whether the queue resumes afterwards. The caller
    /// has checked the rights. `device` is not stored for a station.
    fn start_live(
        &mut self,
        cx: &mut dyn Context,
        kind: Kind,
        start: &log::StartLive,
        device: Vec<u8>,
        act: Act<'_>,
    ) -> Vec<Event> {
        let room = &cx.rooms[act.code];
        let at = act.times.effective_in(room);

        // An empty room has not paused anything, so a song that is requested meanwhile should play
        // afterwards.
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

        let mut events = vec![append_live(cx, Change::Started, live, act)];
        if kind == Kind::Station {
            events.extend(cx.ensure_order(act));
        }

        // Requests with this number or a higher one interrupt a station.
        let first_request = cx.orders().stored_order(act.code).map_or(0, |order| order.next_row);
        self.edit_live(cx, act.code, |stored| {
            stored.device = if kind == Kind::Station { Vec::new() } else { device };
            stored.url.clone_from(&start.url);
            stored.sealed.clone_from(&start.sealed);
            stored.first_request = first_request;
            stored.failed = None;
        });

        cx.mark_used(act.code, act.times);
        events
    }

    fn note_failure(&mut self, core: &Core, live: &Live, problem: Phrased, act: Act<'_>) {
        let failed = log::FailedLive {
            name: live.name.clone(),
            problem: problem.english,
            problem_phrase: core.rules.storage.stored_phrase(&problem.phrase),
            at: act.times.stamp.0,
        };
        self.edit_live(core, act.code, |stored| stored.failed = Some(failed));
    }

    /// Changes a room's record, and then drops the parts of it that are no longer needed.
    fn edit_live(&mut self, core: &Core, code: &RoomCode, edit: impl FnOnce(&mut log::StoredLive)) {
        let mut stored = self.0.remove(code).unwrap_or_default();
        stored.room = code.to_string();
        edit(&mut stored);

        let is_live = core.room(code).is_some_and(|room| room.live().is_some());
        if !is_live {
            stored.device.clear();
            stored.url.clear();
            stored.sealed = None;
        }
        let is_interrupted = stored.deferred.is_some() || stored.after_clip.is_some();
        let was_interrupted = !stored.resumed.is_empty() || !stored.announced.is_empty();
        if is_live || is_interrupted || was_interrupted || stored.failed.is_some() {
            self.0.insert(code.clone(), stored);
        }
    }

    /// The codes of all rooms that have a record here.
    pub(in crate::shard) fn codes(&self) -> Vec<RoomCode> {
        self.0.keys().cloned().collect()
    }

    pub(in crate::shard) fn forget_failure(&mut self, core: &Core, code: &RoomCode) {
        self.edit_live(core, code, |stored| stored.failed = None);
    }
}

/// Appends the event of a command that concerns a room's live sound. A vote that reaches its quorum
/// also ends the sound.
pub(in crate::shard) fn command_live(
    cx: &mut dyn Rooms,
    validated: Option<EventKind>,
    act: Act<'_>,
) -> Result<Vec<Event>, Rejection> {
    let Some(kind) = validated else { return Ok(Vec::new()) };
    cx.expect_within_limits(act.code, &kind, act.by)?;

    let is_decided = matches!(kind, EventKind::Voted { votes, needed, .. } if votes >= needed);
    let skipped = if is_decided { cx.rooms[act.code].live().cloned() } else { None };

    let mut events = vec![cx.append(act.code, kind, act.by, act.times)];
    if let Some(live) = skipped {
        events.push(append_live(cx, Change::Skipped, live, act));
    }
    Ok(events)
}

fn append_live(cx: &mut dyn Rooms, change: Change, live: Live, act: Act<'_>) -> Event {
    cx.append(act.code, EventKind::of_live(change, live), act.by, act.times)
}
