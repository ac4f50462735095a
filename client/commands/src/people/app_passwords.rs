//! `jam app-password`: creates, lists and revokes the passwords of Subsonic apps.

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, NodeClient};
use jam_listener::options::Options;
use jam_listener::print::dates::day;
use jam_listener::print::text;
use jam_proto::wire::v1::app_passwords_client::AppPasswordsClient;
use jam_proto::wire::v1::{AppPassword, AppPasswordsReply, AppPasswordsRequest};
use serde_json::{Value, json};
use tonic::{Response, Status};

use super::calls::show_all;
use super::invites::address_for_guests;
use crate::common::once;
use crate::common::run::{Context, Run};

/// Create, list or revoke passwords for Subsonic apps
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam app-password create phone\n  jam app-password list")]
pub struct AppPasswordArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<AppPasswordVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum AppPasswordVerb {
    /// Generate a password for one app, and show it once
    #[command(after_help = "Example:\n  jam app-password create phone")]
    Create {
        /// What you call the app or its device
        name: String,
    },
    /// List the names of your app passwords
    #[command(after_help = "Example:\n  jam app-password list")]
    List,
    /// Make a password invalid at every node
    #[command(visible_alias = "remove", after_help = "Example:\n  jam app-password revoke phone")]
    Revoke {
        /// An exact name or an id, as `jam app-password list` shows them
        name: String,
    },
}

impl Run for AppPasswordArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            Some(AppPasswordVerb::Create { name }) => create(options, name).await,
            Some(AppPasswordVerb::Revoke { name }) => revoke(options, name).await,
            Some(AppPasswordVerb::List) | None => {
                let passwords = list(options).await?;
                show_all(options, &passwords, password_json, password_row);
                Ok(())
            }
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(AppPasswordVerb::List))
    }
}

/// Creates an app password, and prints it with the server and user that a Subsonic app needs.
async fn create(options: &Options, name: String) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let scheme = if options.reach()?.tls { "https" } else { "http" };
    let node = format!("{scheme}://{}", address_for_guests(&cluster)?);

    let asked = AppPasswordsRequest { create: Some(name.clone()), ..Default::default() };
    let AppPasswordsReply { user, password, id, public_url, .. } =
        change(options, &mut cluster, asked).await?;

    let server = if public_url.is_empty() { node } else { public_url };
    let rows = [("Server", &server), ("User", &user), ("Password", &password)];
    let rows = rows.map(|(label, value)| format!("{label:<10}{}", text::clean(value)));
    let object = json!({
        "id": id,
        "name": name.trim(),
        "server": server,
        "user": user,
        "password": password,
    });
    options.output().show(|| object, || rows.join("\n"));
    options.output().remark("enter these in your Subsonic app; the password is not shown again");
    Ok(())
}

async fn revoke(options: &Options, name: String) -> Result<(), Failure> {
    let asked = AppPasswordsRequest { revoke: Some(name.clone()), ..Default::default() };
    let mut cluster = options.find().await?;
    change(options, &mut cluster, asked).await?;

    let message = || format!("The app password '{}' is revoked.", text::clean(&name));
    options.output().show(|| json!({"revoked": name}), message);
    Ok(())
}

async fn list(options: &Options) -> Result<Vec<AppPassword>, Failure> {
    let mut cluster = options.find().await?;
    let call = async |node: NodeClient, _| manage(node, AppPasswordsRequest::default()).await;
    Ok(cluster.ask("the lookup", call).await?.passwords)
}

async fn change(
    options: &Options,
    cluster: &mut ClusterConnection,
    asked: AppPasswordsRequest,
) -> Result<AppPasswordsReply, Failure> {
    once::change(options, cluster, "the app password", &asked, async |node, request| {
        manage(node, AppPasswordsRequest { request, ..asked.clone() }).await
    })
    .await
}

async fn manage(
    node: NodeClient,
    asked: AppPasswordsRequest,
) -> Result<Response<AppPasswordsReply>, Status> {
    node.service(AppPasswordsClient::new).manage(asked).await
}

fn password_json(password: &AppPassword) -> Value {
    let AppPassword { id, name, created_unix } = password;
    json!({
        "type": "app_password",
        "id": id,
        "title": name,
        "name": name,
        "created_unix": created_unix,
    })
}

fn password_row(password: &AppPassword) -> Vec<String> {
    let created = format!("created {}", day(password.created_unix));
    vec![password.id.clone(), password.name.clone(), created]
}
