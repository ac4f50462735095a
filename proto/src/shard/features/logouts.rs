//! The logouts of single devices and the deletions of accounts. Only these ask a device to erase
//! its downloads, and it may learn of them long after the state has dropped it and its owner.

use imbl::Vector;

use super::export::Field;
use super::{Feature, Upkeep};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::ids::{DeviceId, PersonId};
use crate::people::secrets::digest;
use crate::people::{Actor, Change, Kind, People, Request};
use crate::shard::Core;
use crate::wire::log::v1 as log;

/// This many take 160 kB. A device whose logout has been dropped only locks its downloads.
const KEPT_MAX: usize = 10_000;

/// The latest logouts, oldest first.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct Logouts(Vector<Logout>);

/// The hash of a device's id or of an account's, so that no id outlasts its deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::shard) struct Logout([u8; 16]);

impl Logout {
    fn of_device(device: DeviceId) -> Self {
        Self(digest("jam 2027-01-08 logged-out device", &device.0))
    }

    fn of_account(person: PersonId) -> Self {
        Self(digest("jam 2027-01-08 deleted account", &person.0))
    }

    /// What to record if a request succeeds. Guests have no downloads.
    pub fn made_by(people: &People, request: &Request) -> Option<Self> {
        if let Change::Forget(id) = request.change {
            let is_account = people.get(id)?.kind != Kind::Guest;
            return is_account.then(|| Self::of_account(id));
        }

        let device = match (&request.change, request.actor) {
            (Change::EndDevice(device), _) => *device,
            (Change::EndAllDevices, Actor::Device(own)) => own,
            _ => return None,
        };
        let caller = people.person_of(request.actor)?;
        let is_own = caller.kind != Kind::Guest && caller.devices.contains_key(&device);
        is_own.then(|| Self::of_device(device))
    }
}

impl Logouts {
    pub fn record(&mut self, logout: Logout) {
        self.0.push_back(logout);
        if self.0.len() > KEPT_MAX {
            self.0.pop_front();
        }
    }

    pub fn has_device(&self, device: DeviceId) -> bool {
        self.0.contains(&Logout::of_device(device))
    }

    pub fn has_account(&self, person: PersonId) -> bool {
        self.0.contains(&Logout::of_account(person))
    }
}

impl Feature for Logouts {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.logouts = self.0.iter().map(|logout| logout.0.to_vec()).collect();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        for stored in &snapshot.logouts {
            let hash = stored.as_slice().try_into().map_err(|_| Malformed::Missing("a logout"))?;
            self.record(Logout(hash));
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, _: &Author, _: &Author, _: &mut Upkeep<'_>) {}

    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}
