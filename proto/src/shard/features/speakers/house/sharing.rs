//! With whom a house speaker is shared.

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::Event;
use crate::ids::{DeviceId, InviteId, PersonId, RoomCode};
use crate::people::Purpose;
use crate::shard::features::speakers::Edit;
use crate::shard::{Applied, Outcome, Shard, Times};
use crate::wire::log::v1::{ShareSpeaker, StoredHouseSpeaker};

/// The most accounts, and the most open invites, that one speaker is shared with.
const SHARES_MAX: usize = 32;
/// The most house speakers in one person's list, which every watch returns.
const USABLE_MAX: usize = 100;

impl Shard {
    /// Its owner shares a speaker and withdraws that. Anybody may give up their own share.
    pub(in crate::shard::features::speakers) fn share_speaker(
        &mut self,
        by: PersonId,
        share: &ShareSpeaker,
        edit: &mut Edit<'_>,
    ) -> Result<(), Rejection> {
        let mut record = self.usable_speaker(by, &share.speaker)?.clone();
        let person = PersonId::optional(&share.person).map_err(Malformed::from)?;
        let invite = InviteId::optional(&share.invite).map_err(Malformed::from)?;
        let gives_up = share.withdraw && person == Some(by) && invite.is_none();
        if by != record.owner_id() && !gives_up {
            let message = "only its owner decides who may use this speaker";
            return Err(Rejection::other(ErrorCode::NotAllowed, message));
        }
        record.invites.retain(|id| self.is_open_to_register(id, edit.times));
        match (person, invite) {
            (None, None) if share.withdraw => {
                record.shared_with.clear();
                record.invites.clear();
            }
            _ if share.withdraw => {
                record.shared_with.retain(|id| *id != share.person);
                record.invites.retain(|id| *id != share.invite);
            }
            (Some(person), None) => self.add_speaker_user(&mut record, person)?,
            (None, Some(_)) => self.add_speaker_invite(&mut record, &share.invite, edit.times)?,
            _ => return Err(Malformed::Missing("either an account or an invite").into()),
        }
        let holder = record.holder();
        if record.users().any(|user| user == holder) {
            self.speakers.put_house(record);
            return Ok(());
        }
        if holder != by {
            self.note_takeover(holder, &record.name, by, edit);
        }
        self.give_back(record, edit);
        Ok(())
    }

    /// Gives the account that a device has just registered the speakers that its invite promised.
    pub(in crate::shard) fn share_with_invited(&mut self, invite: InviteId, device: DeviceId) {
        let Some(person) = self.people.of_device(device).map(|person| person.id) else { return };
        let invite = invite.to_wire();
        let promised = self.speakers.house.iter().filter(|record| record.invites.contains(&invite));
        for mut record in promised.cloned().collect::<Vec<_>>() {
            if self.add_speaker_user(&mut record, person).is_ok() {
                self.speakers.put_house(record);
            }
        }
    }

    /// Erases a forgotten person's house speakers, shares and loans. Returns the events of personal rooms that lose their sound.
    pub(in crate::shard) fn forget_in_house(
        &mut self,
        person: PersonId,
        times: Times,
    ) -> Vec<(RoomCode, Vec<Event>)> {
        let mut applied = Applied::only(Outcome::Nothing);
        let edit = &mut Edit { times, is_bridged: false, applied: &mut applied };
        for record in self.speakers.house.usable_by(person).cloned().collect::<Vec<_>>() {
            if record.owner_id() == person {
                self.unlist_speaker(record.holder(), &record.run, edit);
                self.speakers.remove_house(&record.id);
            } else if record.holder() == person {
                self.give_back(record, edit);
            }
        }
        let id = person.to_wire();
        let named = self.speakers.house.iter().filter(|record| {
            record.shared_with.contains(&id) || record.last_loan.iter().any(|it| it.person == id)
        });
        for mut record in named.cloned().collect::<Vec<_>>() {
            record.shared_with.retain(|user| *user != id);
            record.last_loan.take_if(|loan| loan.person == id);
            self.speakers.put_house(record);
        }
        applied.events
    }

    fn add_speaker_user(
        &self,
        record: &mut StoredHouseSpeaker,
        person: PersonId,
    ) -> Result<(), Denial> {
        if record.users().any(|user| user == person) {
            return Ok(());
        }
        if self.people.get(person).is_none() || self.is_guest(person) {
            return Err(Denial::PersonUnknown);
        }
        if record.shared_with.len() >= SHARES_MAX {
            return Err(Denial::Full("accounts that share a speaker", SHARES_MAX));
        }
        if self.speakers.house.usable_by(person).count() >= USABLE_MAX {
            return Err(Denial::Full("speakers shared with one account", USABLE_MAX));
        }
        record.shared_with.push(person.to_wire());
        Ok(())
    }

    fn add_speaker_invite(
        &self,
        record: &mut StoredHouseSpeaker,
        invite: &[u8],
        times: Times,
    ) -> Result<(), Denial> {
        if !self.is_open_to_register(invite, times) {
            return Err(Denial::InviteVoid);
        }
        record.invites.retain(|id| id != invite);
        if record.invites.len() >= SHARES_MAX {
            return Err(Denial::Full("invites that share a speaker", SHARES_MAX));
        }
        record.invites.push(invite.to_vec());
        Ok(())
    }

    fn is_open_to_register(&self, id: &[u8], times: Times) -> bool {
        let invite = InviteId::from_wire(id).ok().and_then(|id| self.people.invite(id));
        invite.is_some_and(|invite| {
            matches!(invite.purpose, Purpose::Account | Purpose::Operator)
                && invite.is_open(times.aged)
        })
    }
}
