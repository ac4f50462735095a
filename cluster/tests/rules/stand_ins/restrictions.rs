//! Lists and searches follow the restrictions that a song has from its missing relatives.

use super::{DUSK, Home};
use crate::jam::Jam;
use crate::music::Music;

const ORIGINALS: [&str; 2] = ["../Private/dusk.wav", "../Private/Again/dusk.wav"];

/// Whether each way to the song leads to it.
async fn ways_to_dusk(visitor: &Jam) -> Vec<bool> {
    let mut ways = Vec::new();
    for (command, title) in [
        ("songs", "Dusk"),
        ("albums", "Blue Hour"),
        ("artists", "Owls"),
        ("search dusk --type song", "Dusk"),
        ("search blue hour --type album", "Blue Hour"),
    ] {
        ways.push(visitor.column("title", command).await.iter().any(|found| found == title));
    }
    ways
}

#[tokio::test(start_paused = true)]
async fn an_open_copy_is_found_again_only_when_both_originals_have_returned() {
    let music = Music::new();
    music.put("../Private/letter.wav", 2, "");
    for path in ORIGINALS {
        music.put(path, 1, DUSK);
    }
    let flag = format!("--music={}", music.beside("Private").display());
    let home = Home::with(music, &[&flag]).await;
    home.jam.claim(&home.cluster).await;
    home.jam.done("library source Private --restrict host").await;
    let visitor = Jam::at(&home.cluster, &[1]).named("bob");

    home.music.put("dusk.wav", 1, DUSK);
    home.scan().await;
    assert_eq!(ways_to_dusk(&visitor).await, [true; 5]);

    for path in ORIGINALS {
        home.music.remove(path);
        home.scan().await;
        assert_eq!(ways_to_dusk(&visitor).await, [false; 5], "without {path}");
    }
    for (path, is_found) in ORIGINALS.into_iter().zip([false, true]) {
        home.music.put(path, 1, DUSK);
        home.scan().await;
        assert_eq!(ways_to_dusk(&visitor).await, [is_found; 5], "with {path}");
    }
}
