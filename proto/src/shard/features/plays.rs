//! Applies changes of plays, and checks what devices claim against what their room played.

pub(in crate::shard) mod readers;

use std::ops::{Deref, Range};

use super::export::Field;
use super::live::LiveRooms;
use super::schedules::Schedules;
use super::{Feature, Upkeep, View};
use crate::answer::Count;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{EntryId, RoomCode, TrackId};
use crate::library::{Item, ItemId};
use crate::limits::PIECES_MAX;
use crate::plays::{BATCH_SPANS_MAX, BatchId, COUNTS_AFTER_MS, Place, Play, Plays, key_of};
use crate::room::Room;
use crate::shard::Core;
use crate::shard::answers::{Proposal, Sender};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;
use crate::wire::log::v1::plays_change::Kind;
use crate::wire::v1 as wire;

/// Listening that is reported later than this does not count.
const LATE_MS_MAX: i64 = 7 * 24 * 3600 * 1000;
/// A play that is reported later than this after its start also stores the time of its report.
/// Connected players report within minutes.
const ON_TIME_SECS: i64 = 3600;
/// Once this many people have privacy settings, people without a login can store none.
const PRIVACY_MAX: usize = 100_000;

/// What plays may ask of the rest of the shard.
///
/// A play names an item, and may reach the set list and the scrobbling services.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view(&self) -> View<'_>;

    fn schedules(&self) -> &Schedules;

    fn live(&self) -> &LiveRooms;

    /// The item of a track. An upload that has none yet gets one.
    fn item_for_track(&mut self, track: TrackId, now_unix: i64) -> Result<ItemId, Rejection>;

    fn put_item(&mut self, item: Item);

    /// Gives the room's set list the calendar date of a report.
    fn date_set_list(&mut self, report: &log::RecordPlays, now: SharedTime);

    /// Queues a play for the listener's scrobbling services, if it has just become long enough.
    /// `before_ms` of it had been recorded earlier.
    fn scrobble(&mut self, listener: &Author, play: Play, before_ms: u64);
}

impl Feature for Plays {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.plays = Some(self.to_wire());
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(stored) = &snapshot.plays {
            *self = Self::from_wire(stored)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten() {
            self.forget(was);
        }
    }

    /// The node exports them page by page.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Plays {
    /// Applies a change of plays. For a report of plays outside any room, this returns the number
    /// of new ones.
    pub(in crate::shard) fn apply(
        &mut self,
        cx: &mut dyn Context,
        change: &log::PlaysChange,
        proposal: Proposal<'_>,
    ) -> Result<Option<Count>, Rejection> {
        let Proposal { sender, times, .. } = proposal;
        match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            Kind::Fold(fold) => self.fold(fold)?,
            Kind::Describe(tags) => describe_upload(cx, tags.clone())?,
            Kind::SetLease(_) if !sender.operates => return Err(Denial::NeedsOperator.into()),
            Kind::SetLease(secs) => self.set_lease(*secs),

            // The remaining changes concern the sender's own history.
            _ if sender.author == Author::default() => return Err(Denial::NeedsLogin.into()),
            Kind::Record(record) => {
                self.record(cx, record, sender, times.stamp)?;
                cx.date_set_list(record, times.stamp);
            }
            Kind::Report(report) => {
                return self.record_outside(cx, report, sender, times.stamp).map(Some);
            }
            Kind::Privacy(change) => self.change_privacy(change, sender)?,
        }
        Ok(None)
    }

    /// Updates those of the sender's privacy settings that the request gives. Once the table is
    /// full, a sender without a login is refused.
    fn change_privacy(
        &mut self,
        change: &wire::PrivacyRequest,
        sender: &Sender,
    ) -> Result<(), Denial> {
        // Only an account may show others what it is listening to.
        if change.listening_now == Some(true) {
            sender.account()?;
        }
        if sender.kind.is_none() && self.privacy_count() >= PRIVACY_MAX {
            return Err(Denial::NeedsLogin);
        }

        let mut settings = self.privacy(&sender.author);
        settings.history = change.history.unwrap_or(settings.history);
        settings.listening_now = change.listening_now.unwrap_or(settings.listening_now);
        self.set_privacy(sender.key(), settings);
        Ok(())
    }

    /// Adds what a device has heard in a room to its listener's history.
    fn record(
        &mut self,
        cx: &mut dyn Context,
        record: &log::RecordPlays,
        sender: &Sender,
        now: SharedTime,
    ) -> Result<(), Rejection> {
        if record.spans.len() > BATCH_SPANS_MAX {
            let message = format!("a batch has {BATCH_SPANS_MAX} spans at most; send several");
            return Err(Rejection::for_programs(ErrorCode::Limit, message));
        }

        let code = cx.entered_room(sender.author.id(), &record.room)?;
        let key = sender.key();
        let room = cx.rooms[&code].clone();
        cx.role(&sender.author, &room)?;
        if !self.privacy(&key).history {
            return Ok(());
        }

        for claim in &record.spans {
            let first_entry = cx.live().first_entry(&code, EntryId(claim.entry));
            for span in sounded(&room, claim, now) {
                let Some(item) = self.item_heard(cx, &room, &key, claim, record.now_unix) else {
                    break;
                };
                let age_secs = (now.as_millis() - span.start) / 1000;
                let at_unix = record.now_unix.saturating_sub(age_secs);
                let play = Play::new(first_entry.0, item, at_unix.clamp(0, u32::MAX.into()) as u32);
                let play = cx.rules.playback.with_report_time(play, record.now_unix);
                let place = readers::place_at(cx.view(), &room, span.start);
                let play = cx.rules.playback.with_secrecy(play, self.secrecy_at(place, span.start));
                self.add_heard_span(cx, &code, &key, play, span);
            }
        }

        let owner = room.owner().map(key_of);
        let is_personal = cx.is_personal(&code);
        self.describe(&code, room.name(), owner.unwrap_or_default(), is_personal);
        Ok(())
    }

    /// Adds a span of shared time, in ms, to a listener's play. The play is scrobbled if that makes
    /// it long enough.
    fn add_heard_span(
        &mut self,
        cx: &mut dyn Context,
        code: &RoomCode,
        key: &Author,
        play: Play,
        span: Range<i64>,
    ) {
        let mut left_out = Vec::from_iter(cx.rooms[code].left_out());
        for part in &mut left_out {
            part.entry = cx.live().first_entry(code, part.entry);
        }

        let mut before_ms = 0;
        let mut after = None;
        self.edit(code, key, |history| {
            before_ms = history.play_of(play.entry).map_or(0, |before| before.heard_ms);
            history.hear(play, span, &left_out);
            after = history.play_of(play.entry);
        });

        if let Some(after) = after {
            cx.scrobble(key, after, before_ms);
        }
    }

    /// Records plays from outside any room, and returns how many were new.
    fn record_outside(
        &mut self,
        cx: &mut dyn Context,
        report: &log::ReportPlays,
        sender: &Sender,
        now: SharedTime,
    ) -> Result<Count, Rejection> {
        if report.plays.len() > BATCH_SPANS_MAX {
            let message = format!("a batch has {BATCH_SPANS_MAX} plays at most; send several");
            return Err(Rejection::for_programs(ErrorCode::Limit, message));
        }
        if !self.privacy(&sender.author).history {
            return Ok(Count(0));
        }

        let viewer = cx.view().viewer_of(sender);
        // A song that the sender may not use is ignored.
        let plays = report.plays.iter().filter_map(|claim| {
            let item = cx.view().item_for(&viewer, ItemId::parse(&claim.id)?).ok()?;
            let play = reported(claim, item, report.now_unix);
            let play = cx.rules.playback.with_report_time(play, report.now_unix);

            let age_ms = report.now_unix.saturating_sub(play.at_unix.into()).saturating_mul(1000);
            let secrecy = self.secrecy_at(Place::Personal, now.as_millis().saturating_sub(age_ms));
            Some(cx.rules.playback.with_secrecy(play, secrecy))
        });
        let plays: Vec<Play> = plays.collect();

        let batch =
            (report.number > 0).then_some(BatchId { sender: report.sender, number: report.number });
        let added = self.add_outside(&sender.key(), batch, plays, now.as_millis());
        for play in &added {
            cx.scrobble(&sender.author, *play, 0);
        }
        Ok(Count::of(added.len()))
    }

    /// The item that a claim counts for, or `None` if it counts for none. The track that the device
    /// reports is used only for an entry that the room has forgotten.
    fn item_heard(
        &self,
        cx: &mut dyn Context,
        room: &Room,
        key: &Author,
        claim: &wire::HeardSpan,
        now_unix: i64,
    ) -> Option<ItemId> {
        let entry = EntryId(claim.entry);
        if cx.view().guest_access.is_before_arrival(cx, key.id(), room.code(), entry) {
            return None;
        }
        if cx.schedules().is_announcement(room, claim) {
            return None;
        }

        let history = self.history(room.code(), key);
        if let Some(item) = history.and_then(|history| history.item_of(claim.entry)) {
            return Some(item);
        }

        let track = match room.entry(entry) {
            Some(entry) => entry.track,
            None => claimed_track(cx.view(), key, claim)?,
        };
        // If the track can get no item, the rest of the batch is still recorded. This play is then
        // missing from the history, and the device is not told. Telling it would change the result
        // of `apply`, which needs a feature level.
        cx.item_for_track(track, now_unix).ok()
    }
}

/// The track that a device claims to have played, if it is well-formed and the listener may hear
/// it.
fn claimed_track(view: View<'_>, listener: &Author, claim: &wire::HeardSpan) -> Option<TrackId> {
    let bytes = hex::decode(&claim.track).ok()?;
    let track = TrackId::from_wire(&bytes).ok()?;
    let may_hear = listener.id().is_none_or(|person| view.may_hear(person, &track));
    may_hear.then_some(track)
}

/// Adds further tags to the hidden item of an upload. Any other item is left alone.
fn describe_upload(cx: &mut dyn Context, tags: log::DescribeUpload) -> Result<(), Rejection> {
    let log::DescribeUpload { track, isrc, label, genres, now_unix } = tags;
    let track = TrackId::from_wire(&track).map_err(Malformed::from)?;
    let id = cx.item_for_track(track, now_unix)?;

    if let Some(item) = cx.library.item(id).filter(|item| item.is_hidden && item.source.is_none()) {
        let details = log::ItemDetails { isrc, label, genres, ..item.details() }.to_stored()?;
        let described = Item { details, ..Item::clone(item) };
        cx.put_item(described);
    }
    Ok(())
}

/// Adds the time of its report to a play that was reported late. The daily cap of a royalty report
/// needs that, since a device may claim any date.
pub(in crate::shard) fn with_report_time(play: Play, now_unix: i64) -> Play {
    let is_late = now_unix.saturating_sub(play.at_unix.into()) > ON_TIME_SECS;
    if !is_late {
        return play;
    }
    Play { reported_unix: now_unix.try_into().unwrap_or(u32::MAX), ..play }
}

/// Builds a play outside any room from an app's claim. The play is no longer than its song, and is
/// not dated in the future.
fn reported(claim: &wire::ReportedPlay, item: &Item, now_unix: i64) -> Play {
    let at_unix = if claim.at_unix > 0 { claim.at_unix.min(now_unix) } else { now_unix };
    // Each of the two lengths is 0 if it is unknown.
    let longest_ms = match (claim.heard_ms, item.details().length_ms) {
        (0, known) | (known, 0) => known,
        (heard, length) => heard.min(length),
    };

    let heard_ms = u64::from(longest_ms);
    // An app that has not measured the time has counted the play by itself.
    let counts = claim.heard_ms == 0 || heard_ms >= COUNTS_AFTER_MS;
    let listeners = if counts { 1 } else { 0 };
    let play = Play::new(0, item.id, at_unix.clamp(0, u32::MAX.into()) as u32);
    Play { listeners, longest_ms, heard_ms, ..play }
}

/// The parts of a claim in which its entry may have been playing, in ms of shared time.
///
/// A room remembers its timeline only from shortly before its last event. An earlier part is
/// accepted unless the entry is still waiting, or is known to have begun later.
fn sounded(room: &Room, claim: &wire::HeardSpan, now: SharedTime) -> Vec<Range<i64>> {
    let id = EntryId(claim.entry);
    let now_ms = now.as_millis();
    let claimed = claim.from_ms.max(now_ms - LATE_MS_MAX).max(0)..claim.until_ms.min(now_ms);
    if claimed.is_empty() {
        return Vec::new();
    }

    let mut parts = Vec::new();
    let mut forgotten = None;
    let mut first_position = None;
    let spans = room.spans(SharedTime::from_millis(claimed.start)).take(2 * PIECES_MAX);
    for span in spans.take_while(|span| span.from <= now) {
        let until_ms = span.until.map_or(now_ms, SharedTime::as_millis);
        let part = claimed.start.max(span.from.as_millis())..claimed.end.min(until_ms);
        // This span stands for all the time that the room has forgotten.
        if span.from == SharedTime(i64::MIN) {
            forgotten = Some(part);
        } else if span.entry.is_some_and(|entry| entry.id == id) {
            first_position.get_or_insert(span.position);
            if span.playing {
                parts.push(part);
            }
        }
    }

    let may_have_sounded = || match first_position {
        Some(position) => position > Flicks::ZERO,
        None => {
            room.has_issued(id) && room.position_at(id, now.max(room.last_effective())).is_none()
        }
    };
    if let Some(part) = forgotten
        && may_have_sounded()
    {
        parts.push(part);
    }

    parts.retain(|part| !part.is_empty());
    parts
}
