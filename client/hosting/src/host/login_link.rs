//! The link that logs a browser on this machine in as the host.
//!
//! Guests photograph the terminal, and a service's output is a log, so the link is printed only on
//! request.

use std::convert::Infallible;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_screen::pinned;
use serde_json::json;

use super::args::HostArgs;
use super::folder::{self, Folder};
use super::login_ticket::{new_link, not_running};
use super::{add_music, banner};

const TERMS: &str = "This link logs a browser on this machine in as you, once and within an hour";

/// `jam host --login-link`. Whoever can write the ticket into the data folder is the host.
pub(super) fn print(options: &Options, args: &HostArgs) -> Result<(), Failure> {
    let data = add_music::running_folder(options, args)?.ok_or_else(not_running)?;
    add_music::expect_same_user(&data)?;
    let state = folder::read_state(&data)?.filter(|state| !state.person.is_empty());
    let link = new_link(&data, &state.ok_or_else(not_running)?)?;

    options.output().show(|| json!({"link": link}), || link.clone());
    options.output().remark(&format!("{TERMS}."));
    Ok(())
}

/// Prints a new link whenever its key is pressed.
pub(super) async fn serve_key(options: &Options, folder: &Folder) -> Infallible {
    loop {
        pinned::LOGIN_LINK_KEY.notified().await;
        match new_link(&folder.path, &folder.state()) {
            Ok(link) => {
                pinned::add_notice("Your login link is above. Scroll up if you don't see it.");
                banner::remark(options, &format!("{TERMS}:\n  {link}")).await;
            }
            Err(failure) => {
                let text = text::clean(&format!("There is no login link: {failure}."));
                banner::notice(options, "no_login_link", &text).await;
            }
        }
    }
}
