//! A stand-in for the speaker of `jam host`. It takes the sound when it is asked to, a moment
//! later as a real one does, and reports whether it plays the alarm's room.

use std::time::Duration;

use futures_util::future::{join, join_all};
use futures_util::stream;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::speakers_client::SpeakersClient;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_world::World;
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::sleep;

use super::case::Home;
use super::people::{Node, Person};
use crate::workload::WorkloadContext;

const NAME: &str = "jam host";
/// The time that a real speaker needs to join a room and to fetch its song.
const PREPARATION: Duration = Duration::from_millis(700);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Runs the speaker until its process is killed. Each incarnation has a new speaker id.
pub(super) async fn run(world: World, context: WorkloadContext, home: Home, incarnation: u64) {
    let token = loop {
        if let Some(token) = home.facts().token.clone() {
            break token;
        }
        sleep(REPORT_INTERVAL).await;
    };

    let owner = Person::new(&world, &context, Some(&token));
    // Only the leader uses the reports, so they go to all nodes.
    let reports = join_all(owner.nodes.iter().map(|node| report(node.clone(), &home)));
    join(follow_requests(&owner, &home, format!("{incarnation:016x}")), reports).await;
}

/// Keeps the speaker attached, and takes the sound of a room whenever the cluster asks for that.
async fn follow_requests(owner: &Person, home: &Home, id: String) {
    let mut list = wire::SpeakerList::default();
    loop {
        let row = list.speakers.iter().find(|row| row.id == id);
        home.facts().has_sound =
            row.is_some_and(|row| row.sounds && row.room == home.room.as_str());

        list = match row {
            None => attach(owner, &id).await,
            Some(row) if !row.asked_room.is_empty() => take_sound(owner, row).await,
            Some(_) => {
                let request =
                    wire::WatchSpeakersRequest { speaker: id.clone(), revision: list.revision };
                owner
                    .retry(async |node| SpeakersClient::new(node).watch(request.clone()).await)
                    .await
            }
        };
    }
}

async fn attach(owner: &Person, id: &str) -> wire::SpeakerList {
    let request = wire::AttachSpeakerRequest {
        speaker: id.into(),
        name: NAME.into(),
        volume: 50,
        is_house: true,
        ..Default::default()
    };
    owner.retry(async |node| SpeakersClient::new(node).attach(request.clone()).await).await
}

async fn take_sound(owner: &Person, row: &wire::Speaker) -> wire::SpeakerList {
    sleep(PREPARATION).await;
    let take = wire::TakeSoundRequest {
        speaker: row.id.clone(),
        take: row.take + 1,
        also: row.asked_also,
        ..Default::default()
    };
    owner.retry(async |node| SpeakersClient::new(node).take(take.clone()).await).await
}

/// Reports to one node while the speaker has the sound of the alarm's room.
async fn report(node: Node, home: &Home) {
    let mut node = TimeClient::new(node);
    loop {
        sleep(REPORT_INTERVAL).await;
        if !home.facts().has_sound {
            continue;
        }

        let (probes, mut receiver) = unbounded_channel();
        let outgoing = stream::poll_fn(move |context| receiver.poll_recv(context));
        // The node may be down. The next round tries again.
        let Ok(mut replies) = node.sync(outgoing).await else { continue };
        while let Some(probe) = probe(home)
            && probes.send(probe).is_ok()
            && matches!(replies.get_mut().message().await, Ok(Some(_)))
        {
            sleep(REPORT_INTERVAL).await;
        }
    }
}

/// The next time probe with the speaker's report, or `None` if it has no sound.
fn probe(home: &Home) -> Option<wire::TimeProbe> {
    let facts = home.facts();
    if !facts.has_sound {
        return None;
    }

    let report = wire::ListenerReport {
        room: home.room.to_string(),
        user: "Ann".into(),
        device: NAME.into(),
        state: if facts.has_music { "playing" } else { "paused" }.into(),
        ..Default::default()
    };
    Some(wire::TimeProbe { report: Some(report), ..Default::default() })
}
