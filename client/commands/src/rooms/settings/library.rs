//! The settings of `jam room` that concern the library.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_proto::wire::v1::{ChangeRoomRequest, RoomLibrary};
use serde_json::json;

use crate::common::room_library;
use crate::library::regions::{self, RegionArgs};

const GUESTS_SEARCH: &str = "guests-search";
const AUTOPLAY: &str = "autoplay";
const EXPLICIT: &str = "explicit";
const REGION: &str = "region";
pub const NAMES: [&str; 4] = [GUESTS_SEARCH, AUTOPLAY, EXPLICIT, REGION];

/// Each setting's name, value and meaning.
pub fn list(room: &RoomLibrary) -> Vec<[&str; 3]> {
    let switch = |is_on: bool| if is_on { "on" } else { "off" };
    let region = if room.region.is_empty() { regions::NONE } else { room.region.as_str() };
    vec![
        [GUESTS_SEARCH, switch(room.guests_search), "guests search the library"],
        [AUTOPLAY, switch(room.autoplay), "an empty queue goes on with songs for who is here"],
        [EXPLICIT, switch(!room.exclude_explicit), "songs tagged explicit may be played"],
        [REGION, region, "decides which songs are available; for operators"],
    ]
}

/// Changes one of [`NAMES`].
pub async fn set(
    options: &Options,
    word: Option<&str>,
    name: &str,
    value: &str,
    output: Output,
) -> Result<(), Failure> {
    if name != REGION && !["on", "off"].contains(&value) {
        return Err(Failure::Usage(format!("{name} must be on or off")));
    }
    let mut target = Target::find(options, word).await?;
    if name == REGION {
        let (kind, code) = (Some("room".to_owned()), target.room.to_string());
        let args = RegionArgs { kind, name: Some(code), regions: vec![value.to_owned()] };
        Box::pin(regions::run(options, args, Output::silent())).await?;
    } else {
        let request = ChangeRoomRequest {
            guests_search: (name == GUESTS_SEARCH).then_some(value == "on"),
            autoplay: (name == AUTOPLAY).then_some(value == "on"),
            exclude_explicit: (name == EXPLICIT).then_some(value == "off"),
            ..Default::default()
        };
        room_library::change(options, &mut target, request).await?;
    }
    output.show(
        || json!({"room": target.room.as_str(), "setting": name, "value": value}),
        || format!("set {name} to {value}"),
    );
    Ok(())
}
