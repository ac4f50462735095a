//! `jam region`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::RegionRule;
use jam_proto::wire::v1::regions_client::RegionsClient;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::catalog::{Catalog, is_id};
use crate::common::once;
use crate::common::run::{Context, Run};

/// The word that removes a rule.
pub(crate) const NONE: &str = "none";

/// Limit songs to regions, and give accounts and rooms a region
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam region                         list all rules\n  jam region source Music DE AT\n  jam region item song-12 US\n  jam region account ann DE\n  jam region room Party none         remove a rule"
)]
pub struct RegionArgs {
    /// What the rule is for
    #[arg(value_name = "TYPE", value_parser = ["source", "item", "account", "room"], requires_all = ["name", "regions"])]
    pub(crate) kind: Option<String>,
    /// Its name. An item is a song, an album or an artist: its id, or its exact name
    pub(crate) name: Option<String>,
    /// Such as DE or US-CA, or `none`. An account or a room has one
    #[arg(value_name = "REGION", value_delimiter = ',', value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) regions: Vec<String>,
}

impl Run for RegionArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        Box::pin(run(options, self, output)).await
    }

    fn changes_something(&self) -> bool {
        self.kind.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Sets the regions of what `args` names, and prints that rule. Without a kind, it lists the rules.
pub(crate) async fn run(
    options: &Options,
    args: RegionArgs,
    output: Output,
) -> Result<(), Failure> {
    let kind = args.kind.unwrap_or_default();
    let name = args.name.unwrap_or_default();
    let mut regions = args.regions;
    if regions.iter().any(|region| region.eq_ignore_ascii_case(NONE)) {
        if regions.len() > 1 {
            return Err(Failure::Usage(format!("give either regions or `{NONE}`")));
        }
        regions.clear();
    }
    for region in &mut regions {
        region.make_ascii_uppercase();
    }

    let cluster = options.find_for_operator().await?;
    let mut catalog = Catalog::new(options, cluster, String::new())?;
    let id = match kind.as_str() {
        "room" => Target::find(options, Some(&name)).await?.room.to_string(),
        "item" if !is_id(&name) => catalog.resolve_exactly(&name, "").await?.id,
        _ => name.clone(),
    };

    // A rule without a type changes nothing, and the answer lists all rules.
    let rule = RegionRule { r#type: kind, id, regions, title: name };
    let sending = once::send(options, &mut catalog.cluster, "the regions", async |node| {
        node.service(RegionsClient::new).set(rule.clone()).await
    });
    let all = sending.await?;

    if !rule.r#type.is_empty() {
        output.show(|| json!(rule), || rule_text(&rule));
        return Ok(());
    }

    for rule in &all.rules {
        output.show(|| json!(rule), || rule_text(rule));
    }
    match all.total as usize {
        0 => output.remark("no regions are set, so every song is available everywhere"),
        total if total > all.rules.len() => {
            output.remark(&format!("these are the first {} of {total} rules", all.rules.len()))
        }
        _ => {}
    }
    Ok(())
}

fn rule_text(rule: &RegionRule) -> String {
    let RegionRule { r#type: kind, id, regions, title } = rule;
    let list = regions.join(", ");
    let state = match kind.as_str() {
        "source" | "item" if list.is_empty() => "is not limited to regions".to_owned(),
        "source" | "item" => format!("is limited to {list}"),
        _ if list.is_empty() => "has no region".to_owned(),
        _ => format!("is in {list}"),
    };

    let name = if id == title { id.clone() } else { format!("{title} ({id})") };
    text::clean(&format!("{kind} {name} {state}"))
}
