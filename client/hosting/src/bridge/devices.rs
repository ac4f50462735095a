//! `jam bridge devices`, `urls` and `revoke`: control a room's bridges from any machine.

use jam_commands::common::view::View;
use jam_listener::error::Failure;
use jam_listener::listener::speaker::request_id;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::bridges_client::BridgesClient;
use jam_proto::wire::v1::{
    Bridge, BridgeDevice, BridgeList, ChangeBridgeRequest, ListBridgesRequest,
};
use serde_json::{Value, json};

use super::args::{BridgeDeviceVerb, BridgeVerb};

type Row<'a> = (&'a Bridge, &'a BridgeDevice);

/// A device, the action and its value.
type Action<'a> = (Row<'a>, &'static str, i32);

/// In place of a name: the speakers that are on.
const ALL: &str = "all";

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
        let room = View::of(&mut target).await?.room;
        return Err(invalid(&format!(
            "'{}' has no bridge that you control; name another room with --room, or start `jam bridge`",
            room.name()
        )));
    }
    let ListBridgesRequest { room, user } = asked;
    let change = ChangeBridgeRequest { room, user, request: request_id(), ..Default::default() };
    match verb {
        BridgeVerb::Urls => show_urls(output, &streaming(&list, None, has_urls)?),
        BridgeVerb::Revoke { bridge } => {
            let found = streaming(&list, bridge.as_deref(), has_secret)?;
            let [bridge] = found[..] else {
                let names = found.iter().map(|it| format!("{} ({})", it.id, it.name));
                let names = Vec::from_iter(names).join(", ");
                return Err(invalid(&format!(
                    "several bridges have a stream; name one of {names}"
                )));
            };
            let (id, action) = (bridge.id.clone(), "revoke".into());
            let list =
                send(&mut target, ChangeBridgeRequest { bridge: id, action, ..change }).await?;
            let new = if has_urls(bridge) { "these are" } else { "the renderers get" };
            output.remark(&format!("the old URLs no longer work; {new} the new ones"));
            show_urls(output, &Vec::from_iter(list.bridges.iter().filter(|it| it.id == bridge.id)));
        }
        BridgeVerb::Devices { verb: None | Some(BridgeDeviceVerb::List) } => {
            show_devices(output, &list)
        }
        BridgeVerb::Devices { verb: Some(verb) } => {
            for ((bridge, device), action, value) in actions(&list, verb)? {
                let change = ChangeBridgeRequest {
                    bridge: bridge.id.clone(),
                    device: device.id.clone(),
                    action: action.into(),
                    value,
                    request: request_id(),
                    ..change.clone()
                };
                let list = send(&mut target, change).await?;
                let changed =
                    rows(&list).find(|row| row.0.id == bridge.id && row.1.id == device.id);
                show_changed(output, device, changed);
            }
        }
    }
    Ok(())
}

fn show_changed(output: Output, before: &BridgeDevice, now: Option<Row<'_>>) {
    match now {
        Some(row) => output.show(|| device_json(row), || summary(row.1)),
        None => output.show(
            || json!({"id": before.id, "forgotten": true}),
            || format!("{}: forgotten", text::clean(&before.name)),
        ),
    }
}

fn actions(list: &BridgeList, verb: BridgeDeviceVerb) -> Result<Vec<Action<'_>>, Failure> {
    Ok(match verb {
        BridgeDeviceVerb::List => Vec::new(),
        BridgeDeviceVerb::On { name } => vec![(named(list, &name)?, "on", 0)],
        BridgeDeviceVerb::Delay { name, ms } => vec![(named(list, &name)?, "delay", ms)],
        BridgeDeviceVerb::Forget { name } => vec![(named(list, &name)?, "forget", 0)],
        BridgeDeviceVerb::Off { name } => {
            named_or_all(list, &name)?.into_iter().map(|row| (row, "off", 0)).collect()
        }
        BridgeDeviceVerb::Volume { name, percent } => {
            let mut actions = Vec::new();
            for row in named_or_all(list, &name)? {
                if name != ALL || row.1.volume.is_some() {
                    actions.extend(percent.applied_to(row.1.volume).map(|it| (row, "volume", it)));
                }
            }
            if actions.is_empty() {
                return Err(invalid("the volume is unknown; give a speaker's name and 0 to 100"));
            }
            actions
        }
    })
}

fn named_or_all<'a>(list: &'a BridgeList, word: &str) -> Result<Vec<Row<'a>>, Failure> {
    if word != ALL {
        return Ok(vec![named(list, word)?]);
    }
    let on = Vec::from_iter(rows(list).filter(|row| row.1.on));
    if on.is_empty() { Err(invalid("no speaker is on; see `jam bridge devices`")) } else { Ok(on) }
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

/// By `ID` or `ID@BRIDGE`, or else by its whole name. A device chooses its own name, so a prefix
/// could approve the wrong one.
fn named<'a>(list: &'a BridgeList, word: &str) -> Result<Row<'a>, Failure> {
    let full_id = |(bridge, device): &Row<'_>| format!("{}@{}", device.id, bridge.id);
    let mut found: Vec<_> =
        rows(list).filter(|it| it.1.id == word || full_id(it) == word).collect();
    if found.is_empty() {
        let name = Vec::from_iter(word.split_whitespace()).join(" ").to_lowercase();
        found.extend(rows(list).filter(|it| it.1.name.to_lowercase() == name));
    }
    match found[..] {
        [one] => Ok(one),
        [] => Err(invalid(&format!("no speaker is called '{word}'; see `jam bridge devices`"))),
        _ => {
            let id = |row: &Row<'_>| {
                if list.bridges.len() > 1 { full_id(row) } else { row.1.id.clone() }
            };
            let ids = Vec::from_iter(found.iter().map(id)).join(", ");
            Err(invalid(&format!("'{word}' fits several speakers; use one of {ids}")))
        }
    }
}

fn has_urls(bridge: &Bridge) -> bool {
    !bridge.streams.is_empty()
}

/// Renderers have URLs of their own, also without `--stream`.
fn has_secret(bridge: &Bridge) -> bool {
    has_urls(bridge) || bridge.devices.iter().any(|device| device.kind == "upnp")
}

/// The bridges with a stream that have this name or id.
fn streaming<'a>(
    list: &'a BridgeList,
    word: Option<&str>,
    has_stream: fn(&Bridge) -> bool,
) -> Result<Vec<&'a Bridge>, Failure> {
    let all = list.bridges.iter().filter(|bridge| has_stream(bridge));
    let found: Vec<_> =
        all.filter(|it| word.is_none_or(|word| word == it.id || word == it.name)).collect();
    match (found.is_empty(), word) {
        (false, _) => Ok(found),
        (true, None) => Err(invalid("no bridge has URLs for players; start it with --stream")),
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
            "no speaker was found yet; on the bridge's network, start snapclient (for --snapcast) or a renderer (for --upnp)",
        );
    } else if output.is_json() {
        rows(list).for_each(|row| output.show(|| device_json(row), String::new));
    } else {
        output.line(text::table(&Vec::from_iter(rows(list).map(cells))));
        // A table would cut these short.
        for (_, device) in rows(list).filter(|row| !row.1.problem.is_empty()) {
            output.line(text::clean(&format!("{}: {}", device.name, device.problem)));
        }
    }
}

fn device_json((bridge, device): Row<'_>) -> Value {
    let mut object = json!(device);
    object["bridge"] = bridge.id.as_str().into();
    object
}

pub(super) fn summary(device: &BridgeDevice) -> String {
    let comma = if device.problem.is_empty() { "" } else { ", " };
    text::clean(&format!("{}: {}{comma}{}", device.name, details(device), device.problem))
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
    parts.join(", ")
}

fn invalid(why: &str) -> Failure {
    Failure::refused(ErrorCode::Invalid, text::clean(why))
}
