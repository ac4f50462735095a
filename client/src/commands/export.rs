//! `jam export`: the current song and all that follow, as a list that other players open.

use std::collections::BTreeMap;
use std::path::Path;

use jam_link::Address;
use jam_proto::event::Entry;
use jam_proto::library::ItemId;
use jam_proto::wire::v1::{OrderPage, OrderRow};
use serde_json::Value;

use super::library::room;
use super::order::read;
use super::{View, entry_json};
use crate::cli::target::Target;
use crate::cli::{Options, RoomArg};
use crate::error::{Failure, malformed};
use crate::print::output::Output;
use crate::print::{rows, text};
use crate::songs::playlist;

/// Where nodes serve a song of the library, which needs no copy.
const SOUND: &str = "/web/sound/";

pub(super) async fn export(
    options: &Options,
    room: &RoomArg,
    output: Output,
) -> Result<(), Failure> {
    let mut target = Target::find(options, room.word()).await?;
    let view = View::of(&mut target).await?;
    let entries = view.room.queue_at(view.settled());
    // Any node serves every song.
    let nodes = target.cluster.addresses();
    let node = nodes.first().ok_or_else(|| malformed("a cluster without an address"))?;
    let songs = match read::until(options, &mut target, |_| false).await? {
        Some(order) => whole(&order, &entries, node),
        None => {
            room::warn_of_unqueued(&mut target, output).await;
            entries.iter().map(|entry| Some(queued(entry, node))).collect()
        }
    };
    if !output.is_json() {
        output.line("#EXTM3U".to_owned());
    }
    let mut hidden = 0;
    for song in songs {
        match song {
            Some((object, lines)) => output.show(|| object, || lines),
            None => hidden += 1,
        }
    }
    if hidden > 0 {
        output.warn(&format!("left out {} that you may not see", text::count(hidden, "song")));
    }
    Ok(())
}

/// The library's song at an exported address. On another cluster, the same id is another song.
pub(super) fn item_at(address: &Path, target: &Target) -> Option<ItemId> {
    let (node, id) = address.to_str()?.strip_prefix("http://")?.split_once(SOUND)?;
    ItemId::parse(id).filter(|_| target.cluster.addresses().iter().any(|it| it.to_string() == node))
}

/// Each song as JSON and as M3U; `None` for one that the user may not see.
fn whole(order: &OrderPage, entries: &[Entry], node: &Address) -> Vec<Option<(Value, String)>> {
    let entries: BTreeMap<_, _> = entries.iter().map(|entry| (entry.id.0, entry)).collect();
    // On repeat, the current song also ends the list.
    let is_other = |row: &&OrderRow| order.current.as_ref().is_none_or(|it| it.row != row.row);
    let song = |row: &OrderRow| match entries.get(&row.entry) {
        Some(entry) => Some(queued(entry, node)),
        None => unqueued(row, node),
    };
    order.current.iter().chain(order.rows.iter().filter(is_other)).map(song).collect()
}

fn queued(entry: &Entry, node: &Address) -> (Value, String) {
    let (mut object, url) = (entry_json(entry), playlist::address_of(entry, node));
    object["url"] = url.as_str().into();
    (object, playlist::record(&entry.title, &entry.artist, entry.length().as_secs_f64(), &url))
}

fn unqueued(row: &OrderRow, node: &Address) -> Option<(Value, String)> {
    let song = row.song.as_ref().filter(|song| !song.id.is_empty())?;
    let url = match ItemId::parse(&song.id) {
        Some(id) => format!("http://{node}{SOUND}{id}"),
        None => format!("http://{node}{}{}", playlist::AUDIO, text::clean(&song.track)),
    };
    let mut object = rows::json(song);
    object["entry"] = Value::Null;
    object["added_by"] = row.by.as_str().into();
    object["url"] = url.as_str().into();
    Some((object, playlist::record(&song.title, &song.artist, song.length_ms as f64 / 1e3, &url)))
}
