//! Songs over HTTP that are not copied into the cluster.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use super::copies::{queue, start};
use super::node::{Node, until};
use crate::cluster::wait;
use crate::music::{Music, song};

struct Answer {
    status: u16,
    head: String,
    body: Vec<u8>,
}

impl Answer {
    fn header(&self, name: &str) -> &str {
        let value = self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        value.expect(&self.head)
    }
}

async fn get(address: &str, song: &str, headers: &str) -> Answer {
    let request = format!("GET /web/sound/{song} HTTP/1.0\r\nHost: localhost\r\n{headers}\r\n");
    let mut stream = TcpStream::connect(address).expect("a node");
    let read = tokio::task::spawn_blocking(move || {
        let mut all = Vec::new();
        stream.write_all(request.as_bytes()).expect("sent");
        stream.read_to_end(&mut all).expect("an answer");
        all
    });
    let mut head = read.await.expect("no panic");
    let end = head.windows(4).position(|it| it == b"\r\n\r\n").expect("a head");
    let body = head.split_off(end + 4);
    let head = String::from_utf8(head).expect("ASCII");
    Answer { status: head[9..12].parse().expect("a status"), head, body }
}

/// Its standard output. It must report no error, such as a wrong checksum.
fn ffmpeg(music: &Music, words: &str) -> Vec<u8> {
    let mut ffmpeg = Command::new("ffmpeg");
    ffmpeg.current_dir(music.root()).args(["-nostdin", "-v", "error"]).args(words.split(' '));
    let output = ffmpeg.output().expect("ffmpeg is installed");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    output.stdout
}

fn decode(music: &Music, file: &[u8]) -> Vec<f32> {
    fs::write(music.beside("sound"), file).expect("a file");
    let bytes = ffmpeg(music, "-i ../sound -ar 48000 -ac 1 -f f32le -");
    bytes.as_chunks::<4>().0.iter().map(|sample| f32::from_le_bytes(*sample)).collect()
}

#[tokio::test]
async fn any_node_relays_a_folder_without_copying_and_a_copy_without_the_folder() {
    let (music, long) = (Music::new(), song(1, 40, ""));
    music.write("1.wav", &long);
    music.put("2.wav", 2, "");
    let (mut cluster, room) = start(3, &music).await;
    let address = cluster.address(3);
    let served = async |song: &str, headers: &str| {
        let once = async || Some(get(&address, song, headers).await).filter(|it| it.status != 503);
        wait("a song", once).await
    };
    until(&address, |status| status.items == 2).await;
    let whole = served("song-1", "").await;
    assert!(whole.body == long && whole.header("content-type") == "audio/wav");
    let resume = format!("Range: bytes=300000-\r\nIf-Range: {}\r\n", whole.header("etag"));
    let rest = served("song-1", &resume).await;
    assert!(rest.status == 206 && rest.body == long[300_000..]);
    assert_eq!(served("song-1", "Range: bytes=9000000-\r\n").await.status, 416);
    assert_eq!(served("song-1?kbps=fast", "").await.status, 400);
    assert_eq!(served("song-3", "").await.status, 404);
    assert_eq!(served("song-2?kbps=320", "").await.body, song(2, 1, ""), "it fits the cap");
    assert!(served("song-2?kbps=64", "").await.body.starts_with(b"OggS"));

    let retagged = song(1, 40, "TIT2=Retagged");
    music.write("1.wav", &retagged);
    let again = served("song-1", &resume).await;
    assert!(again.status == 200 && again.body == retagged, "no part of another version");
    assert_eq!(until(&address, |_| true).await.copied, 0);

    queue(&cluster, &room, 2).await.expect("queued");
    cluster.kill(1);
    assert_eq!(served("song-2", "").await.body, song(2, 1, ""));
    assert_eq!(get(&address, "song-1", "").await.status, 503);
}

#[tokio::test]
async fn a_capped_song_is_seamless_and_resumes_at_any_byte() {
    let music = Music::new();
    ffmpeg(&music, "-f lavfi -i sine=443:d=22 -ac 2 -b:a 128k -write_xing 1 a.mp3");
    let node = Node::start(&[&music.flag()]).await;
    let tail = get(&node.address, "song-1?kbps=96", "Range: bytes=130001-\r\n").await;
    let whole = get(&node.address, "song-1?kbps=96", "").await;
    assert!(tail.body == whole.body[130_001..]);
    assert_eq!(whole.header("content-length"), whole.body.len().to_string());
    assert!((95..=96).contains(&(whole.body.len() * 8 / 22_000)));

    let original = decode(&music, &fs::read(music.path("a.mp3")).expect("a song"));
    let heard = decode(&music, &whole.body);
    assert_eq!(heard.len(), 22 * 48_000);
    let peak = original.iter().copied().fold(0.0, f32::max);
    let errors = (4800..heard.len() - 4800).map(|at| (heard[at] - original[at]).abs());
    let error = errors.fold(0.0, f32::max);
    assert!(error < peak / 10.0, "an error of {error} in a tone of {peak}");
}

#[tokio::test]
async fn a_track_of_a_cue_sheet_and_a_converted_song_are_files_of_their_own() {
    let music = Music::new();
    music.write("a.wav", &song(1, 3, ""));
    music.write("a.cue", b"FILE \"a.wav\" WAVE\nTRACK 01 AUDIO\nINDEX 01 00:00:00\nTRACK 02 AUDIO\nINDEX 01 00:01:00\n");
    ffmpeg(&music, "-i a.wav b.wv c.opus");
    let (cluster, _) = start(1, &music).await;
    for (song, media_type, secs) in [
        ("song-2", "audio/wav", 2),
        ("song-2?format=opus", "audio/ogg", 2),
        ("song-3", "audio/flac", 3),
        ("song-4?format=opus", "audio/ogg", 3),
    ] {
        let answer = get(&cluster.address(1), song, "").await;
        assert_eq!(answer.header("content-type"), media_type);
        assert_eq!(decode(&music, &answer.body).len(), secs * 48_000, "{song}");
    }
}
