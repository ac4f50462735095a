//! `jam bridge devices`, `urls` and `revoke`: control a room's bridges from any machine.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::bridges_client::BridgesClient;
use jam_proto::wire::v1::{
    Bridge, BridgeDevice, BridgeList, ChangeBridgeRequest, ListBridgesRequest,
};
use serde_json::{Value, json};

use crate::cli::target::Target;
use crate::cli::{BridgeDeviceVerb, BridgeVerb, Options};
use crate::error::Failure;
use crate::listener::speaker::request_id;
use crate::print::output::Output;
use crate::print::text;

type Row<'a> = (&'a Bridge, &'a BridgeDevice);

pub(super) async fn run(
    options: &Options,
    room: Option<&str>,
    verb: BridgeVerb,
) -> Result<(), Failure> {
    let (mut target, output) = (Target::find(options, room).await?, options.output());
    let asked = ListBridgesRequest { room: target.room.to_string(), user: options.user()? };
    let list = target
        .cluster
        .ask("the bridges", async |node, _| {
            node.service(BridgesClient::new).list(asked.clone()).await
        })
        .await?;
    if list.bridges.is_empty() {
        return Err(invalid(
            "this room has no bridge that you control; start one with `jam bridge`, or ask the room's owner",
        ));
    }
    let ListBridgesRequest { room, user } = asked;
    let change = ChangeBridgeRequest { room, user, request: request_id(), ..Default::default() };
    match verb {
        BridgeVerb::Urls => show_urls(output, &streaming(&list, None)?),
        BridgeVerb::Revoke { bridge } => {
            let [bridge] = streaming(&list, bridge.as_deref())?[..] else {
                return Err(invalid(
                    "several bridges have a stream; name one from `jam bridge urls`",
                ));
            };
            let (id, action) = (bridge.id.clone(), "revoke".into());
            let list =
                send(&mut target, ChangeBridgeRequest { bridge: id, action, ..change }).await?;
            output.remark("the old URLs no longer work; these are the new ones");
            show_urls(output, &Vec::from_iter(list.bridges.iter().filter(|it| it.id == bridge.id)));
        }
        BridgeVerb::Devices { verb } => {
            let Some((name, action, value)) = verb.and_then(action) else {
                show_devices(output, &list);
                return Ok(());
            };
            let (bridge, device) = named(&list, &name)?;
            let mut change = ChangeBridgeRequest { action: action.into(), value, ..change };
            (change.bridge, change.device) = (bridge.id.clone(), device.id.clone());
            let list = send(&mut target, change).await?;
            match rows(&list).find(|row| row.0.id == bridge.id && row.1.id == device.id) {
                Some(row) => output.show(|| device_json(row), || summary(row.1)),
                None => output.show(
                    || json!({"id": device.id, "forgotten": true}),
                    || format!("{}: forgotten", text::clean(&device.name)),
                ),
            }
        }
    }
    Ok(())
}

/// The device's name, the action and its value.
fn action(verb: BridgeDeviceVerb) -> Option<(String, &'static str, i32)> {
    match verb {
        BridgeDeviceVerb::List => None,
        BridgeDeviceVerb::On { name } => Some((name, "on", 0)),
        BridgeDeviceVerb::Off { name } => Some((name, "off", 0)),
        BridgeDeviceVerb::Volume { name, percent } => Some((name, "volume", percent)),
        BridgeDeviceVerb::Delay { name, ms } => Some((name, "delay", ms)),
        BridgeDeviceVerb::Forget { name } => Some((name, "forget", 0)),
    }
}

async fn send(target: &mut Target, change: ChangeBridgeRequest) -> Result<BridgeList, Failure> {
    target
        .cluster
        .edit("the change", &mut false, async |node, _| {
            node.service(BridgesClient::new).change(change.clone()).await
        })
        .await
}

fn rows(list: &BridgeList) -> impl Iterator<Item = Row<'_>> {
    list.bridges.iter().flat_map(|bridge| bridge.devices.iter().map(move |device| (bridge, device)))
}

/// By `ID` or `ID@BRIDGE`, or else by its whole name. A device chooses its own name, so a prefix could approve the wrong one.
fn named<'a>(list: &'a BridgeList, word: &str) -> Result<Row<'a>, Failure> {
    let full_id = |(bridge, device): &Row<'_>| format!("{}@{}", device.id, bridge.id);
    let mut found: Vec<_> =
        rows(list).filter(|it| it.1.id == word || full_id(it) == word).collect();
    if found.is_empty() {
        found.extend(rows(list).filter(|it| it.1.name.to_lowercase() == word.to_lowercase()));
    }
    match found[..] {
        [one] => Ok(one),
        [] => Err(invalid(&format!("no speaker is called '{word}'; see `jam bridge devices`"))),
        _ => {
            let ids = Vec::from_iter(found.iter().map(full_id)).join(", ");
            Err(invalid(&format!("'{word}' fits several speakers; use one of {ids}")))
        }
    }
}

/// The bridges with a stream that have this name or id.
fn streaming<'a>(list: &'a BridgeList, word: Option<&str>) -> Result<Vec<&'a Bridge>, Failure> {
    let all = list.bridges.iter().filter(|bridge| !bridge.streams.is_empty());
    let found: Vec<_> =
        all.filter(|it| word.is_none_or(|word| word == it.id || word == it.name)).collect();
    match (found.is_empty(), word) {
        (false, _) => Ok(found),
        (true, None) => Err(invalid("no bridge serves a stream; start it with --stream")),
        (true, Some(word)) => {
            Err(invalid(&format!("'{word}' has no stream; see `jam bridge urls`")))
        }
    }
}

fn show_urls(output: Output, bridges: &[&Bridge]) {
    for bridge in bridges {
        if bridges.len() > 1 {
            output.remark(&text::clean(&format!("{} ({}):", bridge.name, bridge.id)));
        }
        for stream in &bridge.streams {
            let object = json!({"bridge": bridge.id, "format": stream.format, "url": stream.url});
            output.show(|| object, || text::clean(&stream.url));
        }
    }
}

fn show_devices(output: Output, list: &BridgeList) {
    let cells = |(bridge, device): Row<'_>| {
        let mut cells = vec![device.name.clone(), details(device), device.id.clone()];
        cells.extend((list.bridges.len() > 1).then(|| format!("via {}", bridge.name)));
        Vec::from_iter(cells.iter().map(|cell| text::clean(cell)))
    };
    if rows(list).next().is_none() {
        output.remark(
            "no speaker was found; the bridge needs --snapcast or --upnp, and the same network",
        );
    } else if output.is_json() {
        rows(list).for_each(|row| output.show(|| device_json(row), String::new));
    } else {
        output.line(text::table(&Vec::from_iter(rows(list).map(cells))));
    }
}

fn device_json((bridge, device): Row<'_>) -> Value {
    let mut object = json!(device);
    object["bridge"] = bridge.id.as_str().into();
    object
}

pub(super) fn summary(device: &BridgeDevice) -> String {
    text::clean(&format!("{}: {}", device.name, details(device)))
}

fn details(device: &BridgeDevice) -> String {
    let state = match (device.state.as_str(), device.on) {
        ("offline", true) => "on, but offline",
        ("offline", false) => "offline",
        (_, false) => "off",
        (state, true) => state,
    };
    let mut parts = vec![state.to_owned()];
    parts.extend(device.volume.map(|percent| format!("volume {percent}")));
    parts.extend(device.delay_ms.filter(|ms| *ms != 0).map(|ms| format!("delay {ms} ms")));
    parts.extend((!device.in_step).then(|| "not in step".to_owned()));
    parts.extend((!device.problem.is_empty()).then(|| device.problem.clone()));
    parts.join(", ")
}

fn invalid(why: &str) -> Failure {
    Failure::refused(ErrorCode::Invalid, text::clean(why))
}
