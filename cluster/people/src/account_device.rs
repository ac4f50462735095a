//! A device that is logged in to an account, and how it lets another one in.

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::DeviceId;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::people::{self, Actor, Denial, Person};
use jam_proto::wire::log::v1::{Admit, people_change};
use jam_proto::wire::peer::v1::approval_step::Kind;
use jam_proto::wire::peer::v1::{Applicant, Approval, ApprovalStep};

use super::directory::Directory;
use super::requester::Requester;

/// The account behind a request's access token, and its device.
pub struct AccountDevice {
    pub person: Person,
    pub device: DeviceId,
}

impl AccountDevice {
    /// Whatever adds a way into the account requires the device's current refresh token, so that a
    /// stolen access token cannot become a lasting login.
    pub fn has_refresh_token(&self, token: RefreshToken) -> bool {
        let device = self.person.devices.get(&self.device);
        device.and_then(|device| device.refresh.last()) == Some(&token.hash())
    }
}

impl Directory {
    /// Identifies the account that sent a request, from the current state and within its rate
    /// limit. Guests are refused.
    pub async fn account_of(&self, who: &Requester) -> Result<AccountDevice, ApiError> {
        let Actor::Device(device) = who.actor() else { return Err(Denial::NeedsLogin.into()) };
        self.limits.account.take(who.person())?;

        self.catch_up().await?;
        let person = self.group.read(|shard| shard.people().of_device(device).cloned());
        let person = person.ok_or(Denial::LoggedOut)?;
        if person.kind == people::Kind::Guest {
            return Err(Denial::NeedsAccount.into());
        }
        Ok(AccountDevice { person, device })
    }

    /// Applies an account's step to the entry of `key`: a typed code, or the secret of a QR code.
    pub async fn step_approval_as(
        &self,
        by: &AccountDevice,
        key: &str,
        kind: Kind,
    ) -> Result<Approval, ApiError> {
        if matches!(kind, Kind::Open(_)) {
            self.limits.codes.take(by.person.id)?;
        }
        let person = hex::encode(by.person.id.0);
        self.step_approval(ApprovalStep { key: key.to_owned(), person, kind: Some(kind) }).await
    }

    /// Logs a waiting device in. The log refuses it if the approver has been logged out meanwhile.
    pub async fn approve(&self, by: &AccountDevice, applicant: &Applicant) -> Result<(), ApiError> {
        // A repeat, after which the device may have rotated its token.
        if by.person.devices.keys().any(|id| id.0[..] == applicant.device[..]) {
            return Ok(());
        }

        let admit = Admit {
            person: by.person.id.to_wire(),
            password: by.person.password.clone(),
            device: applicant.device.to_vec(),
            device_name: applicant.name.clone(),
            refresh: applicant.refresh.to_vec(),
            ..Admit::default()
        };
        self.change(Actor::Device(by.device), people_change::Kind::LogIn(admit)).await
    }
}
