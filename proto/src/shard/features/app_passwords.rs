//! The passwords of Subsonic apps, and API tokens. They are stored with people, because each acts
//! as a device of its account.

use super::export::{Field, Value};
use super::{Feature, Upkeep};
use crate::answer::Id;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::people::{ApiTokens, AppPasswords, People};
use crate::shard::Core;
use crate::shard::answers::Sender;
use crate::wire::log::v1 as log;

impl Feature for AppPasswords {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(people) = &mut snapshot.people {
            people.app_passwords = self.to_wire();
            people.api_tokens = self.tokens.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(people) = &snapshot.people {
            *self = Self::from_wire(&people.app_passwords)?;
            self.tokens = ApiTokens::from_wire(&people.api_tokens)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten()
            && let Some(id) = was.id()
        {
            self.remove_all(id);
        }
    }

    /// Exports the API tokens, if there are any. The node exports app passwords as its API lists
    /// them.
    fn export(&self, core: &Core, user: &User) -> Vec<Field> {
        let User::Person(person) = user else { return Vec::new() };
        let tokens = core.people.api_tokens_of(*person);
        if tokens.is_empty() {
            return Vec::new();
        }

        let records = tokens.iter().map(|token| {
            Value::record([
                ("id", Value::text(&token.id)),
                ("name", Value::text(&token.name)),
                ("created_unix", Value::Signed(token.created_unix)),
            ])
        });
        vec![("api_tokens", Value::list(records))]
    }
}

/// Adds an app password to the sender's account, and returns its short id.
pub(in crate::shard) fn create(
    people: &mut People,
    new: &log::StoredAppPassword,
    sender: &Sender,
) -> Result<Id, Rejection> {
    people.create_app_password(sender.author.id(), new).map(Id)
}

/// Revokes one of the sender's app passwords, and returns its short id.
pub(in crate::shard) fn revoke(
    people: &mut People,
    short_id: u64,
    sender: &Sender,
) -> Result<Id, Rejection> {
    people.revoke_app_password(sender.author.id(), short_id).map(Id)
}
