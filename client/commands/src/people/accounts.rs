//! `jam people`: lists, invites, promotes, resets and deletes accounts and guests.

use std::time::Duration;

use clap::{Args, Subcommand};
use jam_listener::error::{Failure, malformed};
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::ids::PersonId;
use jam_proto::people::Purpose;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{ListPeopleReply, ListPeopleRequest, Person, SetOperatorRequest};

use super::calls::{ask, change, is_id, only_match, person_json, short_id, show_all};
use super::{account, invites};
use crate::common::run::{Context, Run};
use crate::common::values;

const RESET_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// List accounts and guests, invite somebody to register, or promote, reset or delete an account
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam people\n  jam people invite")]
pub struct PeopleArgs {
    #[command(subcommand)]
    pub verb: Option<PeopleVerb>,
}

#[derive(Subcommand, Debug)]
pub enum PeopleVerb {
    /// Create a registration link (operators, unless the cluster setting accounts-invite is on)
    #[command(
        after_help = "Examples:\n  jam people invite\n  jam people invite --uses 5 --for 30d"
    )]
    Invite {
        /// Make the new account an operator (operators only)
        #[arg(long, conflicts_with = "uses")]
        operator: bool,
        /// How long the link is valid
        #[arg(long = "for", value_name = "TIME", default_value = "7d", value_parser = values::lifetime)]
        lifetime: Duration,
        /// How many accounts can register with it
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = invites::uses())]
        uses: u32,
    },
    /// Make an account an operator (operators)
    #[command(after_help = "Example:\n  jam people promote ann")]
    Promote {
        /// A name or an id, as `jam people` lists them
        name: String,
    },
    /// Make an operator an ordinary account, and end their registration and reset links (operators)
    #[command(after_help = "Example:\n  jam people demote ann")]
    Demote {
        /// A name or an id, as `jam people` lists them
        name: String,
    },
    /// Revoke an account's password and logins, and create a password reset link (operators)
    #[command(
        after_help = "Example:\n  jam people reset ann\n\nWithout a login, on a node's machine:\n  jam people reset ann --token-file /var/lib/jam/admin-token \\\n    --servers https://host1:7701 --ca /etc/jam/ca.pem"
    )]
    Reset {
        /// A name or an id, as `jam people` lists them
        name: String,
    },
    /// Delete an account or a guest, and remove the name from all rooms (operators)
    #[command(
        visible_alias = "remove",
        after_help = "Examples:\n  jam people forget ann\n  jam people forget ann --unverified"
    )]
    Forget {
        /// A name or an id, as `jam people` lists them
        name: String,
        /// Remove a name that was used without a login
        #[arg(long)]
        unverified: bool,
        /// Don't ask for confirmation; without a terminal, as in scripts, jam never asks
        #[arg(long)]
        yes: bool,
    },
    /// List them, as `jam people` does
    #[command(after_help = "Example:\n  jam people list")]
    List,
}

impl Run for PeopleArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb.unwrap_or(PeopleVerb::List) {
            PeopleVerb::List => list(options).await,
            PeopleVerb::Invite { operator, lifetime, uses } => {
                let purpose = if operator { Purpose::Operator } else { Purpose::Account };
                invites::make(options, &purpose, lifetime, uses).await
            }
            PeopleVerb::Promote { name } => set_operator(options, &name, true).await,
            PeopleVerb::Demote { name } => set_operator(options, &name, false).await,
            PeopleVerb::Reset { name } => reset(options, &name).await,
            PeopleVerb::Forget { name, unverified, yes } => {
                forget(options, name, unverified, yes).await
            }
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(PeopleVerb::List))
    }
}

async fn list(options: &Options) -> Result<(), Failure> {
    let ListPeopleReply { mut people, locked, walls } = list_by_name(options, "").await?;
    people.sort_by_cached_key(|person| person.name.to_lowercase());
    if !options.output().is_json() {
        for person in people.iter_mut().filter(|person| locked.contains(&person.id)) {
            person.kind += " (locked)";
        }
        for wall in people.iter_mut().filter(|person| walls.contains(&person.id)) {
            "wall".clone_into(&mut wall.kind);
        }
    }

    show_all(options, &people, person_json, |person| {
        vec![short_id(&person.id), person.name.clone(), person.kind.clone()]
    });
    Ok(())
}

async fn set_operator(options: &Options, word: &str, is_operator: bool) -> Result<(), Failure> {
    let mut person = find(options, word).await?;
    let request = SetOperatorRequest { person: person.id.clone(), is_operator };
    change(options, "the change", async |mut node| node.set_operator(request.clone()).await)
        .await?;

    person.kind = if is_operator { "operator" } else { "account" }.to_owned();
    let role = if is_operator { "an operator" } else { "an ordinary account" };
    let line = || format!("{} is {role}.", text::clean(&person.name));
    options.output().show(|| person_json(&person), line);
    Ok(())
}

async fn reset(options: &Options, word: &str) -> Result<(), Failure> {
    let person = find(options, word).await?;
    let id = PersonId::from_wire(&person.id).map_err(malformed)?;
    invites::make(options, &Purpose::Reset(id), RESET_LIFETIME, 1).await
}

async fn forget(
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

/// Finds a person by id, or else by name. The id comes first, because anybody may choose a name
/// that looks like another person's id.
async fn find(options: &Options, word: &str) -> Result<Person, Failure> {
    jam_proto::ids::check_user_name(word)?;

    let mut found = list_by_name(options, "").await?.people;
    found.retain(|person| is_id(word, &person.id));
    if found.is_empty() {
        found = list_by_name(options, word).await?.people;
    }
    only_match(found, word, "people")
}

/// Lists the people with this name, or everybody if it is empty.
async fn list_by_name(options: &Options, name: &str) -> Result<ListPeopleReply, Failure> {
    let request = ListPeopleRequest { name: name.to_owned() };
    ask(options, "the people", async |mut node| node.list_people(request.clone()).await).await
}
