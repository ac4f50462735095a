//! `jam login --code`: shows a code, and waits until a logged-in browser confirms it.

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::net::connection::ask_unauthenticated;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::v1::device_login_client::DeviceLoginClient;
use jam_proto::wire::v1::{DeviceLoginReply, DeviceLoginRequest, RefreshRequest};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::people::new_login::{LoginAs, end_previous_login, machine_name, save_login, show_login};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const WAIT_MINUTES: u64 = 10;

/// Logs in without a password. It waits until this device's request is approved, saves the new
/// login, and ends the previous one.
pub(crate) async fn run(typed: &Options, device: Option<String>) -> Result<(), Failure> {
    let options = &typed.for_password()?;
    let first = RefreshToken(rand::random());
    let device = device.unwrap_or_else(machine_name);
    let approval = DeviceLoginRequest { refresh_token: first.0.to_vec(), device };
    wait_for_approval(options, &approval).await?;

    // The approved token is exchanged for a login, like any refresh token.
    let token = first.successor(rand::random());
    let dialer = options.dialer()?;
    let request = RefreshRequest {
        refresh_token: first.0.to_vec(),
        next: token.0.to_vec(),
        ..Default::default()
    };
    let refreshing =
        ask_unauthenticated(&dialer, options.servers()?, options.deadline, async |node| {
            node.auth().refresh(request.clone()).await
        });
    let reply = refreshing.await?;

    let person = save_login(options, token, reply, LoginAs::Account)?;
    end_previous_login(options, &person, token).await?;
    show_login(options, &person);
    Ok(())
}

/// Polls until the login is approved, and shows the code whenever it changes.
async fn wait_for_approval(options: &Options, request: &DeviceLoginRequest) -> Result<(), Failure> {
    let deadline = Instant::now() + Duration::from_secs(60 * WAIT_MINUTES);
    let dialer = options.dialer()?;
    let mut shown = String::new();

    while Instant::now() < deadline {
        let reply =
            ask_unauthenticated(&dialer, options.servers()?, options.deadline, async |node| {
                DeviceLoginClient::new(node.unsigned()).poll(request.clone()).await
            });
        let reply = reply.await?;
        if reply.is_approved {
            return Ok(());
        }

        if reply.code != shown {
            show(options, &reply)?;
            shown = reply.code;
        }
        sleep(POLL_INTERVAL).await;
    }

    let why = format!("nobody confirmed the code within {WAIT_MINUTES} minutes; run this again");
    Err(Failure::refused(ErrorCode::InviteVoid, why))
}

fn show(options: &Options, reply: &DeviceLoginReply) -> Result<(), Failure> {
    let reach = options.reach()?;
    let scheme = if reach.tls { "https" } else { "http" };
    let url = match reach.servers.first() {
        Some(server) if reply.public_url.is_empty() => format!("{scheme}://{server}/link"),
        _ => format!("{}/link", text::clean(&reply.public_url)),
    };

    let code = text::clean(&reply.code);
    options.output().show(
        || json!({"code": code, "url": url}),
        || format!("Open {url} in a browser, and enter the code {code}"),
    );
    Ok(())
}
