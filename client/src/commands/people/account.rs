//! One's own account and devices.

use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{
    Device, ForgetRequest, LogOutRequest, MeReply, MeRequest, RenameRequest, SetPasswordRequest,
};
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::calls::{ask, change, is_id, only, person_json, person_text, short, show_all};
use super::invites;
use crate::common::prompt::{Passwords, confirm};
use crate::error::Failure;
use crate::net::login::Login;
use crate::options::{DeviceArgs, Options};
use crate::print::dates::zoned;
use crate::print::text;

pub(super) async fn whoami(options: &Options) -> Result<(), Failure> {
    let person = me(options, false).await?.person.unwrap_or_default();
    options.output().show(|| person_json(&person), || person_text(&person));
    Ok(())
}

/// For nodes without the `DataExport` service. New data belongs in that service, not here.
pub(super) async fn export_from_older_node(options: &Options) -> Result<(), Failure> {
    let MeReply { person, devices, roles, uploads, rooms, is_cut, play_queue } =
        me(options, true).await?;
    let mut all = person_json(&person.unwrap_or_default());
    all["devices"] = devices.iter().map(device_json).collect();
    all["app_passwords"] = super::app_passwords::export(options).await?;
    all["guest_of"] = roles.iter().map(|has| json!({"room": has.room, "role": has.role})).collect();
    all["invites"] = invites::open(options).await?.iter().map(invites::invite_json).collect();
    all["play_queue"] = json!(play_queue);
    all["uploads"] = uploads.iter().map(hex::encode).collect();
    crate::commands::plays::export(options, &mut all).await?;
    let rooms = rooms.iter().map(|room| {
        json!({"room": room.room, "name": room.name, "created": room.created, "added": room.added, "last_action": room.last_action})
    });
    all["rooms"] = rooms.collect();
    crate::commands::recommendations::add_to_export(options, &mut all).await?;
    crate::commands::playlists::add_to_export(options, &mut all).await?;
    crate::commands::library::regions::add_to_export(options, &mut all).await?;
    Box::pin(crate::commands::podcasts::add_to_export(options, &mut all)).await?;
    all["complete"] = (!is_cut).into();
    options.output().show(|| all.clone(), || format!("{all:#}"));
    Ok(())
}

pub(super) async fn rename(options: &Options, name: String) -> Result<(), Failure> {
    let (login, request) = (login(options)?, RenameRequest { name: name.clone() });
    change(options, "the new name", async |mut node| node.rename(request.clone()).await).await?;
    // If this fails, the name comes with the next token.
    let _ = login.rename(&name).await;
    options.output().show(|| json!({"name": name}), || format!("You are {name} now."));
    Ok(())
}

pub(super) async fn delete(options: &Options, is_sure: bool) -> Result<(), Failure> {
    let name = options.user()?;
    let who = match &options.login {
        Some(login) => Who::Person(login.saved().person.clone()),
        None => Who::Unverified(name.clone()),
    };
    forget(options, who, &name, is_sure).await?;
    crate::commands::podcasts::Store::of(options).map_or(Ok(()), |store| store.clear())?;
    forget_login(options).await
}

/// Has the cluster forget somebody.
pub(super) async fn forget(
    options: &Options,
    who: Who,
    name: &str,
    is_sure: bool,
) -> Result<(), Failure> {
    let (request, name) = (ForgetRequest { who: Some(who) }, text::clean(name));
    confirm(&format!("Delete {name}, and remove the name from all rooms?"), is_sure)?;
    change(options, "the deletion", async |mut node| node.forget(request.clone()).await).await?;
    let text = || format!("The cluster has forgotten {name}. Its backups keep the name.");
    options.output().show(|| json!({"forgotten": name}), text);
    Ok(())
}

pub(super) async fn set_password(options: &Options, device: &DeviceArgs) -> Result<(), Failure> {
    login(options)?;
    let mut passwords = Passwords::open(options, device)?;
    let request =
        SetPasswordRequest { old: passwords.read("Old password")?, password: passwords.choose()? };
    change(options, "the new password", async |mut node| node.set_password(request.clone()).await)
        .await?;
    let text =
        || "Your password is changed, and your other devices and apps are logged out.".to_owned();
    options.output().show(|| json!({"changed": "password"}), text);
    Ok(())
}

pub(super) async fn log_out(options: &Options, everywhere: bool) -> Result<(), Failure> {
    let text = if everywhere {
        login(options)?;
        let request = LogOutRequest { everywhere, ..LogOutRequest::default() };
        change(options, "the logout", async |mut node| node.log_out(request.clone()).await).await?;
        "Logged out on all devices."
    } else if options.login.is_some() {
        if let Err(failure) = end_login(options).await {
            // No server can keep its login on this machine.
            forget_login(options).await?;
            let message = format!(
                "the login is gone from this machine, but the cluster may still list the device: {failure}"
            );
            return Err(Failure::refused(failure.code(), message));
        }
        "Logged out."
    } else {
        "You were not logged in."
    };
    forget_login(options).await?;
    options
        .output()
        .show(|| json!({"logged_out": true, "everywhere": everywhere}), || text.to_owned());
    Ok(())
}

/// Ends this device's login at the cluster. It may have ended before.
pub(super) async fn end_login(options: &Options) -> Result<(), Failure> {
    match ask(options, "the logout", async |mut node| node.log_out(LogOutRequest::default()).await)
        .await
    {
        Err(failure) if failure.code() != ErrorCode::LoggedOut => Err(failure),
        _ => Ok(()),
    }
}

/// Takes it off this machine.
pub(super) async fn forget_login(options: &Options) -> Result<(), Failure> {
    let Some(login) = &options.login else { return Ok(()) };
    let downloads = options.remove_downloads();
    login
        .remove()
        .await
        .map_err(|error| Failure::local(format!("can't remove {login:?}"), error))?;
    downloads
}

pub(super) async fn devices(options: &Options) -> Result<(), Failure> {
    show_all(options, &own_devices(options).await?, device_json, |device| {
        let seen = if device.is_this {
            "this device".to_owned()
        } else {
            // The node tells only the day, in UTC.
            format!("last seen {}", zoned(device.seen_unix, &TimeZone::UTC).date())
        };
        vec![short(&device.id), device.name.clone(), seen]
    });
    Ok(())
}

pub(super) async fn forget_device(options: &Options, word: &str) -> Result<(), Failure> {
    let devices = own_devices(options).await?.into_iter();
    let device = only(
        devices.filter(|device| device.name == word || is_id(word, &device.id)),
        word,
        "devices",
    )?;
    if device.is_this {
        return log_out(options, false).await;
    }
    let request = LogOutRequest { device: device.id.clone(), everywhere: false };
    change(options, "the logout", async |mut node| node.log_out(request.clone()).await).await?;
    options
        .output()
        .show(|| device_json(&device), || format!("Logged out on {}.", text::clean(&device.name)));
    Ok(())
}

async fn own_devices(options: &Options) -> Result<Vec<Device>, Failure> {
    login(options)?;
    let mut devices = me(options, false).await?.devices;
    devices.sort_by_key(|device| std::cmp::Reverse((device.is_this, device.seen_unix)));
    Ok(devices)
}

fn device_json(device: &Device) -> Value {
    json!({"device": hex::encode(&device.id), "name": device.name, "seen_unix": device.seen_unix, "this": device.is_this})
}

async fn me(options: &Options, with_rooms: bool) -> Result<MeReply, Failure> {
    let request = MeRequest { user: options.user()?, with_rooms };
    ask(options, "the login check", async |mut node| node.me(request.clone()).await).await
}

fn login(options: &Options) -> Result<&Login, Failure> {
    let none = Denial::NeedsLogin;
    let why = || options.stopped_party().unwrap_or_else(|| none.to_string());
    options.login.as_deref().ok_or_else(|| Failure::refused(none.code(), why()))
}
