//! Compiles the `.proto` files with protox, so that nobody needs protoc.

/// The files whose messages are also those of the web API, in JSON.
const JSON_FILES: &[&str] = &[
    "app_passwords.proto",
    "bridges.proto",
    "browse.proto",
    "catalog.proto",
    "export.proto",
    "library.proto",
    "lyrics.proto",
    "offline.proto",
    "order.proto",
    "party.proto",
    "playlists.proto",
    "plays.proto",
    "podcasts.proto",
    "radio.proto",
    "ratings.proto",
    "regions.proto",
    "social.proto",
    "sources.proto",
    "speakers.proto",
];
const JSON: &str = "#[derive(serde::Serialize, serde::Deserialize)] #[serde(default)]";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=wire");
    let mut files: Vec<_> = std::fs::read_dir("wire")?
        .map(|entry| entry.map(|entry| entry.path()))
        .collect::<Result<_, _>>()?;
    files.sort();
    let descriptors = protox::compile(&files, ["wire"])?;
    let rpc = std::env::var_os("CARGO_FEATURE_RPC").is_some();
    let mut builder = tonic_prost_build::configure();
    for file in descriptors.file.iter().filter(|file| JSON_FILES.contains(&file.name())) {
        for message in &file.message_type {
            builder =
                builder.message_attribute(format!(".{}.{}", file.package(), message.name()), JSON);
        }
    }
    builder
        .codec_path("crate::codec::Lean")
        .build_client(rpc)
        .build_server(rpc)
        .bytes(".jam.v1.BackupPiece.data")
        .bytes(".jam.v1.FetchChunk.data")
        .bytes(".jam.v1.UploadChunk.data")
        .bytes(".jam.v1.SegmentChunk")
        .bytes(".jam.v1.Rendition.manifest")
        .boxed(".jam.log.v1.SetDeferred.register")
        .bytes(".jam.peer.v1")
        .boxed(".jam.log.v1.LogEntry.op.people")
        .bytes(".jam.log.v1.StoredItem.details")
        .boxed(".jam.log.v1.LogEntry.op.library")
        .boxed(".jam.log.v1.LogEntry.op.playlists")
        .boxed(".jam.log.v1.LogEntry.op.speakers")
        .boxed(".jam.log.v1.LogEntry.op.plays")
        .boxed(".jam.log.v1.ListPlan.arrangement")
        .boxed(".jam.v1.QueueRequest.arrangement")
        .boxed(".jam.v1.RoomSnapshot.rules")
        .compile_fds(descriptors)?;
    Ok(())
}
