//! `jam api-token`: creates, lists and revokes the tokens of scripts and other programs.

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::net::connection::NodeClient;
use jam_listener::options::Options;
use jam_listener::print::dates::day;
use jam_listener::print::text;
use jam_proto::wire::v1::app_passwords_client::AppPasswordsClient;
use jam_proto::wire::v1::{ApiToken, ApiTokensReply, ApiTokensRequest};
use serde_json::{Value, json};
use tonic::{Response, Status};

use super::calls::show_all;
use crate::common::once;
use crate::common::run::{Context, Run};

/// Create, list or revoke tokens for scripts and Home Assistant
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam api-token create doorbell\n  jam api-token list")]
pub struct ApiTokenArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<ApiTokenVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum ApiTokenVerb {
    /// Generate a token for rooms, the catalog and speakers, and show it once
    #[command(after_help = "Example:\n  jam api-token create doorbell")]
    Create {
        /// What you call the program that gets it
        name: String,
    },
    /// List the names of your API tokens
    #[command(after_help = "Example:\n  jam api-token list")]
    List,
    /// Make a token invalid at every node
    #[command(visible_alias = "remove", after_help = "Example:\n  jam api-token revoke doorbell")]
    Revoke {
        /// An exact name or an id, as `jam api-token list` shows them
        name: String,
    },
}

impl Run for ApiTokenArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            Some(ApiTokenVerb::Create { name }) => create(options, name).await,
            Some(ApiTokenVerb::Revoke { name }) => revoke(options, name).await,
            Some(ApiTokenVerb::List) | None => list(options).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(ApiTokenVerb::List))
    }
}

/// Prints only the token to standard output, so that a script can save it.
async fn create(options: &Options, name: String) -> Result<(), Failure> {
    let secret = hex::encode(rand::random::<[u8; 16]>());
    let asked = ApiTokensRequest { create: Some(name.clone()), secret, ..Default::default() };

    // The secret identifies the change, so it needs no request id.
    let mut cluster = options.find().await?;
    let call = async |node: NodeClient| manage(node, asked.clone()).await;
    let reply = once::send(options, &mut cluster, "the API token", call).await?;

    let object = json!({"id": reply.id, "name": name.trim(), "token": reply.token});
    options.output().show(|| object, || text::clean(&reply.token));
    options.output().remark("enter this in your program; the token is not shown again");
    Ok(())
}

async fn revoke(options: &Options, name: String) -> Result<(), Failure> {
    let asked = ApiTokensRequest { revoke: Some(name.clone()), ..Default::default() };
    let mut cluster = options.find().await?;
    once::change(options, &mut cluster, "the API token", &asked, async |node, request| {
        manage(node, ApiTokensRequest { request, ..asked.clone() }).await
    })
    .await?;

    let message = || format!("The API token '{}' is revoked.", text::clean(&name));
    options.output().show(|| json!({"revoked": name}), message);
    Ok(())
}

async fn list(options: &Options) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let call = async |node: NodeClient, _| manage(node, ApiTokensRequest::default()).await;
    let tokens = cluster.ask("the lookup", call).await?.tokens;
    show_all(options, &tokens, token_json, token_row);
    Ok(())
}

async fn manage(
    node: NodeClient,
    asked: ApiTokensRequest,
) -> Result<Response<ApiTokensReply>, Status> {
    node.service(AppPasswordsClient::new).manage_tokens(asked).await
}

fn token_json(token: &ApiToken) -> Value {
    let ApiToken { id, name, created_unix } = token;
    json!({
        "type": "api_token",
        "id": id,
        "title": name,
        "name": name,
        "created_unix": created_unix,
    })
}

fn token_row(token: &ApiToken) -> Vec<String> {
    let created = format!("created {}", day(token.created_unix));
    vec![token.id.clone(), token.name.clone(), created]
}
