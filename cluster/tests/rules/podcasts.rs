//! Audiobooks in the queue.

use crate::cluster::wait;
use crate::jam::{Jam, text};
use crate::mp3::write_song;
use crate::stage::Stage;

/// Waits until the queue has so many entries, and returns their titles.
async fn queue_of(person: &Jam, count: usize) -> Vec<String> {
    wait("the queue", async || {
        let status = person.row("status").await;
        let queue = status["queue"].as_array().filter(|queue| queue.len() == count)?;
        Some(queue.iter().map(|entry| text(entry, "title").to_owned()).collect())
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn a_book_plays_in_order_and_stays_out_of_shuffles() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    for part in ["Part 1", "Part 2", "Part 10"] {
        write_song(&ann.path(&format!("Emma/{part}.mp3")), &[("TIT2", part)], 20);
    }
    let tags = [("TIT2", "Tale"), ("TPE1", "Kit"), ("TCON", "Hörbuch")];
    write_song(&stage.file("Tale.mp3"), &tags, 20);
    ann.text("library scan --wait").await;
    let book = ann.column("id", "podcast add ~/Emma").await;
    assert_eq!(ann.column("id", "podcast add ~/Emma").await, book);
    assert_eq!(ann.column("title", "podcast list").await, ["Emma", "Tale"]);

    ann.all(&["create Home", "add --find zebra"]).await;
    ann.all(&["podcast mark played 'part 1'", "podcast play emma --queue"]).await;
    assert_eq!(queue_of(&ann, 3).await, ["Zebra", "Part 2", "Part 10"]);

    assert_eq!(ann.done("add --all --shuffle").await["following"], 6);
    queue_of(&ann, 10).await;
    ann.text("shuffle").await;
    assert_eq!(queue_of(&ann, 10).await[..3], ["Zebra", "Part 2", "Part 10"]);
    let similar = ann.column("title", "similar 'kit zebra'").await;
    assert!(!similar.iter().any(|title| title == "Tale" || title.starts_with("Part")));

    ann.text("me delete --yes").await;
    assert_eq!(ann.column("title", "podcast list").await, ["Tale"]);
}
