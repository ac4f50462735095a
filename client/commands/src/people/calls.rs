//! Calls the `Accounts` service and shows its answers, for the commands about people.

use jam_listener::error::Failure;
use jam_listener::net::connection::Signed;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::Person;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use serde_json::{Value, json};
use tonic::{Response, Status};

const SHORT_ID_BYTES: usize = 4;

/// Sends a query. It tries each of the given servers, because an admin token is valid at only one
/// of them.
pub async fn ask<T>(
    options: &Options,
    what: &str,
    call: impl AsyncFn(AccountsClient<Signed>) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster.ask(what, async |node, _| call(node.accounts()).await).await
}

/// Sends a change, to the same servers as [`ask`].
pub async fn change<T>(
    options: &Options,
    what: &str,
    call: impl AsyncFn(AccountsClient<Signed>) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster.edit(what, &mut false, async |node, _| call(node.accounts()).await).await
}

/// Returns the only match for `word`, and fails if there are none or several. `list` names the
/// command that lists the candidates.
pub(super) fn only_match<T>(
    found: impl IntoIterator<Item = T>,
    word: &str,
    list: &str,
) -> Result<T, Failure> {
    let mut found = found.into_iter();
    let word = text::clean(word);
    let why = match (found.next(), found.next()) {
        (Some(one), None) => return Ok(one),
        (Some(_), Some(_)) => {
            format!("'{word}' is ambiguous; give the id, as `jam {list}` shows it")
        }
        (None, _) => format!("there is no '{word}'; `jam {list}` shows what there is"),
    };
    Err(Failure::refused(ErrorCode::Invalid, why))
}

/// The beginning of an id in hex, which is enough to distinguish it from others.
pub(super) fn short_id(id: &[u8]) -> String {
    hex::encode(&id[..id.len().min(SHORT_ID_BYTES)])
}

/// Whether a word is this id, or at least as much of it as [`short_id`] shows. A shorter prefix
/// might be a name, such as `ada`.
pub(super) fn is_id(word: &str, id: &[u8]) -> bool {
    word.starts_with(&short_id(id)) && hex::encode(id).starts_with(word)
}

pub(super) fn person_json(person: &Person) -> Value {
    json!({"person": hex::encode(&person.id), "name": person.name, "kind": person.kind})
}

pub(super) fn person_text(person: &Person) -> String {
    // "Guest" is also a role in a room, and this person may have another one.
    let kind = if person.kind == "guest" { "no account" } else { &person.kind };
    text::clean(&format!("{} ({kind})", person.name))
}

/// Prints a line of JSON for each item, or one table of all.
pub(super) fn show_all<T>(
    options: &Options,
    all: &[T],
    json: fn(&T) -> Value,
    row: fn(&T) -> Vec<String>,
) {
    let output = options.output();
    if output.is_json() {
        for item in all {
            output.show(|| json(item), String::new);
        }
    } else if all.is_empty() {
        output.remark("there are none");
    } else {
        let clean = |row: Vec<String>| row.iter().map(|cell| text::clean(cell)).collect();
        output.line(text::table(&all.iter().map(row).map(clean).collect::<Vec<_>>()));
    }
}
