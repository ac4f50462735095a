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
use crate::common::prompt::confirm;
use crate::common::{library_status, once};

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

/// Removes items from the library. Each needs its id or its whole name, and all are looked up
/// before any is removed.
pub(super) async fn remove(
    options: &Options,
    names: &[String],
    output: Output,
) -> Result<(), Failure> {
    let cluster = options.find_for_operator().await?;
    let mut catalog = Catalog::new(options, cluster, String::new())?;
    let mut asked = RemoveItemsRequest { user: options.user()?, ..Default::default() };
    for name in names {
        let id =
            if is_id(name) { name.clone() } else { catalog.resolve_exactly(name, "").await?.id };
        asked.ids.push(id);
    }

    let removing = once::change(
        options,
        &mut catalog.cluster,
        "the removal",
        &asked,
        async |node, request| {
            let removal = RemoveItemsRequest { request, ..asked.clone() };
            node.service(LibraryClient::new).remove(removal).await
        },
    );
    let reply = removing.await?;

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
    if args.changes_something() {
        return change_source(options, &mut cluster, args, output).await;
    }

    let sources = library_status::read(options, &mut cluster).await?.sources;
    let Some(source) = sources.iter().find(|source| source.name == args.name) else {
        let name = text::clean(&args.name);
        let message = format!("there is no source '{name}'; `jam library status` lists them");
        return Err(Failure::refused(ErrorCode::ItemUnknown, message));
    };
    output.show(|| json!(source), || status::source_text(source));
    Ok(())
}

/// Applies the flags of `args` to one source. Forgetting an offline source needs a confirmation.
async fn change_source(
    options: &Options,
    cluster: &mut ClusterConnection,
    args: SourceArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut result = json!({"name": args.name});
    if args.forget {
        let sources = library_status::read(options, cluster).await?.sources;
        if let Some(source) =
            sources.iter().find(|source| source.name == args.name && !source.online)
        {
            confirm_forgetting(source, args.yes, output)?;
            result["forgot"] = json!(source);
        }
    }

    let restricted = match (args.unrestrict, &args.restrict) {
        (true, _) => Some(false),
        (false, Some(_)) => Some(true),
        (false, None) => None,
    };
    let request = ConfigureLibraryRequest {
        source: args.name.clone(),
        copy_all: args.copy.map(|which| which == "all"),
        restricted,
        accounts: args.restrict.unwrap_or_default(),
        restore: args.restore,
        forget: args.forget,
        copy_budget_bytes: None,
    };
    configure(options, cluster, request).await?;

    if args.unrestrict_moved {
        let request = UnrestrictMovedRequest { source: args.name.clone() };
        let sending = once::send(options, cluster, "the change of the library", async |node| {
            node.service(SourcesClient::new).unrestrict_moved(request.clone()).await
        });
        sending.await?;
    }

    let name = text::clean(&args.name);
    let done = if args.forget { "forgot" } else { "changed" };
    output.show(|| result, || format!("{done} the source {name}"));

    // The change is done, whether or not the status for this hint can be read.
    if args.unrestrict
        && let Ok(status) = library_status::read(options, cluster).await
        && status.sources.iter().any(|source| source.name == args.name && !source.moved.is_empty())
    {
        output.remark("songs that came from a restricted source stay restricted; --unrestrict-moved opens them too");
    }
    Ok(())
}

/// Shows what forgetting a source affects, and asks a person at a terminal to confirm it.
fn confirm_forgetting(source: &SourceStatus, is_sure: bool, output: Output) -> Result<(), Failure> {
    if output.is_json() {
        return Ok(());
    }

    let effects = effects_of_forgetting(source);
    // The full screen can't ask a question.
    if Capture::current().is_some() && !is_sure {
        return Err(Failure::Usage(format!("{effects}\nAdd --yes to forget it.")));
    }
    output.show(|| json!(source), || effects);
    if is_sure || !stdout().is_terminal() { Ok(()) } else { confirm("Forget it?") }
}

/// Describes what would be lost by forgetting a source.
fn effects_of_forgetting(source: &SourceStatus) -> String {
    let count = |number: u32, what| text::count(number as usize, what);
    let name = text::clean(&source.name);
    let songs = count(source.items + source.missing, "song");
    let mut lines = vec![format!("Forgetting {name} takes {songs} out of the library.")];

    if let Some(used) = source.used_by.as_ref().filter(|used| used.entries + used.likes > 0) {
        lines.push(format!(
            "This affects {} in {}, and {}. They keep their titles, and play again when the files return.",
            count(used.entries, "song"),
            count(used.playlists, "playlist"),
            count(used.likes, "like"),
        ));
    }

    let copies = source.copied + source.set_aside;
    if copies > 0 {
        lines.push(format!(
            "It deletes Jam's copies of {}; only the files can bring those back.",
            count(copies, "song")
        ));
    }
    lines.join("\n")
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
        let status = library_status::read(options, &mut cluster).await?;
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
