//! `jam me export`: joins the parts of the document that the node assembles.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::DataExportRequest;
use jam_proto::wire::v1::data_export_client::DataExportClient;
use serde::de::IgnoredAny;

use super::account::export_from_older_node;
use crate::error::{Failure, malformed};
use crate::options::Options;

/// A part has up to 10,000 plays, and the tags of each may have 16 KiB.
const PART_BYTES_MAX: usize = 256 << 20;

pub(super) async fn run(options: &Options) -> Result<(), Failure> {
    let mut document = match read(options).await {
        Err(failure) if failure.code() == ErrorCode::Unimplemented => {
            return Box::pin(export_from_older_node(options)).await;
        }
        document => document?,
    };
    // It stays text, because a tree of a million entries would take gigabytes.
    serde_json::from_str::<IgnoredAny>(&document)
        .map_err(|_| malformed("an export that is not JSON"))?;
    if options.output().is_json() {
        document.retain(|character| character != '\n');
    }
    options.output().line(document);
    Ok(())
}

async fn read(options: &Options) -> Result<String, Failure> {
    let (mut cluster, mut parts) = (options.find().await?, Vec::new());
    let mut asked = DataExportRequest { cursor: String::new(), user: options.user()? };
    cluster.allow_slow_answers();
    loop {
        cluster.extend(options.deadline);
        let part = cluster
            .ask("the export", async |node, _| {
                let client = node.service(DataExportClient::new);
                client.max_decoding_message_size(PART_BYTES_MAX).read(asked.clone()).await
            })
            .await?;
        parts.truncate(part.index as usize);
        parts.push(part.text);
        if part.next.is_empty() {
            return Ok(parts.concat());
        }
        asked.cursor = part.next;
    }
}
