//! `jam library remove`, `source` and `budget`.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{ConfigureLibraryRequest, RemoveItemsRequest};
use serde_json::json;

use super::status;
use crate::cli::{Options, SourceArgs};
use crate::commands::catalog::{Catalog, is_id};
use crate::commands::once;
use crate::error::Failure;
use crate::net::connection::ClusterConnection;
use crate::print::output::Output;
use crate::print::text;

pub(super) async fn remove(
    options: &Options,
    names: &[String],
    output: Output,
) -> Result<(), Failure> {
    let mut catalog = Catalog::new(options, options.find_for_operator().await?, String::new())?;
    let mut asked = RemoveItemsRequest { user: options.user()?, ..Default::default() };
    for name in names {
        let id =
            if is_id(name) { name.clone() } else { catalog.resolve_exactly(name, "").await?.id };
        asked.ids.push(id);
    }
    let reply = once::change(
        options,
        &mut catalog.cluster,
        "the removal",
        &asked,
        async |node, request| {
            node.service(LibraryClient::new)
                .remove(RemoveItemsRequest { request, ..asked.clone() })
                .await
        },
    );
    let reply = reply.await?;
    let songs = text::count(reply.removed as usize, "song");
    output.show(|| json!(reply), || format!("removed {songs} from the library"));
    Ok(())
}

pub(super) async fn source(
    options: &Options,
    args: SourceArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let name = text::clean(&args.name);
    if args.changes_something() {
        let request = ConfigureLibraryRequest {
            source: args.name.clone(),
            copy_all: args.copy.map(|which| which == "all"),
            restricted: (args.restrict.is_some() || args.unrestrict).then_some(!args.unrestrict),
            accounts: args.restrict.unwrap_or_default(),
            restore: args.restore,
            forget: args.forget,
            copy_budget_bytes: None,
        };
        configure(options, &mut cluster, request).await?;
        let done = if args.forget { "forgot" } else { "changed" };
        output.show(|| json!({"name": args.name}), || format!("{done} the source {name}"));
        return Ok(());
    }
    let sources = status::read(options, &mut cluster).await?.sources;
    let source = sources.iter().find(|source| source.name == args.name).ok_or_else(|| {
        let message = format!("there is no source '{name}'; `jam library status` lists them");
        Failure::refused(ErrorCode::ItemUnknown, message)
    })?;
    output.show(|| json!(source), || status::source_text(source));
    Ok(())
}

pub(super) async fn budget(
    options: &Options,
    size: Option<u64>,
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let (bytes, line) = if let Some(bytes) = size {
        let request = ConfigureLibraryRequest { copy_budget_bytes: size, ..Default::default() };
        configure(options, &mut cluster, request).await?;
        (bytes, format!("copies may take {} on each node", text::bytes(bytes)))
    } else {
        let status = status::read(options, &mut cluster).await?;
        (status.copy_budget_bytes, status::budget_text(&status))
    };
    output.show(|| json!({"copy_budget_bytes": bytes}), || line);
    Ok(())
}

async fn configure(
    options: &Options,
    cluster: &mut ClusterConnection,
    request: ConfigureLibraryRequest,
) -> Result<(), Failure> {
    let sending = once::send(options, cluster, "the change of the library", async |node| {
        node.service(LibraryClient::new).configure(request.clone()).await
    });
    sending.await.map(drop)
}
