//! Internet radio: the account's saved stations. An app fetches their streams itself.

use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::stations_server::Stations;
use jam_subsonic::{Code, Element};

use super::call::{Call, Reply};
use super::failure::Failure;

pub(super) async fn list(call: &Call) -> Reply {
    let request = wire::ListStationsRequest::default();
    let list = call.services().stations.list(call.request(request)).await?.into_inner();

    let stations = list.stations.into_iter().map(|station| {
        Element::new()
            .text("id", station.id)
            .text("name", station.name)
            .text("streamUrl", station.url)
            .text_if_any("homePageUrl", station.homepage)
    });

    let stations = Element::new().list("internetRadioStation", stations.collect());
    call.answer(stations.named("internetRadioStations"))
}

/// Saves a station. Fails if its address is already saved under another name.
pub(super) async fn create(call: &Call) -> Reply {
    let name = call.parameters.required("name")?.trim();
    let request = wire::SaveStationRequest {
        url: call.parameters.required("streamUrl")?.to_owned(),
        name: name.to_owned(),
        homepage: homepage(call),
        ..wire::SaveStationRequest::default()
    };

    let reply = call.services().stations.save(call.request(request)).await?.into_inner();
    // Saving the same station again succeeds, so that an app can repeat its request.
    match reply.station.filter(|station| !reply.is_new && station.name != name) {
        Some(other) => {
            let why = format!("this address is saved as {} already; edit that station", other.name);
            Err(Failure::new(Code::Generic, why))
        }
        None => call.done(),
    }
}

pub(super) async fn update(call: &Call) -> Reply {
    let request = wire::EditStationRequest {
        id: call.parameters.required("id")?.to_owned(),
        name: call.parameters.get("name").map(str::to_owned),
        url: call.parameters.get("streamUrl").map(str::to_owned),
        // Apps send the whole station, and leave out a homepage that was cleared.
        homepage: Some(homepage(call)),
        ..wire::EditStationRequest::default()
    };

    call.services().stations.edit(call.request(request)).await?;
    call.done()
}

pub(super) async fn delete(call: &Call) -> Reply {
    let id = call.parameters.required("id")?.to_owned();
    let request = wire::RemoveStationRequest { id, ..wire::RemoveStationRequest::default() };
    call.services().stations.remove(call.request(request)).await?;
    call.done()
}

/// The protocol spells the parameter and the attribute differently, and apps mix them up.
fn homepage(call: &Call) -> String {
    let given = call.parameters.get("homepageUrl").or_else(|| call.parameters.get("homePageUrl"));
    given.unwrap_or_default().to_owned()
}
