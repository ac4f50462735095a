//! What operators do about other people.

use std::time::Duration;

use jam_proto::ids::PersonId;
use jam_proto::people::Purpose;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{ListPeopleReply, ListPeopleRequest, Person};

use super::calls::{ask, is_id, only, person_json, short, show_all};
use super::{account, invites};
use crate::error::{Failure, malformed};
use crate::options::Options;

const RESET_LIFETIME: Duration = Duration::from_secs(24 * 3600);

pub(super) async fn list(options: &Options) -> Result<(), Failure> {
    let ListPeopleReply { mut people, locked } = named(options, "").await?;
    people.sort_by_cached_key(|person| person.name.to_lowercase());
    if !options.output().is_json() {
        for person in people.iter_mut().filter(|person| locked.contains(&person.id)) {
            person.kind += " (locked)";
        }
    }
    show_all(options, &people, person_json, |person| {
        vec![short(&person.id), person.name.clone(), person.kind.clone()]
    });
    Ok(())
}

pub(super) async fn reset(options: &Options, word: &str) -> Result<(), Failure> {
    let id = PersonId::from_wire(&find(options, word).await?.id).map_err(malformed)?;
    invites::make(options, &Purpose::Reset(id), RESET_LIFETIME, 1).await
}

pub(super) async fn forget(
    options: &Options,
    word: String,
    is_unverified: bool,
    is_sure: bool,
) -> Result<(), Failure> {
    if is_unverified {
        return account::forget(options, Who::Unverified(word.clone()), &word, is_sure).await;
    }
    let person = find(options, &word).await?;
    account::forget(options, Who::Person(person.id), &person.name, is_sure).await
}

/// By id, or else by name: anybody may call themselves as another one's id reads.
async fn find(options: &Options, word: &str) -> Result<Person, Failure> {
    jam_proto::ids::check_user_name(word)?;
    let mut found = named(options, "").await?.people;
    found.retain(|person| is_id(word, &person.id));
    if found.is_empty() {
        found = named(options, word).await?.people;
    }
    only(found, word, "people")
}

/// An empty name fits all.
async fn named(options: &Options, name: &str) -> Result<ListPeopleReply, Failure> {
    let request = ListPeopleRequest { name: name.to_owned() };
    ask(options, "the people", async |mut node| node.list_people(request.clone()).await).await
}
