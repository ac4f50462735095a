//! A podcast's web server on loopback.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};

use tempfile::TempDir;

use crate::playlists::stage::write_song;

/// In every URL of the publisher.
pub const TOKEN: &str = "t0ken-of-ann";

pub struct Publisher {
    pub address: String,
    folder: TempDir,
    requests: Receiver<String>,
}

impl Publisher {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("an address").to_string();
        let (folder, (seen, requests)) = (tempfile::tempdir().expect("a folder"), channel());
        let root = folder.path().to_owned();
        std::thread::spawn(move || {
            let mut stalled = Vec::new();
            for mut stream in listener.incoming().flatten() {
                let head = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: String = head.take_while(|line| !line.is_empty()).collect();
                let name = head.split(['/', '?']).nth(1).unwrap_or_default();
                let _ = seen.send(name.to_owned());
                let answer = match fs::read(root.join(name)) {
                    Ok(whole) if whole.starts_with(b"HTTP/") => whole,
                    Ok(body) => [&b"HTTP/1.0 200 OK\r\n\r\n"[..], &body[..]].concat(),
                    Err(_) => b"HTTP/1.0 404 Not Found\r\n\r\n".to_vec(),
                };
                if fs::remove_file(root.join(format!("{name}.stall"))).is_ok() {
                    let _ = stream.write_all(&answer[..answer.len() / 2]);
                    stalled.push(stream);
                } else {
                    let _ = stream.write_all(&answer);
                }
            }
        });
        Self { address, folder, requests }
    }

    pub fn url(&self, name: &str) -> String {
        format!("http://{}/{name}?key={TOKEN}", self.address)
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The next download of this file stops halfway, and its connection stays open.
    pub fn stall_once(&self, name: &str) {
        fs::write(self.file(&format!("{name}.stall")), "").expect("a file");
    }

    /// The files that were asked for since the last call.
    pub fn requests(&self) -> Vec<String> {
        self.requests.try_iter().collect()
    }

    pub fn subscription(&self) -> String {
        format!("podcast subscribe {} --allow-host {}", self.url("feed"), self.address)
    }

    /// Writes `feed`, with episodes of five minutes, the oldest first.
    pub fn publish(&self, titles: &[&str]) {
        let mut feed = "<rss version='2.0'><channel><title>Night Sky</title>".to_owned();
        for (index, title) in titles.iter().copied().enumerate() {
            write_song(&self.file(title), &[("TALB", title)], 300);
            let (url, own, day) = (self.url(title), self.url("feed"), 10 + index);
            feed += &format!(
                "<item><title>{title}</title><guid>{url}</guid><enclosure url='{url}'/>\
                <pubDate>{day} Jan 2026 10:00:00 GMT</pubDate>\
                <description><![CDATA[<p>All <b>about</b> it&#27;</p>Your feed: {own}]]></description>\
                <psc:chapters><psc:chapter start='0' title='Hello'/><psc:chapter start='1:00' title='News'/>\
                <psc:chapter start='2:00' title='{url}'/><psc:chapter start='9:00'/></psc:chapters></item>"
            );
        }
        fs::write(self.file("feed"), feed + "</channel></rss>").expect("a file");
    }
}
