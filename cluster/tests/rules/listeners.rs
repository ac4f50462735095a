//! Listeners as a node sees them: they probe its clock and report that they play.

use std::time::Duration;

use futures_util::stream;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::{ListenerReport, TimeProbe};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic::service::interceptor::InterceptedService;

use crate::cluster::Cluster;
use crate::site::Signed;

const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// A connection without a login.
pub fn at(cluster: &Cluster, node: usize) -> Signed {
    InterceptedService::new(cluster.channel(node), jam_link::Bearer::default())
}

/// `count` listeners, from "user 0" on, who report and reconnect until they are dropped.
pub fn listen(node: &Signed, room: &RoomCode, count: usize) -> JoinSet<()> {
    let unstated_level = 0;
    listen_at_level(node, room, count, unstated_level)
}

/// Like [`listen`], for players that know this feature level.
pub fn listen_at_level(node: &Signed, room: &RoomCode, count: usize, level: u32) -> JoinSet<()> {
    listen_as(node, room, count, &ListenerReport { level, ..Default::default() })
}

/// Like [`listen`], with the other fields of each report.
pub fn listen_as(
    node: &Signed,
    room: &RoomCode,
    count: usize,
    fields: &ListenerReport,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    for nth in 0..count {
        let (room, user, state) = (room.to_string(), format!("user {nth}"), "playing".to_owned());
        let report = Some(ListenerReport { room, user, state, ..fields.clone() });
        let (probe, mut node) =
            (TimeProbe { report, ..Default::default() }, TimeClient::new(node.clone()));
        tasks.spawn(async move {
            loop {
                let (send, mut sent) = tokio::sync::mpsc::unbounded_channel::<TimeProbe>();
                let probes = stream::poll_fn(move |context| sent.poll_recv(context));
                if let Ok(mut replies) = node.sync(probes).await {
                    while send.send(probe.clone()).is_ok()
                        && matches!(replies.get_mut().message().await, Ok(Some(_)))
                    {
                        sleep(REPORT_INTERVAL).await;
                    }
                }
                sleep(REPORT_INTERVAL).await;
            }
        });
    }
    tasks
}
