//! Proposes logins with the identities of an OpenID Connect provider, and links and unlinks those
//! identities.

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::{DeviceId, PersonId};
use jam_proto::people::{Actor, Denial, IdentityRequest};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{Admit, Identity, IdentityLogIn, Name};

use super::Directory;
use crate::names;

/// Leaves room for a number within the limit on names.
const NAME_BYTES_MAX: usize = 48;
/// The last candidate for a name ends in a random number below this.
const RANDOM_SUFFIX_END: u32 = 1_000_000;

impl Directory {
    /// Logs a device in. With `names`, an unknown identity gets an account, under one of these or a
    /// similar name.
    pub async fn log_in_identity(
        &self,
        identity: Identity,
        device: Admit,
        names: Option<Vec<String>>,
    ) -> Result<(), ApiError> {
        let id = DeviceId::from_wire(&device.device)?;
        let login = |name: Option<Name>| {
            let person = PersonId(rand::random()).to_wire();
            let admit = Some(Admit { person, name, ..device.clone() });
            Kind::IdentityLogIn(IdentityLogIn { identity: Some(identity.clone()), admit })
        };

        // The first attempt has no name, so it succeeds only for a known identity.
        let mut outcome = self.change_identity(id, login(None)).await;
        let candidates = names.as_deref().map(candidates).unwrap_or_default();
        for name in candidates {
            if !matches!(outcome, Err(ApiError::Denied(Denial::NeedsInvite | Denial::NameTaken))) {
                break;
            }
            outcome = self.change_identity(id, login(Some(name))).await;
        }
        outcome
    }

    /// As [`Self::change`], for the kinds of an [`IdentityRequest`]. `device` is the one that asks,
    /// or that logs in.
    pub async fn change_identity(&self, device: DeviceId, kind: Kind) -> Result<(), ApiError> {
        let action = match kind {
            Kind::Link(_) => "link_identity",
            Kind::Unlink(_) => "unlink_identity",
            _ => "log_in_identity",
        };
        let actor = Actor::Device(device);
        let change = actor.asks(kind);

        self.catch_up().await?;
        if let Some(request) = IdentityRequest::from_wire(&change)? {
            self.group.read(Shard::clone).check_identity(&request)?;
        }

        self.audit.write(&self.record(actor, action), "asked").await;
        let committed = self.commit(Op::People(Box::new(change))).await;

        let code = committed.as_ref().err().map(ApiError::code);
        // After a login, the device has an owner for the record to name.
        let record = self.record(actor, action);
        self.audit.write(&record, code.as_ref().map_or("ok", |code| code.as_str())).await;
        committed
    }
}

/// Valid names for a new account, best first. A user name may be an e-mail address, which others
/// are not to see.
fn candidates(suggested: &[String]) -> Vec<Name> {
    let cleaned = suggested.iter().filter_map(|name| {
        let local = name.split('@').next()?.char_indices();
        let short = local.take_while(|(at, _)| *at < NAME_BYTES_MAX).map(|(_, letter)| letter);
        let short: String = short.collect();
        let plain = short.replace(|letter: char| !letter.is_alphanumeric(), " ");
        // A suggestion that is invalid in both forms is skipped.
        names::parse(&short).or_else(|_| names::parse(&plain)).ok()
    });
    let mut all: Vec<Name> = cleaned.collect();

    // Numbered variants follow, in case those names are taken.
    let stem = all.first().map_or("Listener", |name| name.shown.as_str()).to_owned();
    let numbers = (2..10).chain([rand::random::<u32>() % RANDOM_SUFFIX_END]);
    all.extend(numbers.filter_map(|number| names::parse(&format!("{stem} {number}")).ok()));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_from_a_provider_leads_to_valid_candidates() {
        let first = |suggested: &[&str]| {
            let all = candidates(&suggested.iter().copied().map(String::from).collect::<Vec<_>>());
            format!("{}, {}", all[0].shown, all[1].shown)
        };
        assert_eq!(first(&["ann@example.org", "Ann O'Neil"]), "ann, Ann O'Neil");
        assert_eq!(first(&["<Zoë> 🎉"]), "Zoë, Zoë 2");
        assert_eq!(first(&["\n", "@"]), "Listener 2, Listener 3");
        assert_eq!(first(&[&"山".repeat(500)]), format!("{0}, {0} 2", "山".repeat(16)));
    }
}
