//! `jam devices`

mod add;

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::dates::zoned;
use jam_listener::print::text;
use jam_proto::wire::v1::{Device, LogOutRequest};
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::account::{me, require_login};
use super::calls::{change, is_id, only_match, short_id, show_all};
use super::logout::{Devices, log_out};
use crate::common::run::{Context, Run};

/// List the devices on which you are logged in, or log one in or out
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam devices\n  jam devices add\n  jam devices forget kitchen")]
pub struct DevicesArgs {
    #[command(subcommand)]
    pub verb: Option<DevicesVerb>,
}

#[derive(Subcommand, Debug)]
pub enum DevicesVerb {
    /// Log in another device of yours, without a password
    #[command(
        after_help = "Examples:\n  jam devices add             shows a QR code for a phone\n  jam devices add BCDF-GHJK\n\nThe device gets your whole account, so add only one that is in front of you."
    )]
    Add {
        /// The code that the device shows after "Log in with a code" or `jam login --code`
        code: Option<String>,
    },
    /// Log out one of your devices
    #[command(visible_alias = "remove", after_help = "Example:\n  jam devices forget kitchen")]
    Forget {
        /// The device's name, id or id prefix
        device: String,
    },
    /// List them, as `jam devices` does
    #[command(after_help = "Example:\n  jam devices list")]
    List,
}

impl Run for DevicesArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            None | Some(DevicesVerb::List) => devices(options).await,
            Some(DevicesVerb::Add { code }) => Box::pin(add::run(options, code)).await,
            Some(DevicesVerb::Forget { device }) => forget_device(options, &device).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(DevicesVerb::List))
    }
}

async fn devices(options: &Options) -> Result<(), Failure> {
    let devices = own_devices(options).await?;
    show_all(options, &devices, device_json, |device| {
        let seen = if device.is_this {
            "this device".to_owned()
        } else {
            // The node reports only the day, in UTC.
            format!("last seen {}", zoned(device.seen_unix, &TimeZone::UTC).date())
        };
        vec![short_id(&device.id), device.name.clone(), seen]
    });
    Ok(())
}

async fn forget_device(options: &Options, word: &str) -> Result<(), Failure> {
    let mut devices = own_devices(options).await?;
    devices.retain(|device| device.name == word || is_id(word, &device.id));
    let device = only_match(devices, word, "devices")?;
    if device.is_this {
        return log_out(options, Devices::This).await;
    }

    let request = LogOutRequest { device: device.id.clone(), everywhere: false };
    change(options, "the logout", async |mut node| node.log_out(request.clone()).await).await?;
    options
        .output()
        .show(|| device_json(&device), || format!("Logged out on {}.", text::clean(&device.name)));
    Ok(())
}

/// The caller's devices: this one first, and then the most recently seen.
async fn own_devices(options: &Options) -> Result<Vec<Device>, Failure> {
    require_login(options)?;
    let mut devices = me(options).await?.devices;
    devices.sort_by_key(|device| std::cmp::Reverse((device.is_this, device.seen_unix)));
    Ok(devices)
}

pub(super) fn device_json(device: &Device) -> Value {
    json!({
        "device": hex::encode(&device.id),
        "name": device.name,
        "seen_unix": device.seen_unix,
        "this": device.is_this,
    })
}
