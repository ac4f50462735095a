//! What apps ask about the server and the user.

use jam_people::names;
use jam_proto::wire::v1::{LibraryStatusRequest, ScanRequest};
use jam_subsonic::{Code, Element};

use super::call::{Call, Reply};
use super::failure::{Answer, Failure};
use super::view::View;

const EXTENSIONS: [&str; 5] =
    ["apiKeyAuthentication", "formPost", "indexBasedQueue", "songLyrics", "transcodeOffset"];
/// `commentRole` includes ratings.
const GRANTED: [&str; 6] = [
    "scrobblingEnabled",
    "downloadRole",
    "playlistRole",
    "streamRole",
    "jukeboxRole",
    "commentRole",
];
const NOT_OFFERED: [&str; 6] = [
    "settingsRole",
    "uploadRole",
    "coverArtRole",
    "podcastRole",
    "shareRole",
    "videoConversionRole",
];

pub(super) fn extensions() -> Element {
    let all = EXTENSIONS.map(|name| Element::new().text("name", name).numbers("versions", vec![1]));
    Element::new().list("openSubsonicExtensions", all.into())
}

pub(super) fn ping(_: &View) -> Answer {
    Ok(Element::new())
}

/// The list of something that Jam does not offer to apps.
pub(super) fn none(list: &'static str, member: &'static str) -> Answer {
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
    let user = Element::new().text("username", view.name()).flag("adminRole", view.operates);
    let user = GRANTED.into_iter().fold(user, |user, role| user.flag(role, true));
    let user = NOT_OFFERED.into_iter().fold(user, |user, role| user.flag(role, false));
    Ok(user
        .numbers("folder", view.music_folders().iter().map(|it| i64::from(it.0)).collect())
        .named("user"))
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

pub(super) async fn scan(call: &Call, starts: bool) -> Reply {
    let sources = &call.services().sources;
    let status = match starts {
        true => sources.scan(call.request(ScanRequest::default())).await?.into_inner(),
        false => sources.status(call.request(LibraryStatusRequest::default())).await?.into_inner(),
    };
    call.answer(
        Element::new()
            .flag("scanning", status.scanning)
            .number("count", status.items)
            .named("scanStatus"),
    )
}
