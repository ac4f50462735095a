//! Applies changes of speakers. Each works on a copy of the account's list, which is stored only if the change succeeds.

mod house;
mod personal;
mod sleep;

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{DeviceId, PersonId, RoomCode, check_text};
use crate::level::FeatureLevel;
use crate::limits::USER_NAME_BYTES_MAX;
use crate::people;
use crate::shard::answers::Sender;
use crate::shard::{Answer, Applied, Shard, Times};
use crate::speakers::house::House;
use crate::speakers::{SPEAKERS_MAX, Speakers};
use crate::wire::log::v1::speakers_change::Kind;
use crate::wire::log::v1::{self as log, AccountSpeakers};
use crate::wire::v1 as wire;

/// How far ahead of its stamp a hand-off may be.
const AHEAD_MS_MAX: i64 = 10_000;

/// One change of speakers while it is applied.
struct Edit<'a> {
    times: Times,
    /// A bridge plays the personal room that may lose its last speaker.
    is_bridged: bool,
    applied: &'a mut Applied,
}

impl Edit<'_> {
    fn now_ms(&self) -> i64 {
        self.times.stamp.as_millis()
    }
}

impl Shard {
    /// The running players of all accounts.
    pub fn speakers(&self) -> &Speakers {
        &self.speakers
    }

    /// An account's speakers, as its clients see them.
    pub fn speaker_list(&self, person: PersonId) -> wire::SpeakerList {
        self.speaker_list_with(person, "")
    }

    /// A bridge that plays its own room takes no part in hand-offs, and is listed only for itself, as `run`.
    fn speaker_list_with(&self, person: PersonId, run: &str) -> wire::SpeakerList {
        let account = self.speakers.of(person);
        let plays = |room: &str| {
            let room = RoomCode::parse(room).ok().and_then(|code| self.room(&code));
            room.is_some_and(|room| room.is_sounding())
        };
        let sounding = account.into_iter().flat_map(AccountSpeakers::sounding);
        let latest = sounding.max_by_key(|speaker| (plays(&speaker.room), speaker.at_ms));
        let all = account.into_iter().flat_map(|account| &account.speakers);
        let shown = all.filter(|it| !it.is_bridge || it.is_wanted() || it.id == run).map(|it| {
            let device = if it.is_borrowed { String::new() } else { it.device.clone() };
            wire::Speaker { device, ..it.clone() }
        });
        wire::SpeakerList {
            revision: account.map_or(self.speakers.revision, |account| account.revision),
            speakers: shown.collect(),
            cap: self.speakers.cap,
            room: latest.map(|speaker| speaker.room.clone()).unwrap_or_default(),
            house: self.house_speakers(person),
            takeover: self.last_takeover(person),
            sleep: account.and_then(|account| account.sleep.clone()),
        }
    }

    pub(in crate::shard) fn change_speakers(
        &mut self,
        change: &log::SpeakersChange,
        times: Times,
    ) -> Applied {
        let times = times.without_lead();
        self.answer_once(change.caller.as_ref(), times, |shard, sender, applied| {
            let kind = change.kind.as_ref().ok_or(Malformed::Missing("the change"))?;
            let edit = &mut Edit { times, is_bridged: change.is_bridged, applied };
            match kind {
                Kind::SetCap(cap) => shard.set_cap(*cap, sender, edit)?,
                Kind::OpenRoom(code) => {
                    return shard.open_personal(code, sender, times, edit.applied);
                }
                Kind::Share(share) => shard.share_speaker(sender.account()?, share, edit)?,
                Kind::SetSleep(asked) => shard.set_sleep(sender.account()?, asked, edit)?,
                Kind::EndSleep(person) => {
                    shard.end_sleep(PersonId::from_wire(person).map_err(Malformed::from)?, edit);
                }
                Kind::Drop(log::DropSpeaker { person, .. }) | Kind::Rewind(person) => {
                    let person = PersonId::from_wire(person).map_err(Malformed::from)?;
                    shard.change_speakers_of(person, &[], kind, edit)?;
                }
                _ => {
                    let device = change.caller.as_ref().map_or(&[][..], |caller| &caller.device);
                    shard.change_speaker(sender.account()?, device, kind, edit)?;
                }
            }
            Ok(Answer::default())
        })
    }

    /// Finds the speaker that a person names, which may be in somebody else's list.
    fn change_speaker(
        &mut self,
        person: PersonId,
        device: &[u8],
        kind: &Kind,
        edit: &mut Edit<'_>,
    ) -> Result<(), Rejection> {
        match kind {
            Kind::Attach(attach) if attach.is_house => {
                self.attach_in_house(person, device, attach, edit)
            }
            Kind::Send(send) => match self.house_id(person, &send.speaker) {
                Some(id) => self.send_in_house(person, &id, send, edit),
                None => self.change_speakers_of(person, device, kind, edit),
            },
            Kind::Adjust(adjust) if House::is_id(&adjust.speaker) => {
                self.adjust_in_house(person, adjust, edit)
            }
            Kind::Detach(run)
            | Kind::Take(wire::TakeSoundRequest { speaker: run, .. })
            | Kind::Adjust(wire::AdjustSpeakerRequest { speaker: run, .. })
                if !House::is_id(run) =>
            {
                let holder = self.speaker_holder(person, device, run);
                self.change_speakers_of(holder, device, kind, edit)
            }
            _ => self.change_speakers_of(person, device, kind, edit),
        }
    }

    fn change_speakers_of(
        &mut self,
        person: PersonId,
        device: &[u8],
        kind: &Kind,
        edit: &mut Edit<'_>,
    ) -> Result<(), Rejection> {
        let mut account = self.speakers_of(person);
        let now_ms = edit.now_ms();
        match kind {
            Kind::Attach(attach) => {
                let mut speaker = self.new_speaker(person, device, attach, now_ms)?;
                speaker.room = self.entered_room(Some(person), &attach.room)?.to_string();
                self.attach(&mut account, speaker, attach.revision)?;
            }
            Kind::Detach(id) => account.speakers.retain(|speaker| speaker.id != *id),
            Kind::Send(send) => self.send(person, &mut account, send)?,
            Kind::Take(take) => self.take(&mut account, take, now_ms)?,
            Kind::Adjust(change) => adjust(&mut account, change, now_ms)?,
            Kind::Drop(drop) => remove_dead(&mut account, &drop.speaker),
            Kind::Rewind(_) | Kind::SetCap(_) | Kind::OpenRoom(_) | Kind::Share(_) => {}
            Kind::SetSleep(_) | Kind::EndSleep(_) => {}
        }
        self.store_speakers(person, account, kind, edit);
        self.release_unused(person, edit);
        Ok(())
    }

    fn speakers_of(&self, person: PersonId) -> AccountSpeakers {
        self.speakers.of(person).cloned().unwrap_or_default()
    }

    fn store_speakers(
        &mut self,
        person: PersonId,
        mut account: AccountSpeakers,
        cause: &Kind,
        edit: &mut Edit<'_>,
    ) {
        if edit.is_bridged {
            // Once the bridge falls silent too, the idle pause stops the music.
            account.bookmark = None;
        } else {
            self.follow_in_personal_room(person, &mut account, cause, edit.times, edit.applied);
        }
        self.speakers.put(person, account);
    }

    fn set_cap(&mut self, cap: u32, sender: &Sender, edit: &mut Edit<'_>) -> Result<(), Rejection> {
        if !sender.operates {
            return Err(Denial::NeedsOperator.into());
        }
        self.speakers.cap = cap;
        for (person, _) in self.speakers.clone().accounts() {
            let mut account = self.speakers_of(person);
            account.enforce(cap, "", edit.now_ms());
            self.speakers.put(person, account);
            self.release_unused(person, edit);
        }
        Ok(())
    }

    /// It is in no room yet.
    fn new_speaker(
        &self,
        person: PersonId,
        device: &[u8],
        attach: &wire::AttachSpeakerRequest,
        now_ms: i64,
    ) -> Result<wire::Speaker, Rejection> {
        if hex::decode_to_slice(&attach.speaker, &mut [0; 8]).is_err() {
            return Err(Rejection::other(ErrorCode::Invalid, "a speaker's id has 16 hex digits"));
        }
        let name = if attach.name.is_empty() {
            let id = DeviceId::from_wire(device).map_err(Malformed::from)?;
            let login = self.people.get(person).and_then(|person| person.devices.get(&id));
            &login.ok_or(Denial::LoggedOut)?.name
        } else {
            check_text("a device's name", USER_NAME_BYTES_MAX, &attach.name)
                .map_err(Malformed::from)?;
            &attach.name
        };
        Ok(wire::Speaker {
            id: attach.speaker.clone(),
            name: name.clone(),
            device: hex::encode(device),
            sounds: attach.sounds,
            at_ms: now_ms,
            volume: checked_volume(attach.volume)?,
            muted: attach.muted,
            stays_silent: attach.stays_silent && self.level >= FeatureLevel::SCHEDULED,
            ..Default::default()
        })
    }

    /// The code of a room that exists, and that a person may enter.
    pub(in crate::shard) fn entered_room(
        &self,
        person: Option<PersonId>,
        code: &str,
    ) -> Result<RoomCode, Rejection> {
        let code = RoomCode::parse(code).map_err(Malformed::from)?;
        self.may_enter(person, &code)?;
        self.room(&code).ok_or(Denial::RoomUnknown)?;
        Ok(code)
    }

    /// Adds a speaker to an account's list. `known` is the revision at which the speaker last saw itself listed.
    fn attach(
        &self,
        account: &mut AccountSpeakers,
        mut new: wire::Speaker,
        known: u64,
    ) -> Result<(), Rejection> {
        let id = new.id.clone();
        let now_ms = new.at_ms;
        // A laptop that wakes up stays silent if the sound has moved on meanwhile.
        let successors = account.sounding().filter(|speaker| speaker.room == new.room);
        if let Some(at_ms) = successors.map(|speaker| speaker.at_ms).min()
            && (1..account.moved).contains(&known)
        {
            new.stop(at_ms.max(now_ms));
        }
        let is_full = account.speakers.len() >= SPEAKERS_MAX;
        match account.expect_mut(&id) {
            Ok(listed) if listed.room == new.room => {}
            Ok(listed) => {
                listed.room = new.room;
                listed.sounds = new.sounds;
                listed.at_ms = new.at_ms;
            }
            Err(_) if is_full => return Err(Denial::Full("running players", SPEAKERS_MAX).into()),
            Err(_) => account.speakers.push(new),
        }
        account.enforce(self.speakers.cap, if known == 0 { &id } else { "" }, now_ms);
        Ok(())
    }

    fn send(
        &self,
        person: PersonId,
        account: &mut AccountSpeakers,
        send: &wire::SendSoundRequest,
    ) -> Result<(), Rejection> {
        let room = self.entered_room(Some(person), &send.room)?.to_string();
        if send.also {
            account.expect_below(self.speakers.cap, &send.speaker)?;
        } else {
            let asked = account.speakers.iter_mut().filter(|speaker| speaker.asked_room == room);
            asked.for_each(wire::Speaker::clear_request);
        }
        let speaker = account.expect_mut(&send.speaker)?;
        speaker.asked_room = room;
        speaker.asked_also = send.also;
        Ok(())
    }

    fn take(
        &self,
        account: &mut AccountSpeakers,
        take: &wire::TakeSoundRequest,
        now_ms: i64,
    ) -> Result<(), Rejection> {
        // A speaker that was dropped sees that in the answer, attaches, and sends this again.
        let Some(taker) = account.get(&take.speaker).filter(|it| it.take < take.take).cloned()
        else {
            return Ok(());
        };
        // For a speaker that was asked to take the sound, the cap was checked when it was asked.
        if take.also && taker.asked_room != taker.room {
            account.expect_below(self.speakers.cap, &taker.id)?;
        }
        // A borrowed speaker runs on its owner's machine, so it silences the borrower's others only when it was asked to.
        let is_asked_alone = !taker.asked_room.is_empty() && !taker.asked_also;
        let silences_others = !take.also && (!taker.is_borrowed || is_asked_alone);
        let at_ms = take.at_ms.min(now_ms + AHEAD_MS_MAX).max(0);
        for speaker in account.speakers.iter_mut().filter(|speaker| speaker.room == taker.room) {
            if speaker.id == taker.id {
                speaker.sounds = true;
                speaker.at_ms = at_ms;
                speaker.take = take.take;
                speaker.delay_ms = take.delay_ms;
                speaker.clear_request();
            } else if silences_others {
                speaker.stop(at_ms);
            }
        }
        if silences_others {
            account.moved = self.speakers.revision.saturating_add(1);
        }
        account.enforce(self.speakers.cap, &taker.id, at_ms);
        Ok(())
    }
}

impl Sender {
    pub(in crate::shard) fn account(&self) -> Result<PersonId, Denial> {
        match self.kind {
            Some(people::Kind::Guest) => Err(Denial::NeedsAccount),
            _ => self.author.id().ok_or(Denial::NeedsLogin),
        }
    }
}

fn adjust(
    account: &mut AccountSpeakers,
    change: &wire::AdjustSpeakerRequest,
    now_ms: i64,
) -> Result<(), Rejection> {
    let speaker = account.expect_mut(&change.speaker)?;
    speaker.volume = checked_volume(change.volume.unwrap_or(speaker.volume))?;
    speaker.muted = change.muted.unwrap_or(speaker.muted);
    if change.stop {
        speaker.stop(now_ms);
        speaker.clear_request();
    }
    Ok(())
}

/// A player that was restarted after a crash has waited in silence for its predecessor, and inherits the sound. One that
/// was told to stay silent does not, so that a power cut starts no music.
fn remove_dead(account: &mut AccountSpeakers, id: &str) {
    let Some(index) = account.speakers.iter().position(|speaker| speaker.id == id) else { return };
    let dead = account.speakers.remove(index);
    let is_same = |it: &&mut wire::Speaker| {
        (&it.device, &it.name, &it.room) == (&dead.device, &dead.name, &dead.room)
    };
    let heir = account.speakers[index..].iter_mut().rfind(is_same);
    if let Some(heir) = heir.filter(|heir| dead.sounds && !heir.sounds && !heir.stays_silent) {
        heir.asked_room = dead.room;
        heir.asked_also = true;
    }
}

fn checked_volume(volume: u32) -> Result<u32, Malformed> {
    let wrong =
        || Malformed::OutOfRange { what: "a volume", range: "0 to 100".into(), got: volume.into() };
    Some(volume).filter(|volume| *volume <= 100).ok_or_else(wrong)
}
