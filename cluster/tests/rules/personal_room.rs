//! An account's personal room, which the cluster creates at its first use.

use crate::cluster::Cluster;
use crate::jam::Jam;

#[tokio::test(start_paused = true)]
async fn the_personal_room_is_found_by_its_name_before_its_first_use() {
    let cluster = Cluster::start(1, &[]).await;
    let ann = Jam::at(&cluster, &[1]).named("ann");
    ann.claim(&cluster).await;

    ann.text("--room 'My music' status").await;
    assert_eq!(ann.column("name", "rooms").await, ["My music"]);
}
