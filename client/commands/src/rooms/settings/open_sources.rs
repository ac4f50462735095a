//! `jam room open-sources`: the restricted sources that a room's guests and automatic picks may
//! use.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::{ChangeRoomRequest, RoomLibrary, SourceNames};
use serde_json::json;

use super::LibrarySetting;
use crate::common::room_library;

pub const NAME: &str = "open-sources";
const NONE: &str = "none";

/// The setting as `jam room` shows it. It is `None` if the user has no restricted source.
pub(super) fn setting(room: &RoomLibrary) -> Option<LibrarySetting> {
    if room.restricted_sources.is_empty() {
        return None;
    }

    let open = room.restricted_sources.iter().filter(|source| source.open);
    let names: Vec<&str> = open.map(|source| source.name.as_str()).collect();
    let value = if names.is_empty() { NONE.to_owned() } else { text::clean(&names.join(",")) };
    let meaning = "restricted sources that guests and automatic picks may use";
    Some(LibrarySetting { name: NAME, value, meaning })
}

/// Changes the setting. `value` is `none`, or names separated by commas.
pub async fn set(
    options: &Options,
    word: Option<&str>,
    value: &str,
    output: Output,
) -> Result<(), Failure> {
    let target = &mut Target::find(options, word).await?;
    let known = room_library::read(target).await?.restricted_sources;

    let names = match value {
        NONE => Vec::new(),
        _ if known.is_empty() => {
            let why = "you have no restricted source; see `jam library status`";
            return Err(Failure::Usage(why.to_owned()));
        }
        // The name of a source may itself contain a comma.
        name if known.iter().any(|source| source.name == name) => vec![name.to_owned()],
        names => names.split(',').map(|name| name.trim().to_owned()).collect(),
    };

    let request =
        ChangeRoomRequest { open_sources: Some(SourceNames { names }), ..Default::default() };
    room_library::change(options, target, request).await?;

    output.show(
        || json!({"room": target.room.as_str(), "setting": NAME, "value": value}),
        || format!("set {NAME} to {value}"),
    );
    Ok(())
}
