//! `jam add --yt-dlp` with the real program, and a page on loopback.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::thread;

use serde_json::json;

use crate::cluster::Cluster;
use crate::jam::Jam;

/// yt-dlp prefers the first two formats, of which one does not play and the other is missing.
const PAGE: &[u8] = br#"<!doctype html><title>Slow Tide</title>
<audio><source src="old.webm"><source src="missing.m4a"><source src="1234.wav"></audio>"#;
/// No file can have this name.
const TITLE: &str = "Symphony No. 5 in C minor: I. Allegro con brio / Who knocks at the door?";
/// The header of 32,000 bytes of mono sound, at 8 kHz and 16 bits.
const WAV_HEADER: &[u8] =
    b"RIFF\x24\x7d\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\0\x7d\0\0";
/// Fixed replies. The first is a page with live HLS, which yt-dlp does not mark as live.
const TEXTS: [(&str, &str); 3] = [
    (
        " /radio ",
        "Content-Type: text/html\r\n\r\n<title>Radio</title><audio src=\"a.m3u8\"></audio>",
    ),
    (" /a.m3u8 ", "\r\n#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n1234.wav\n"),
    (" /old.webm ", "\r\nFLV\x01 and more bytes"),
];

fn answer(mut stream: &TcpStream) -> io::Result<()> {
    let mut head = String::new();
    let mut reader = BufReader::new(stream);
    while reader.read_line(&mut head)? > "\r\n".len() {}

    if let Some((_, reply)) = TEXTS.iter().find(|(path, _)| head.contains(path)) {
        return write!(stream, "HTTP/1.0 200 OK\r\n{reply}");
    }

    if head.contains(" /missing.m4a ") {
        return write!(stream, "HTTP/1.0 404 Not Found\r\n\r\n");
    }
    if head.contains(" /named ") {
        let facts = json!({
            "@context": "https://schema.org",
            "@type": "VideoObject",
            "name": TITLE,
            "byArtist": { "name": "AC/DC" },
            "contentUrl": format!("http://{}/5678.wav", stream.local_addr()?),
        });
        let page = format!(r#"<!doctype html><script type="application/ld+json">{facts}</script>"#);
        return write!(stream, "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n{page}");
    }

    let is_song = head.contains(".wav ");
    let sample = if head.contains(" /1234.wav ") { 1 } else { 2 };
    let kind = if is_song { "audio/wav" } else { "text/html" };
    let body = if is_song { [WAV_HEADER, &[sample; 32_000][..]].concat() } else { PAGE.to_vec() };
    write!(
        stream,
        "HTTP/1.0 200 OK\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n",
        body.len()
    )?;
    stream.write_all(&body)
}

#[tokio::test]
async fn a_song_is_taken_from_a_page_only_with_the_flag() {
    if Command::new("yt-dlp").arg("--version").output().is_err() {
        jam_testkit::not_run("jam add --yt-dlp", "yt-dlp");
        return;
    }

    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let link = format!("http://{}/page", listener.local_addr().expect("an address"));
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            // A client may hang up once it has seen the first bytes.
            let _ = answer(&stream);
        }
    });

    let cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["create", "Kitchen"]).await;

    let (_, advice) = jam.refusal(&["add", &link]);
    assert!(advice.contains("--yt-dlp"), "{advice}");

    let add = |page: &str| {
        let mut command = jam.command(&["add", "--yt-dlp", &link.replace("/page", page)]);
        command.env("PATH", std::env::var_os("PATH").expect("a PATH"));
        command.output().expect("it runs")
    };
    let added = add("/page");
    assert!(added.status.success(), "{added:?}");

    let queue = jam.run(&["queue", "--all"]).stdout;
    assert!(queue.contains("Slow Tide"), "{queue}");

    let added = add("/named");
    assert!(added.status.success(), "{added:?}");
    let entries = jam.lines(&["queue", "--all"]);
    let entry = entries.iter().find(|entry| entry["title"] == TITLE);
    assert!(entry.is_some_and(|entry| entry["artist"] == "AC/DC"), "{entries:?}");

    let refused = add("/radio");
    assert!(!refused.status.success(), "{refused:?}");
    assert!(format!("{refused:?}").contains("leads to a live stream"), "{refused:?}");
}
