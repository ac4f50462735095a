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
            show(cluster.status().level, cluster.status().is_level_held, output);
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
    let is_held = true;
    show(reply.level, is_held, output);
    Ok(())
}

pub(super) async fn raise(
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
    let is_held = false;
    show(reply.level, is_held, output);
    Ok(())
}

fn show(level: u32, is_held: bool, output: Output) {
    let until = if is_held {
        ", and stays there until `jam cluster feature-level raise`"
    } else if level < FeatureLevel::CURRENT.0 {
        ", which lacks features of this `jam`; `jam cluster status` shows the version of each node"
    } else {
        ""
    };
    output.show(
        || json!({"level": level, "held": is_held}),
        || format!("the cluster runs at feature level {level}{until}"),
    );
}
