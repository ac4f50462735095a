//! A speaker's state machine for hand-offs: it reads the replicated speaker list and decides on the
//! next request. It has no I/O and no clock.
//!
//! The new speaker chooses the instant of a hand-off and opens its own gate before it tells the
//! cluster. The old one closes only on what was committed. So a late or lost message makes both
//! sound, never neither.

use std::collections::BTreeMap;

use jam_audio::Window;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1 as wire;

/// The part of a hand-off's lead that allows for the commit and for busy machines.
const MARGIN_MS: u32 = 100;
const LEAD_MS_MAX: u32 = 3_000;
/// After this long without word from a leader, shared time may have stepped back unnoticed.
const UNHEARD_NS_MAX: i64 = 3_000_000_000;

/// How loud a speaker plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    /// From 0 to 100.
    pub volume: u8,
    /// Whether it is silent regardless of its volume.
    pub is_muted: bool,
}

/// A call that is answered with the list.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Request {
    Attach(wire::AttachSpeakerRequest),
    Take(wire::TakeSoundRequest),
    Adjust(wire::AdjustSpeakerRequest),
    Send(wire::SendSoundRequest),
    /// Sent when the music has started. It reads the newest list, so that this speaker can take
    /// over if no other one plays.
    Volunteer,
}

/// The timing of a player whose clock, output and song are ready.
#[derive(Clone, Copy)]
pub(super) struct Ready {
    pub now: SharedTime,
    /// A round trip to the leader plus the output delay.
    pub delay_ms: u32,
    /// How long ago a leader last confirmed the clock.
    pub unheard_ns: i64,
}

pub(super) struct Handoff {
    /// This speaker's identity, and its state when it was last listed.
    pub own: wire::AttachSpeakerRequest,
    pub list: wire::SpeakerList,
    pub window: Window,
    /// Set if the speaker is to take the sound once it is ready. `true` means that the other
    /// speakers keep playing.
    pub take_when_ready: Option<bool>,
    /// Volumes that were set here and are not confirmed, by speaker.
    pub levels: BTreeMap<String, Level>,
    /// The cluster has chosen the room, so the speaker names none when it attaches, and leaves when
    /// it is stopped.
    pub is_away: bool,
    pub is_borrowed: bool,
    taking: Option<wire::TakeSoundRequest>,
    /// Whether `taking` names an instant of the past, and so must wait for the fade-in.
    is_backdated: bool,
    takes: u32,
    /// The clock epoch of the last step that knew the time.
    epoch: Option<u64>,
}

impl Handoff {
    pub fn new(own: wire::AttachSpeakerRequest) -> Self {
        let window = if own.sounds { Window::ALWAYS } else { Window::NEVER };
        let list = wire::SpeakerList::default();
        let levels = BTreeMap::new();
        Self {
            own,
            list,
            window,
            take_when_ready: None,
            levels,
            is_away: false,
            is_borrowed: false,
            taking: None,
            is_backdated: false,
            takes: 0,
            epoch: None,
        }
    }

    /// This speaker's row, while it is in this room.
    pub fn listed(&self) -> Option<&wire::Speaker> {
        self.row().filter(|row| row.room == self.own.room && self.departed().is_none())
    }

    /// This speaker's row, in any room.
    pub fn row(&self) -> Option<&wire::Speaker> {
        self.list.speakers.iter().find(|speaker| speaker.id == self.own.speaker)
    }

    /// The row of a house speaker that the cluster has moved to another room or person.
    pub fn departed(&self) -> Option<&wire::Speaker> {
        let row = self.row().filter(|row| self.is_away || !row.house.is_empty())?;
        let is_stopped = self.is_away && !row.sounds && row.asked_room.is_empty();
        let has_moved = row.room != self.own.room || row.is_borrowed != self.is_borrowed;
        (is_stopped || has_moved).then_some(row)
    }

    /// The other speakers that sound in this room.
    pub fn others(&self) -> impl Iterator<Item = &wire::Speaker> {
        self.in_room().filter(|speaker| speaker.sounds && speaker.id != self.own.speaker)
    }

    pub fn is_taking(&self) -> bool {
        self.take_when_ready.is_some() || self.taking.is_some()
    }

    pub fn level(&self, id: &str) -> Level {
        // The list has the level for the speaker's new room, which must not apply to the room that
        // it leaves.
        if id == self.own.speaker && self.departed().is_some() {
            return Level { volume: self.own.volume.min(100) as u8, is_muted: self.own.muted };
        }

        let listed = self.list.speakers.iter().find(|speaker| speaker.id == id);
        let shared = self.list.house.iter().find(|speaker| speaker.id == id);
        let known = listed
            .map(|speaker| (speaker.volume, speaker.muted))
            .or(shared.map(|speaker| (speaker.volume, speaker.muted)));
        let (volume, muted) = known.unwrap_or((self.own.volume, self.own.muted));
        self.levels
            .get(id)
            .copied()
            .unwrap_or(Level { volume: volume.min(100) as u8, is_muted: muted })
    }

    /// Applies a received list. `now` is `None` while the time is unknown, when nothing sounds
    /// anyway.
    pub fn apply_list(&mut self, list: wire::SpeakerList, now: Option<SharedTime>) {
        if list.revision < self.list.revision {
            return;
        }

        self.list = list;
        if self.is_away
            && let Some(at_ms) = self.departed().map(|row| row.at_ms)
        {
            self.window.close(SharedTime::from_millis(at_ms));
        }

        let Some(listed) = self.listed().cloned() else { return };
        self.own.revision = self.list.revision;
        self.own.volume = listed.volume;
        self.own.muted = listed.muted;
        self.takes = self.takes.max(listed.take);
        self.taking.take_if(|taking| taking.take <= listed.take);

        let at = SharedTime::from_millis(listed.at_ms);
        match listed.sounds {
            true => self.window.open(at, now.unwrap_or(at)),
            false if self.taking.as_ref().is_some_and(|taking| !taking.also) => {}
            #[cfg(feature = "planted")]
            false if jam_proto::planted::Bug::DroppedEvent.is_planted() => {}
            false => self.window.close(at),
        }
    }

    /// Forgets a fade-in that has passed, so that a new clock epoch with an earlier time does not
    /// undo it.
    pub fn advance(&mut self, now: Option<SharedTime>) {
        if now.is_some_and(|now| self.window.contains(now)) {
            self.window.from = Window::ALWAYS.from;
        }
    }

    /// Sounds at once if a new clock epoch begins before a planned fade-in. That instant may now be
    /// far ahead, while the speaker that had the sound has already stopped.
    pub fn follow_epoch(&mut self, epoch: u64) {
        let is_new = self.epoch.replace(epoch).is_some_and(|known| known != epoch);
        if is_new && self.window.is_open() {
            self.window = Window::ALWAYS;
        }
    }

    /// The call to make now. The previous one must have been [settled](Self::settle).
    pub fn next(&mut self, ready: Option<Ready>) -> Option<Request> {
        if self.departed().is_some() {
            return None;
        }
        let Some(listed) = self.listed() else {
            self.own.sounds = self.window.is_open();
            let room = if self.is_away { String::new() } else { self.own.room.clone() };
            return Some(Request::Attach(wire::AttachSpeakerRequest { room, ..self.own.clone() }));
        };

        let asked = (listed.asked_room == self.own.room).then_some(listed.asked_also);
        if let (None, Some(also), Some(ready)) =
            (&self.taking, self.take_when_ready.or(asked), ready)
        {
            self.take(also, ready);
            self.backdate_if_outdated(ready);
        }
        if let Some(taking) = &self.taking {
            let is_before_fade_in = self.window.is_open() && self.window != Window::ALWAYS;
            let must_wait = self.is_backdated && is_before_fade_in;
            return (!must_wait).then(|| Request::Take(taking.clone()));
        }

        let (speaker, &Level { volume, is_muted }) = self.levels.first_key_value()?;
        Some(Request::Adjust(wire::AdjustSpeakerRequest {
            speaker: speaker.clone(),
            volume: Some(volume.into()),
            muted: Some(is_muted),
            ..Default::default()
        }))
    }

    /// Moves an unanswered hand-off into the past once the clock is outdated. Returns whether it
    /// has done so now, in which case a running call is to be given up.
    ///
    /// If shared time has stepped back, the planned instant is far ahead, and the cluster moves it
    /// before this speaker's fade-in. The list's latest instant is safe in both epochs.
    pub fn backdate_if_outdated(&mut self, ready: Ready) -> bool {
        if self.is_backdated || ready.unheard_ns <= UNHEARD_NS_MAX || self.listed().is_none() {
            return false;
        }
        let Some(taking) = &mut self.taking else { return false };

        let latest_ms = self.list.speakers.iter().map(|speaker| speaker.at_ms).max();
        taking.at_ms = latest_ms.unwrap_or(0) + 1;
        self.is_backdated = true;
        true
    }

    /// Records that a call was answered or refused.
    pub fn settle(&mut self, request: &Request, is_refused: bool) {
        match request {
            Request::Take(_) if is_refused => self.taking = None,
            Request::Adjust(sent) => self.levels.retain(|speaker, level| {
                (speaker, Some(u32::from(level.volume)), Some(level.is_muted))
                    != (&sent.speaker, sent.volume, sent.muted)
            }),
            _ => {}
        }
    }

    /// Chooses the instant of a hand-off to this speaker, and prepares the request for it.
    fn take(&mut self, also: bool, Ready { now, delay_ms, .. }: Ready) {
        let slowest_ms = self.others().map(|other| other.delay_ms).fold(delay_ms, u32::max);
        let lead_ms = slowest_ms.saturating_add(MARGIN_MS).min(LEAD_MS_MAX);
        let at_ms = (now + Flicks::from_millis(lead_ms.into())).as_millis();

        let opens_first = !also;
        #[cfg(feature = "planted")]
        let opens_first = opens_first && !jam_proto::planted::Bug::WrongPhase.is_planted();
        if opens_first {
            self.window.open(SharedTime::from_millis(at_ms), now);
        }

        let was_asked = self.take_when_ready.take().is_none();
        self.is_backdated = false;
        self.takes += 1;
        let speaker = self.own.speaker.clone();
        let take = self.takes;
        self.taking =
            Some(wire::TakeSoundRequest { speaker, take, at_ms, also, delay_ms, was_asked });
    }

    fn in_room(&self) -> impl Iterator<Item = &wire::Speaker> {
        self.list.speakers.iter().filter(|speaker| speaker.room == self.own.room)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(revision: u64, take: u32, sounds: bool, at_ms: i64) -> wire::SpeakerList {
        let own = wire::Speaker { take, sounds, at_ms, ..Default::default() };
        wire::SpeakerList { revision, speakers: vec![own], ..Default::default() }
    }

    fn ready(unheard_ns: i64) -> Option<Ready> {
        Some(Ready { now: SharedTime::from_millis(1_000), delay_ms: 20, unheard_ns })
    }

    fn taking(also: bool) -> Handoff {
        let mut handoff = Handoff::new(wire::AttachSpeakerRequest::default());
        handoff.apply_list(list(1, 0, false, 0), None);
        handoff.take_when_ready = Some(also);
        assert_eq!((handoff.next(None), handoff.window.is_open()), (None, false));
        let sent = handoff.next(ready(0));
        assert!(matches!(sent, Some(Request::Take(take)) if take.at_ms == 1_120));
        handoff
    }

    #[test]
    fn it_sounds_without_an_answer_until_another_speaker_takes_over() {
        let mut handoff = taking(false);
        handoff.apply_list(list(2, 0, false, 0), None);
        assert!(handoff.window.is_open());
        handoff.apply_list(list(4, 1, false, 2_000), None);
        handoff.apply_list(list(3, 1, true, 1_120), None);
        let Window { from, until, .. } = handoff.window;
        assert_eq!((from.as_millis(), until.as_millis()), (1_120, 2_000));
    }

    #[test]
    fn it_keeps_the_sound_when_time_steps_back() {
        let mut handoff = taking(false);
        let sounds = [1_100, 1_130, 400].map(SharedTime::from_millis).map(|now| {
            handoff.advance(Some(now));
            handoff.apply_list(list(2, 1, true, 1_120), Some(now));
            handoff.window.contains(now)
        });
        assert_eq!(sounds, [false, true, true]);
    }

    #[test]
    fn a_planned_fade_in_does_not_wait_in_a_new_epoch() {
        let mut handoff = taking(false);
        let sounds = [(1, 1_000), (1, 1_100), (2, -2_000)].map(|(epoch, now_ms)| {
            let now = SharedTime::from_millis(now_ms);
            handoff.follow_epoch(epoch);
            handoff.apply_list(list(2, 1, true, 1_120), Some(now));
            handoff.window.contains(now)
        });
        assert_eq!(sounds, [false, false, true]);
    }

    #[test]
    fn a_speaker_with_an_outdated_time_sounds_first_and_then_names_a_past_instant() {
        let mut handoff = Handoff::new(wire::AttachSpeakerRequest::default());
        handoff.apply_list(list(1, 0, false, 500), None);
        handoff.take_when_ready = Some(false);
        assert_eq!(handoff.next(ready(UNHEARD_NS_MAX + 1)), None);

        handoff.advance(Some(SharedTime::from_millis(1_119)));
        assert_eq!(handoff.next(None), None);
        handoff.advance(Some(SharedTime::from_millis(1_120)));
        assert!(matches!(handoff.next(None), Some(Request::Take(take)) if take.at_ms == 501));
    }

    #[test]
    fn a_take_that_an_outage_holds_up_is_repeated_with_a_past_instant() {
        let mut handoff = taking(false);
        let is_changed = [UNHEARD_NS_MAX, UNHEARD_NS_MAX + 1, UNHEARD_NS_MAX + 2]
            .map(|unheard_ns| ready(unheard_ns).is_some_and(|it| handoff.backdate_if_outdated(it)));
        assert_eq!(is_changed, [false, true, false]);

        handoff.advance(Some(SharedTime::from_millis(4_000)));
        let repeat = handoff.next(None);
        assert!(matches!(repeat, Some(Request::Take(take)) if take.take == 1 && take.at_ms == 1));
    }

    #[test]
    fn a_take_says_whether_it_answers_a_request() {
        for (own_wish, was_asked) in [(Some(false), false), (None, true)] {
            let mut handoff = Handoff::new(wire::AttachSpeakerRequest::default());
            handoff.apply_list(list(1, 0, false, 0), None);
            handoff.take_when_ready = own_wish;
            let sent = handoff.next(ready(0));
            assert!(matches!(sent, Some(Request::Take(take)) if take.was_asked == was_asked));
        }
    }

    #[test]
    fn a_new_epoch_starts_no_silent_speaker() {
        let mut handoff = taking(true);
        handoff.follow_epoch(1);
        handoff.follow_epoch(2);
        assert!(!handoff.window.is_open());
    }

    #[test]
    fn a_speaker_that_was_lent_does_not_attach_to_its_old_room() {
        let own = wire::AttachSpeakerRequest { room: "own".into(), ..Default::default() };
        let mut handoff = Handoff::new(own);
        let house = "house-1".to_owned();
        let lent =
            wire::Speaker { house, room: "own".into(), is_borrowed: true, ..Default::default() };
        handoff.apply_list(wire::SpeakerList { speakers: vec![lent], ..Default::default() }, None);
        assert!(handoff.departed().is_some());
        assert_eq!(handoff.next(None), None);
    }

    #[test]
    fn the_level_of_a_loan_does_not_reach_the_room_that_the_speaker_leaves() {
        let mut handoff = Handoff::new(wire::AttachSpeakerRequest::default());
        let house = "house-1".to_owned();
        let own = wire::Speaker { house, volume: 30, muted: true, ..Default::default() };
        let lent = wire::Speaker { volume: 100, muted: false, is_borrowed: true, ..own.clone() };
        for row in [own, lent] {
            let list = wire::SpeakerList { speakers: vec![row], ..Default::default() };
            handoff.apply_list(list, None);
            assert_eq!(handoff.level(""), Level { volume: 30, is_muted: true });
        }
    }

    #[test]
    fn an_added_speaker_waits_for_the_answer() {
        let mut handoff = taking(true);
        assert!(!handoff.window.is_open());
        handoff.apply_list(list(2, 1, true, 1_120), None);
        assert!(handoff.window.is_open() && !handoff.is_taking());
    }
}
