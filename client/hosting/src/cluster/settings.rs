//! `jam cluster settings`.

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::net::connection::NodeClient;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::{ClusterSettingState, ClusterSettingsRequest};
use serde_json::{Value, json};

/// Prints the cluster's settings, or only the one with this `name`. With a `value`, it changes that
/// setting first.
pub(super) async fn run(
    options: &Options,
    name: Option<String>,
    value: Option<String>,
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let request = ClusterSettingsRequest { name: name.clone().unwrap_or_default(), value };
    let call =
        async |node: NodeClient, _: Duration| node.settings().configure(request.clone()).await;
    let all = match request.value {
        Some(_) => cluster.edit("the setting", &mut false, call).await?.settings,
        None => cluster.ask("the settings", call).await?.settings,
    };

    let mut shown: Vec<_> = all.iter().collect();
    if let Some(name) = &name {
        shown.retain(|setting| setting.name == *name);
    }
    if shown.is_empty() {
        let names: Vec<_> = all.iter().map(|setting| setting.name.as_str()).collect();
        return Err(Failure::Usage(format!("there is no such setting; use {}", names.join(", "))));
    }

    if output.is_json() {
        for setting in &shown {
            output.show(|| to_json(setting), String::new);
        }
    } else {
        let mut rows = vec![["SETTING", "VALUE", "USED", "MEANING"].map(String::from).to_vec()];
        rows.extend(shown.iter().copied().map(to_row));
        output.line(text::table(&rows));
    }

    for setting in shown {
        if setting.value.parse::<u64>().is_ok_and(|cap| setting.used > Some(cap)) {
            let name = &setting.name;
            output.remark(&format!(
                "`{name}` is below what is in use; that removes nothing, but no more can be added"
            ));
        }
    }
    Ok(())
}

fn to_json(setting: &ClusterSettingState) -> Value {
    let value = setting.value.parse::<u64>().map_or_else(|_| json!(setting.value), Value::from);
    json!({"setting": setting.name, "value": value, "default": setting.is_default, "used": setting.used})
}

fn to_row(setting: &ClusterSettingState) -> Vec<String> {
    let default = if setting.is_default { " (default)" } else { "" };
    let used = setting.used.map_or_else(|| "-".to_owned(), |used| used.to_string());
    vec![setting.name.clone(), format!("{}{default}", setting.value), used, setting.about.clone()]
}
