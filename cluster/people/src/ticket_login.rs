//! The device that has used a login ticket last. It is kept in memory, because a new ticket is easy
//! to get.

use std::sync::{Mutex, PoisonError};

use jam_proto::ids::DeviceId;
use jam_proto::people::Person;

/// How long after its login a device may replace a forgotten password.
const FRESH_SECS: i64 = 3600;

#[derive(Default)]
pub(crate) struct TicketLogin(Mutex<Option<Login>>);

struct Login {
    device: DeviceId,
    /// The hash of the account's password at that time.
    password: String,
    at_unix: i64,
}

impl TicketLogin {
    pub fn record(&self, person: &Person, device: DeviceId, now_unix: i64) {
        let login = Login { device, password: person.password.clone(), at_unix: now_unix };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(login);
    }

    pub fn is_fresh(&self, person: &Person, device: DeviceId, now_unix: i64) -> bool {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.as_ref().is_some_and(|login| {
            let is_recent = now_unix < login.at_unix + FRESH_SECS;
            login.device == device && login.password == person.password && is_recent
        })
    }
}
