//! Devices, and the rotation of their refresh tokens.
//!
//! A client draws its next token and writes it down before it sends it. So each token of an honest
//! device has one successor, however often the request is sent. A token that comes with another
//! successor was copied. Nobody knows which copy is the owner's, so the device is logged out.

use super::Applying;
use super::change::{Change, NewDevice};
use super::person::{Device, Kind};
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId, TokenHash};
use crate::level::FeatureLevel;
use crate::limits;
use crate::time::{Flicks, SharedTime};

/// So many tokens of a device are remembered: a request that was held up on its way is no theft.
const TOKENS_KEPT: usize = 8;
/// So many idle devices are logged out with one request, which adds one at most.
const SWEPT_MAX: usize = 2;

impl Applying<'_> {
    /// The answer to a request for a device that is there already. A first token alone is not
    /// enough for a yes.
    pub(super) fn repeated(&self, change: &Change) -> Option<Result<(), Denial>> {
        let new = change.new_device()?;
        let owner = self.state.of_device(new.id)?;
        // A guest registers with the current token of their device, and repeats the request with
        // it.
        if self.level >= FeatureLevel::GUESTS
            && let Change::Register { name, .. } = change
            && owner.devices.get(&new.id)?.refresh.last() == Some(&new.refresh)
            && (owner.kind == Kind::Guest || owner.name == *name)
        {
            return (owner.kind != Kind::Guest).then_some(Ok(()));
        }
        let is_same = match change {
            Change::Enter { invite, .. } => owner.rooms.values().any(|has| has.invite == *invite),
            Change::LogIn { person, .. } => *person == owner.id,
            // The node has checked the password against the owner's.
            _ => owner.kind != Kind::Guest,
        };
        let is_unused = owner.devices.get(&new.id)?.refresh == [new.refresh];
        Some(if is_same && is_unused { Ok(()) } else { Err(Denial::Superseded) })
    }

    pub(super) fn add_device(&mut self, person: PersonId, new: NewDevice) {
        let device = Device { name: new.name, seen: self.now, refresh: vec![new.refresh] };
        self.state.edit(person, |person| {
            if person.devices.len() >= limits::DEVICES_MAX
                && let Some((&idle, _)) =
                    person.devices.iter().min_by_key(|(_, device)| device.seen)
            {
                person.devices.remove(&idle);
            }
            person.devices.insert(new.id, device);
        });
    }

    pub(super) fn refresh(
        &mut self,
        id: DeviceId,
        old: TokenHash,
        next: TokenHash,
    ) -> Result<(), Denial> {
        let person = self.state.of_device(id).ok_or(Denial::LoggedOut)?;
        let mut device = person.devices.get(&id).ok_or(Denial::LoggedOut)?.clone();
        if self.is_idle(device.seen) {
            self.end_device(id);
            return Err(Denial::LoggedOut);
        }
        match device.refresh.as_slice() {
            tokens if tokens.ends_with(&[old, next]) => {}
            tokens if tokens.ends_with(&[old]) && !tokens.contains(&next) => {
                device.refresh.push(next)
            }
            tokens if tokens.windows(2).any(|pair| pair == [old, next]) => {
                return Err(Denial::Superseded);
            }
            _ => {
                self.distrust(person.id);
                self.end_device(id);
                return Err(Denial::Stolen);
            }
        }
        device.refresh.drain(..device.refresh.len().saturating_sub(TOKENS_KEPT));
        device.seen = self.now;
        self.state.edit(person.id, |person| person.devices.insert(id, device));
        Ok(())
    }

    /// Logs out one device of the caller, or all.
    pub(super) fn log_out(&mut self, device: Option<DeviceId>) -> Result<(), Denial> {
        let caller = self.caller()?;
        match device {
            Some(device) if caller.devices.contains_key(&device) => self.end_device(device),
            Some(_) => {}
            None if caller.kind == Kind::Guest => self.remove(caller.id),
            None => self.end_all_devices(caller.id),
        }
        Ok(())
    }

    pub(super) fn end_all_devices(&mut self, id: PersonId) {
        self.distrust(id);
        self.state.edit(id, |person| {
            person.devices.clear();
            person.generation = person.generation.wrapping_add(1);
        });
    }

    pub(super) fn end_idle_devices(&mut self) {
        for _ in 0..SWEPT_MAX {
            match self.state.by_last_seen.get_min() {
                Some(&(seen, device)) if self.is_idle(seen) => self.end_device(device),
                _ => return,
            }
        }
    }

    fn is_idle(&self, seen: SharedTime) -> bool {
        seen < self.now - Flicks::from_secs(limits::DEVICE_IDLE_SECS_MAX)
    }

    /// A guest has no way back without the device, and is forgotten with it.
    fn end_device(&mut self, device: DeviceId) {
        match self.state.of_device(device).map(|person| (person.id, person.kind)) {
            Some((id, Kind::Guest)) => self.remove(id),
            Some((id, _)) => self.state.edit(id, |person| person.devices.remove(&device)),
            None => {}
        }
    }
}
