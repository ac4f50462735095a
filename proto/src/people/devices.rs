//! Devices, and the rotation of their refresh tokens.
//!
//! A client generates its next token and stores it before it sends it. So each token of an honest
//! device has one successor, however often the request is sent. If a token arrives with a different
//! successor, it was copied. Nobody knows which copy is the owner's, so the device is logged out.

use super::Applying;
use super::change::{Change, NewDevice};
use super::person::Person;
use super::person::{Device, Kind};
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId, TokenHash};
use crate::limits;
use crate::time::{Flicks, SharedTime};

/// The number of a device's tokens that are remembered, so that a delayed request is not mistaken
/// for theft.
const TOKENS_KEPT: usize = 8;
/// The most idle devices that are logged out with each request. A request adds at most one device.
const SWEPT_MAX: usize = 2;

impl Applying<'_> {
    /// The outcome of a request that would create a device which already exists, or `None` if the
    /// request is to be applied. Knowing the device's first token is not enough to succeed.
    pub(super) fn outcome_of_retry(&self, change: &Change) -> Option<Result<(), Denial>> {
        let new = change.new_device()?;
        let owner = self.state.of_device(new.id)?;

        if self.rules.is_guest_registration(owner, change) {
            return if owner.kind == Kind::Guest { None } else { Some(Ok(())) };
        }

        let is_same_request = match change {
            Change::Enter { invite, .. } => {
                owner.rooms.values().any(|membership| membership.invite == *invite)
            }
            Change::LogIn { person, .. } => *person == owner.id,
            // The node has checked the password against the owner's.
            _ => owner.kind != Kind::Guest,
        };
        let is_unused = owner.devices.get(&new.id)?.refresh == [new.refresh];
        Some(if is_same_request && is_unused { Ok(()) } else { Err(Denial::Superseded) })
    }

    /// Adds a device. At the limit, the person's least recently seen device is logged out.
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

    /// Replaces a device's refresh token `old` with `next`.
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
            // A retry of the latest rotation.
            tokens if tokens.ends_with(&[old, next]) => {}
            // A new rotation.
            tokens if tokens.ends_with(&[old]) && !tokens.contains(&next) => {
                device.refresh.push(next)
            }
            // A delayed request for an earlier rotation.
            tokens if tokens.windows(2).any(|pair| pair == [old, next]) => {
                return Err(Denial::Superseded);
            }
            // Anything else means that the token was copied.
            _ => {
                self.revoke_indirect_access(person.id);
                self.end_device(id);
                return Err(Denial::Stolen);
            }
        }

        let excess = device.refresh.len().saturating_sub(TOKENS_KEPT);
        device.refresh.drain(..excess);
        device.seen = self.now;
        self.state.edit(person.id, |person| person.devices.insert(id, device));
        Ok(())
    }

    /// Logs out one of the caller's devices, or all of them if `device` is `None`.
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
        self.revoke_indirect_access(id);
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

    /// Logs out a device. A guest cannot log in again without it, and so is forgotten with it.
    fn end_device(&mut self, device: DeviceId) {
        match self.state.of_device(device).map(|person| (person.id, person.kind)) {
            Some((id, Kind::Guest)) => self.remove(id),
            Some((id, _)) => self.state.edit(id, |person| person.devices.remove(&device)),
            None => {}
        }
    }
}

/// A guest registers with the current token of their device, and retries with the same token. If
/// the device's `owner` is still a guest, this is the first attempt.
pub(super) fn is_guest_registration(owner: &Person, change: &Change) -> bool {
    let Change::Register { name, device, .. } = change else { return false };
    let token = owner.devices.get(&device.id).and_then(|own| own.refresh.last());
    token == Some(&device.refresh) && (owner.kind == Kind::Guest || owner.name == *name)
}
