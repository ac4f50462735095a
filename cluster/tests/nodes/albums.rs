//! A folder is queued at one gain.

use crate::cluster::Cluster;
use crate::jam::Jam;

const RATE: u32 = 8_000;

/// Two seconds of a square wave of 500 Hz.
fn tone(amplitude: i16) -> Vec<u8> {
    let sample = |frame: u32| if frame % 16 < 8 { amplitude } else { -amplitude };
    let data: Vec<u8> = (0..2 * RATE).flat_map(|frame| sample(frame).to_le_bytes()).collect();
    let format = [16, 0x1_0001, RATE, 2 * RATE, 0x10_0002].map(u32::to_le_bytes).concat();
    let sizes = [36 + data.len() as u32, data.len() as u32].map(u32::to_le_bytes);
    [b"RIFF", &sizes[0][..], b"WAVEfmt ", &format, b"data", &sizes[1], &data].concat()
}

#[tokio::test]
async fn the_quiet_intro_of_a_folder_has_the_gain_of_its_loud_song() {
    let cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["create", "Attic"]).await;
    let folder = jam.path("Owls/Night Live");
    std::fs::create_dir_all(&folder).expect("a folder");
    for (name, amplitude) in [("01 Intro.wav", 1_000), ("02 Opener.wav", 12_000)] {
        std::fs::write(folder.join(name), tone(amplitude)).expect("a song");
    }
    jam.done(&["add", "Owls"]).await;
    let queue = jam.lines(&["queue"]);
    let gains: Vec<i64> = queue.iter().filter_map(|row| row["gain_millibels"].as_i64()).collect();
    // A slow machine leaves the second song to the estimate.
    assert!(matches!(gains[..], [first, second] if first == second && first <= -600), "{queue:?}");
}
