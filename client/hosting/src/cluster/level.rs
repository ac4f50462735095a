//! `jam cluster feature-level`.

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::print::output::Output;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::{HoldLevelRequest, RaiseLevelRequest};
use serde_json::json;

use super::args::LevelVerb;

pub(super) async fn run(
    cluster: &mut ClusterConnection,
    verb: Option<LevelVerb>,
    output: Output,
) -> Result<(), Failure> {
    match verb {
        Some(LevelVerb::Hold) => hold(cluster, output).await,
        Some(LevelVerb::Raise { force }) => raise(cluster, force, output).await,
        None => {
            let show = if cluster.status().is_level_held { show_held } else { show_unheld };
            show(cluster.status().level, output);
            Ok(())
        }
    }
}

async fn hold(cluster: &mut ClusterConnection, output: Output) -> Result<(), Failure> {
    let mut maybe_applied = false;
    let asked = cluster.edit("the hold", &mut maybe_applied, async |client, _| {
        client.cluster().hold_level(HoldLevelRequest {}).await
    });
    let reply = asked.await?;
    show_held(reply.level, output);
    Ok(())
}

async fn raise(
    cluster: &mut ClusterConnection,
    force: bool,
    output: Output,
) -> Result<(), Failure> {
    let mut maybe_applied = false;
    // The level never falls, so asking again does no harm.
    let asked = cluster.edit("the new feature level", &mut maybe_applied, async |client, _| {
        client.cluster().raise_level(RaiseLevelRequest { force }).await
    });
    let reply = asked.await?;
    show_unheld(reply.level, output);
    Ok(())
}

fn show_held(level: u32, output: Output) {
    let until = "and stays there until `jam cluster feature-level raise`";
    output.show(
        || json!({"level": level, "held": true}),
        || format!("the cluster runs at feature level {level}, {until}"),
    );
}

fn show_unheld(level: u32, output: Output) {
    let lack = if level < FeatureLevel::CURRENT.0 {
        ", which lacks features of this `jam`; `jam cluster status` shows the version of each node"
    } else {
        ""
    };
    output.show(
        || json!({"level": level, "held": false}),
        || format!("the cluster runs at feature level {level}{lack}"),
    );
}
