//! `jam me`

mod export;

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::wire::v1::RenameRequest;
use jam_proto::wire::v1::forget_request::Who;
use serde_json::json;

use super::account::{forget, forget_login, require_login};
use super::calls::change;
use crate::common::run::{Context, Run};
use crate::podcasts;

/// Change your name, export your data, or delete your account
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam me export")]
pub struct MeArgs {
    #[command(subcommand)]
    pub verb: MeVerb,
}

/// `jam me`
#[derive(Subcommand, Debug, Clone)]
pub enum MeVerb {
    /// Change your name, in all rooms and their histories
    #[command(after_help = "Example:\n  jam me rename Annie")]
    Rename {
        /// What others will call you, and what you log in with
        name: String,
    },
    /// Print all data that the cluster stores about you, as JSON
    #[command(after_help = "Example:\n  jam me export > me.json")]
    Export,
    /// Delete your account, and remove your name from all rooms; your songs stay in their queues
    #[command(after_help = "Example:\n  jam me delete")]
    Delete {
        /// Don't ask for confirmation; without a terminal, as in scripts, jam never asks
        #[arg(long)]
        yes: bool,
    },
}

impl Run for MeArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            MeVerb::Rename { name } => rename(options, name).await,
            MeVerb::Export => {
                options.output().keep_private();
                export::run(options).await
            }
            MeVerb::Delete { yes } => delete(options, yes).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, MeVerb::Export)
    }
}

async fn rename(options: &Options, name: String) -> Result<(), Failure> {
    let login = require_login(options)?;
    let request = RenameRequest { name: name.clone() };
    change(options, "the new name", async |mut node| node.rename(request.clone()).await).await?;

    // If the saved login can't be updated, the new name arrives with the next token.
    let _ = login.rename(&name).await;
    options.output().show(|| json!({"name": name}), || format!("You are {name} now."));
    Ok(())
}

async fn delete(options: &Options, is_sure: bool) -> Result<(), Failure> {
    let name = options.user()?;
    let who = match &options.login {
        Some(login) => Who::Person(login.saved().person.clone()),
        None => Who::Unverified(name.clone()),
    };
    forget(options, who, &name, is_sure).await?;

    // Without a state folder there are no subscriptions to delete.
    if let Ok(subscriptions) = podcasts::Store::of(options) {
        subscriptions.clear()?;
    }
    forget_login(options).await
}
