//! The methods that describe the server and the user.

use jam_people::names;
use jam_proto::wire::v1::{LibraryStatusRequest, ScanRequest};
use jam_subsonic::{Code, Element};

use super::call::{Call, Reply};
use super::failure::{Answer, Failure};
use super::view::View;

const EXTENSIONS: [&str; 5] =
    ["apiKeyAuthentication", "formPost", "indexBasedQueue", "songLyrics", "transcodeOffset"];
/// The roles that every user has. `commentRole` includes ratings.
const GRANTED: [&str; 7] = [
    "scrobblingEnabled",
    "downloadRole",
    "playlistRole",
    "streamRole",
    "jukeboxRole",
    "commentRole",
    "podcastRole",
];
/// The roles that no user has.
const NOT_OFFERED: [&str; 5] =
    ["settingsRole", "uploadRole", "coverArtRole", "shareRole", "videoConversionRole"];

pub(super) fn extensions() -> Element {
    let all = EXTENSIONS.map(|name| Element::new().text("name", name).numbers("versions", vec![1]));
    Element::new().list("openSubsonicExtensions", all.into())
}

pub(super) fn ping(_: &View) -> Answer {
    Ok(Element::new())
}

/// An empty list, for something that Jam does not offer to apps.
pub(super) fn empty_list(list: &'static str, member: &'static str) -> Answer {
    Ok(Element::new().list(member, Vec::new()).named(list))
}

/// Jam needs no license, but apps refuse a server that reports none.
pub(super) fn license(_: &View) -> Answer {
    Ok(Element::new().flag("valid", true).named("license"))
}

pub(super) fn token_info(view: &View) -> Answer {
    Ok(Element::new().text("username", view.name()).named("tokenInfo"))
}

pub(super) fn user(view: &View) -> Answer {
    expect_own_name(view)?;

    let mut user = Element::new().text("username", view.name()).flag("adminRole", view.is_operator);
    for role in GRANTED {
        user = user.flag(role, true);
    }
    for role in NOT_OFFERED {
        user = user.flag(role, false);
    }

    let folders = view.music_folders().iter().map(|folder| i64::from(folder.id)).collect();
    Ok(user.numbers("folder", folders).named("user"))
}

/// Refuses a `username` other than the caller's.
pub(super) fn expect_own_name(view: &View) -> Result<(), Failure> {
    match view.parameters.get("username") {
        Some(name) if names::fold(name) != names::fold(view.name()) => {
            Err(Failure::new(Code::Forbidden, "an app can ask only about its own user"))
        }
        _ => Ok(()),
    }
}

/// Reports the status of the library's scan, after starting one if `starts` is set.
pub(super) async fn scan(call: &Call, starts: bool) -> Reply {
    let sources = &call.services().sources;
    let status = if starts {
        sources.scan(call.request(ScanRequest::default())).await?.into_inner()
    } else {
        sources.status(call.request(LibraryStatusRequest::default())).await?.into_inner()
    };

    call.answer(
        Element::new()
            .flag("scanning", status.scanning)
            .number("count", status.items)
            .named("scanStatus"),
    )
}
