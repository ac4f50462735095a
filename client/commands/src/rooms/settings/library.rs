//! The settings of `jam room` that concern the library.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_proto::wire::v1::{ChangeRoomRequest, RoomLibrary};
use serde_json::json;

use super::LibrarySetting;
use crate::common::room_library;
use crate::library::regions::{self, RegionArgs};

const GUESTS_SEARCH: &str = "guests-search";
const AUTOPLAY: &str = "autoplay";
const EXPLICIT: &str = "explicit";
const REGION: &str = "region";
pub const NAMES: [&str; 4] = [GUESTS_SEARCH, AUTOPLAY, EXPLICIT, REGION];

pub(super) fn list(room: &RoomLibrary) -> Vec<LibrarySetting> {
    let switch = |is_on: bool| if is_on { "on".to_owned() } else { "off".to_owned() };
    let region = if room.region.is_empty() { regions::NONE } else { room.region.as_str() };

    vec![
        LibrarySetting {
            name: GUESTS_SEARCH,
            value: switch(room.guests_search),
            meaning: "guests search the library",
        },
        LibrarySetting {
            name: AUTOPLAY,
            value: switch(room.autoplay),
            meaning: "an empty queue goes on with songs for who is here",
        },
        LibrarySetting {
            name: EXPLICIT,
            value: switch(!room.exclude_explicit),
            meaning: "songs tagged explicit may be played",
        },
        LibrarySetting {
            name: REGION,
            value: region.to_owned(),
            meaning: "decides which songs are available; for operators",
        },
    ]
}

/// Changes one of [`NAMES`] in the room that `word` names, or else in the default room.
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
        let args = RegionArgs {
            kind: Some("room".to_owned()),
            name: Some(target.room.to_string()),
            regions: vec![value.to_owned()],
        };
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
