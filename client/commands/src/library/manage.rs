//! `jam library remove`, `source` and `budget`.

use std::io::{IsTerminal, stdout};

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::output::{Capture, Output};
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{
    ConfigureLibraryRequest, RemoveItemsRequest, SourceStatus, UnrestrictMovedRequest,
};
use serde_json::json;

use super::status;
use crate::common::catalog::{Catalog, is_id};
use crate::common::once;
use crate::common::prompt::confirm;

#[derive(Args, Debug)]
pub(crate) struct SourceArgs {
    /// Its name in `jam library status`
    pub name: String,
    /// Which of its songs are copied to the nodes
    #[arg(long, value_name = "WHICH", value_parser = ["all", "on-demand"])]
    pub copy: Option<String>,
    /// Show it only to operators and these accounts
    #[arg(long, value_name = "ACCOUNT,…", num_args = 0.., value_delimiter = ',', conflicts_with = "unrestrict")]
    pub restrict: Option<Vec<String>>,
    /// Show it to all accounts
    #[arg(long)]
    pub unrestrict: bool,
    /// Lift the restrictions that its songs have kept from the sources that they were moved from
    #[arg(long, conflicts_with = "forget")]
    pub unrestrict_moved: bool,
    /// Bring back the songs that `jam library remove` took out
    #[arg(long)]
    pub restore: bool,
    /// Delete an offline source and the copies of its songs. Playlists and likes keep their entries
    #[arg(long)]
    pub forget: bool,
    /// Forget it without asking
    #[arg(long)]
    pub yes: bool,
}

impl SourceArgs {
    pub fn changes_something(&self) -> bool {
        self.copy.is_some()
            || self.restrict.is_some()
            || self.unrestrict
            || self.unrestrict_moved
            || self.restore
            || self.forget
    }
}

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
        let mut result = json!({"name": args.name});
        if args.forget {
            let sources = status::read(options, &mut cluster).await?.sources;
            if let Some(source) = sources.iter().find(|it| it.name == args.name && !it.online) {
                confirm_forgetting(source, args.yes, output)?;
                result["forgot"] = json!(source);
            }
        }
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
        if args.unrestrict_moved {
            let request = UnrestrictMovedRequest { source: args.name.clone() };
            let sending =
                once::send(options, &mut cluster, "the change of the library", async |node| {
                    node.service(SourcesClient::new).unrestrict_moved(request.clone()).await
                });
            sending.await?;
        }
        let done = if args.forget { "forgot" } else { "changed" };
        output.show(|| result, || format!("{done} the source {name}"));
        if args.unrestrict
            && let Ok(status) = status::read(options, &mut cluster).await
            && status.sources.iter().any(|it| it.name == args.name && !it.moved.is_empty())
        {
            output.remark("songs that came from a restricted source stay restricted; --unrestrict-moved opens them too");
        }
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

/// Says what it affects. Only a person at a terminal is asked.
fn confirm_forgetting(source: &SourceStatus, is_sure: bool, output: Output) -> Result<(), Failure> {
    if output.is_json() {
        return Ok(());
    }
    let count = |number: u32, what| text::count(number as usize, what);
    let (name, songs) = (text::clean(&source.name), count(source.items + source.missing, "song"));
    let mut lines = vec![format!("Forgetting {name} takes {songs} out of the library.")];
    lines.extend(source.used_by.filter(|used| used.entries + used.likes > 0).map(|used| {
        format!(
            "This affects {} in {}, and {}. They keep their titles, and play again when the files return.",
            count(used.entries, "song"),
            count(used.playlists, "playlist"),
            count(used.likes, "like"),
        )
    }));
    if source.used_by.is_none() {
        lines.push(
            "Until the cluster is upgraded, playlists and likes lose them for good.".to_owned(),
        );
    }
    let copies = source.copied + source.set_aside;
    lines.extend((copies > 0).then(|| {
        format!(
            "It deletes Jam's copies of {}; only the files can bring those back.",
            count(copies, "song")
        )
    }));
    let effects = lines.join("\n");
    if Capture::current().is_some() && !is_sure {
        return Err(Failure::Usage(format!("{effects}\nAdd --yes to forget it.")));
    }
    output.show(|| json!(source), || effects);
    confirm("Forget it?", is_sure || !stdout().is_terminal())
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
