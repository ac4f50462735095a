//! Internet radio: the account's saved stations. An app fetches their streams itself.

use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::stations_server::Stations;
use jam_subsonic::{Code, Element};

use super::call::{Call, Reply};
use super::failure::Failure;

pub(super) async fn list(call: &Call) -> Reply {
    let asked = wire::ListStationsRequest::default();
    let list = call.services().stations.list(call.request(asked)).await?.into_inner();
    let all = list.stations.into_iter().map(|station| {
        Element::new()
            .text("id", station.id)
            .text("name", station.name)
            .text("streamUrl", station.url)
            .text_if_any("homePageUrl", station.homepage)
    });
    let all = Element::new().list("internetRadioStation", all.collect());
    call.answer(all.named("internetRadioStations"))
}

pub(super) async fn create(call: &Call) -> Reply {
    let name = call.parameters.required("name")?.trim();
    let asked = wire::SaveStationRequest {
        url: call.parameters.required("streamUrl")?.to_owned(),
        name: name.to_owned(),
        homepage: homepage(call),
        ..wire::SaveStationRequest::default()
    };
    let reply = call.services().stations.save(call.request(asked)).await?.into_inner();
    // An app that repeats its request gets the same answer.
    match reply.station.filter(|station| !reply.is_new && station.name != name) {
        Some(other) => {
            let why = format!("this address is saved as {} already; edit that station", other.name);
            Err(Failure::new(Code::Generic, why))
        }
        None => call.done(),
    }
}

pub(super) async fn update(call: &Call) -> Reply {
    let asked = wire::EditStationRequest {
        id: call.parameters.required("id")?.to_owned(),
        name: call.parameters.get("name").map(str::to_owned),
        url: call.parameters.get("streamUrl").map(str::to_owned),
        // Apps send the whole station, and leave out a homepage that was cleared.
        homepage: Some(homepage(call)),
        ..wire::EditStationRequest::default()
    };
    call.services().stations.edit(call.request(asked)).await?;
    call.done()
}

pub(super) async fn delete(call: &Call) -> Reply {
    let id = call.parameters.required("id")?.to_owned();
    let asked = wire::RemoveStationRequest { id, ..wire::RemoveStationRequest::default() };
    call.services().stations.remove(call.request(asked)).await?;
    call.done()
}

/// The protocol spells the parameter and the attribute differently, and apps mix them up.
fn homepage(call: &Call) -> String {
    let given = call.parameters.get("homepageUrl").or_else(|| call.parameters.get("homePageUrl"));
    given.unwrap_or_default().to_owned()
}
