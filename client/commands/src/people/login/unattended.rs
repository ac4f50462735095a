//! Logs a service in by code, for a container in which nobody can type a password.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::MeRequest;

use super::code;
use crate::people::calls::ask;

/// Returns once this device has a valid login. Without one, it shows codes until somebody confirms
/// one. It also waits for a cluster that is not running yet.
pub async fn wait_for_login(typed: &Options) -> Result<(), Failure> {
    loop {
        match typed.wait_for_cluster(None, log_in_if_needed).await {
            // Nobody has confirmed the code in time.
            Err(failure) if failure.code() == ErrorCode::InviteVoid => {}
            ended => return ended,
        }
    }
}

async fn log_in_if_needed(typed: &Options) -> Result<(), Failure> {
    let options = typed.logged_in();
    if options.login.is_some() {
        let me =
            ask(&options, "your account", async |mut node| node.me(MeRequest::default()).await);
        match me.await {
            Err(failure) if failure.code() == ErrorCode::LoggedOut => {}
            checked => return checked.map(drop),
        }
    }
    Box::pin(code::run(typed, None)).await
}
