//! `jam me export`: joins the parts of the document that the node assembles.

use jam_listener::error::{Failure, malformed};
use jam_listener::options::Options;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::data_export_client::DataExportClient;
use jam_proto::wire::v1::{DataExportRequest, MeReply, MeRequest};
use serde::de::IgnoredAny;
use serde_json::json;

use crate::library::regions;
use crate::people::account::ask_me;
use crate::people::calls::person_json;
use crate::people::devices::device_json;
use crate::people::{app_passwords, invites};
use crate::{playlists, plays, podcasts, radio};

/// A part has up to 10,000 plays, and the tags of each may have 16 KiB.
const PART_BYTES_MAX: usize = 256 << 20;

/// Prints the export of the user's data as one JSON document. With `--json`, it takes a single
/// line.
pub(super) async fn run(options: &Options) -> Result<(), Failure> {
    let mut document = match read(options).await {
        Err(failure) if failure.code() == ErrorCode::Unimplemented => {
            return Box::pin(export_from_older_node(options)).await;
        }
        document => document?,
    };

    // The document is only validated and stays text, because a tree of a million entries would take
    // gigabytes.
    serde_json::from_str::<IgnoredAny>(&document)
        .map_err(|_| malformed("an export that is not JSON"))?;
    if options.output().is_json() {
        document.retain(|character| character != '\n');
    }
    options.output().line(document);
    Ok(())
}

/// Reads the export part by part, and joins the parts. Each part has its own deadline.
async fn read(options: &Options) -> Result<String, Failure> {
    let mut cluster = options.find().await?;
    let mut parts = Vec::new();
    let mut request = DataExportRequest { cursor: String::new(), user: options.user()? };
    cluster.allow_slow_answers();

    loop {
        cluster.extend(options.deadline);
        let part = cluster
            .ask("the export", async |node, _| {
                let client = node.service(DataExportClient::new);
                client.max_decoding_message_size(PART_BYTES_MAX).read(request.clone()).await
            })
            .await?;

        // If the data changed meanwhile, the index goes back, and this part replaces all from there
        // on.
        parts.truncate(part.index as usize);
        parts.push(part.text);
        if part.next.is_empty() {
            return Ok(parts.concat());
        }
        request.cursor = part.next;
    }
}

/// Assembles the export here, for nodes without the `DataExport` service. New data belongs in that
/// service, not here.
async fn export_from_older_node(options: &Options) -> Result<(), Failure> {
    let request = MeRequest { user: options.user()?, with_rooms: true };
    let MeReply { person, devices, roles, uploads, rooms, is_cut, play_queue } =
        ask_me(options, request).await?;

    let mut all = person_json(&person.unwrap_or_default());
    all["devices"] = devices.iter().map(device_json).collect();
    all["app_passwords"] = app_passwords::export(options).await?;
    all["guest_of"] = roles
        .iter()
        .map(|membership| json!({"room": membership.room, "role": membership.role}))
        .collect();
    let open_invites = invites::list_open(options).await?;
    all["invites"] = open_invites.iter().map(invites::invite_json).collect();
    all["play_queue"] = json!(play_queue);
    all["uploads"] = uploads.iter().map(hex::encode).collect();

    plays::export(options, &mut all).await?;
    let rooms = rooms.iter().map(|room| {
        json!({
            "room": room.room,
            "name": room.name,
            "created": room.created,
            "added": room.added,
            "last_action": room.last_action,
        })
    });
    all["rooms"] = rooms.collect();

    radio::add_to_export(options, &mut all).await?;
    playlists::add_to_export(options, &mut all).await?;
    regions::add_to_export(options, &mut all).await?;
    Box::pin(podcasts::add_to_export(options, &mut all)).await?;

    all["complete"] = (!is_cut).into();
    options.output().show(|| all.clone(), || format!("{all:#}"));
    Ok(())
}
