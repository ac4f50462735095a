//! Operations on an account and on this device's login that several commands share.

use jam_listener::error::Failure;
use jam_listener::net::login::Login;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{ForgetRequest, LogOutRequest, MeReply, MeRequest};
use serde_json::json;

use super::calls::{ask, change};
use crate::common::prompt::confirm;

/// Asks for confirmation, and then has the cluster delete a person.
pub(super) async fn forget(
    options: &Options,
    who: Who,
    name: &str,
    is_sure: bool,
) -> Result<(), Failure> {
    let request = ForgetRequest { who: Some(who) };
    let name = text::clean(name);
    if !is_sure {
        confirm(&format!("Delete {name}, and remove the name from all rooms?"))?;
    }
    change(options, "the deletion", async |mut node| node.forget(request.clone()).await).await?;

    let text = || format!("The cluster has forgotten {name}. Its backups keep the name.");
    options.output().show(|| json!({"forgotten": name}), text);
    Ok(())
}

/// Ends this device's login at the cluster. It also succeeds if the login has ended already.
pub(super) async fn end_login(options: &Options) -> Result<(), Failure> {
    let logging_out =
        ask(options, "the logout", async |mut node| node.log_out(LogOutRequest::default()).await);
    match logging_out.await {
        // A guest whose stay has ended has no access to give up.
        Err(failure) if matches!(failure.code(), ErrorCode::LoggedOut | ErrorCode::InviteVoid) => {
            Ok(())
        }
        logged_out => logged_out.map(drop),
    }
}

/// Deletes the login and its downloads from this machine.
pub(super) async fn forget_login(options: &Options) -> Result<(), Failure> {
    // The login is removed even if its downloads can't be.
    let downloads_removed = options.remove_downloads();
    remove_login(options).await?;
    downloads_removed
}

/// Deletes the login from this machine, and leaves its downloads alone.
pub(super) async fn remove_login(options: &Options) -> Result<(), Failure> {
    let Some(login) = &options.login else { return Ok(()) };
    login.remove().await.map_err(|error| Failure::local(format!("can't remove {login:?}"), error))
}

/// Reads what the cluster knows about the caller.
pub(super) async fn me(options: &Options) -> Result<MeReply, Failure> {
    ask_me(options, MeRequest { user: options.user()?, with_rooms: false }).await
}

pub(super) async fn ask_me(options: &Options, request: MeRequest) -> Result<MeReply, Failure> {
    ask(options, "the login check", async |mut node| node.me(request.clone()).await).await
}

/// Returns this device's login, and fails if it has none.
pub(super) fn require_login(options: &Options) -> Result<&Login, Failure> {
    let denial = Denial::NeedsLogin;
    let why = || options.stopped_party().unwrap_or_else(|| denial.to_string());
    options.login.as_deref().ok_or_else(|| Failure::refused(denial.code(), why()))
}
