//! The passwords of Subsonic apps. They are stored with people, because each acts as a device of its account.

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::level::FeatureLevel;
use crate::people::AppPasswords;
use crate::shard::answers::Answer;
use crate::shard::{Applied, Shard};
use crate::wire::log::v1 as log;

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    Create(&'a log::StoredAppPassword),
    /// By its short id.
    Revoke(u64),
}

impl Feature for AppPasswords {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::PEOPLE;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Create(_) | Change::Revoke(_) => FeatureLevel::LIBRARY,
        }
    }

    /// Answers with the short id.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, _| {
            let person = sender.author.id();
            let short_id = match change {
                Change::Create(new) => shard.people.create_app_password(person, new),
                Change::Revoke(short_id) => shard.people.revoke_app_password(person, short_id),
            };
            short_id.map(Answer::of)
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(people) = &mut snapshot.people {
            people.app_passwords = shard.people.app_passwords.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(people) = &snapshot.people else { return Ok(()) };
        shard.people.app_passwords = Self::from_wire(&people.app_passwords)?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if let Some(id) = was.id().filter(|_| now.is_forgotten()) {
            shard.people.app_passwords.remove_all(id);
        }
    }

    /// The node exports them as its API lists them.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}
