//! What the commands about people share: calls of the `Accounts` service, and how their answers are
//! shown.

use jam_listener::error::Failure;
use jam_listener::net::connection::Signed;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::Person;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use serde_json::{Value, json};
use tonic::{Response, Status};

/// A question, at any of the servers that were given: an admin token counts at one of them only.
pub async fn ask<T>(
    options: &Options,
    what: &str,
    call: impl AsyncFn(AccountsClient<Signed>) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster.ask(what, async |door, _| call(door.accounts()).await).await
}

/// A change, in the same way.
pub async fn change<T>(
    options: &Options,
    what: &str,
    call: impl AsyncFn(AccountsClient<Signed>) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster.edit(what, &mut false, async |door, _| call(door.accounts()).await).await
}

/// The only one of those that a word fits. `list` is the command that shows them.
pub(super) fn only<T>(
    found: impl IntoIterator<Item = T>,
    word: &str,
    list: &str,
) -> Result<T, Failure> {
    let (mut found, word) = (found.into_iter(), text::clean(word));
    let why = match (found.next(), found.next()) {
        (Some(one), None) => return Ok(one),
        (Some(_), Some(_)) => {
            format!("'{word}' is ambiguous; give the id, as `jam {list}` shows it")
        }
        (None, _) => format!("there is no '{word}'; `jam {list}` shows what there is"),
    };
    Err(Failure::refused(ErrorCode::Invalid, why))
}

/// Enough of an id to tell it from others.
pub(super) fn short(id: &[u8]) -> String {
    hex::encode(&id[..id.len().min(4)])
}

/// Whether a word is an id, or as much of it as [`short`] shows. Less might be a name, such as
/// `ada`.
pub(super) fn is_id(word: &str, id: &[u8]) -> bool {
    word.starts_with(&short(id)) && hex::encode(id).starts_with(word)
}

pub(super) fn person_json(person: &Person) -> Value {
    json!({"person": hex::encode(&person.id), "name": person.name, "kind": person.kind})
}

pub(super) fn person_text(person: &Person) -> String {
    // "Guest" is also a role in a room, and this person may have another one.
    let kind = if person.kind == "guest" { "no account" } else { &person.kind };
    text::clean(&format!("{} ({kind})", person.name))
}

/// A line of JSON for each, or one table.
pub(super) fn show_all<T>(
    options: &Options,
    all: &[T],
    json: fn(&T) -> Value,
    row: fn(&T) -> Vec<String>,
) {
    let output = options.output();
    if output.is_json() {
        all.iter().for_each(|one| output.show(|| json(one), String::new));
    } else if all.is_empty() {
        output.remark("there are none");
    } else {
        let clean = |row: Vec<String>| row.iter().map(|cell| text::clean(cell)).collect();
        output.line(text::table(&all.iter().map(row).map(clean).collect::<Vec<_>>()));
    }
}
