//! `jam add URL`: this machine downloads the file, and uploads it like one of its own. No node
//! fetches anything.

mod broadcast;
mod disposition;
mod formats;
mod names;
mod scratch;
mod yt_dlp;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response, Url, address};
use jam_files::stations::{self, StationListError};
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::playlist;
use jam_proto::error_code::ErrorCode;
use jam_proto::limits::SONG_BYTES_MAX;
use jam_world::World;
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use self::scratch::Scratch;
use crate::common::locations::item_at;

/// The time limit of a download, which is the same as for an episode.
const TIME_MAX: Duration = Duration::from_secs(30 * 60);
/// The time limit for a response without a length. Some endless streams can't be distinguished from
/// a file in any other way.
const UNKNOWN_LENGTH_TIME_MAX: Duration = Duration::from_secs(30);
/// Icecast and Shoutcast send these with a stream, and not with a file.
const STREAM_HEADERS: [&str; 5] =
    ["icy-name", "icy-br", "icy-pub", "icy-metaint", "ice-audio-info"];
const UTF8_BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

const AS_STATION: &str = "play it with `jam live URL`, or save it with `jam station add URL`";

/// The downloaded files, which are deleted when this is dropped.
#[derive(Default)]
pub(super) struct Downloads {
    folder: Option<Scratch>,
    /// The failed downloads, by their index in the plan.
    pub failed: BTreeMap<usize, Failure>,
}

impl Downloads {
    /// Replaces the URLs that the user has typed by downloaded files. URLs within a list are left
    /// alone, since somebody else chose them. Those of the cluster's own songs need no download.
    pub async fn fetch(
        plan: &mut Plan,
        typed: &[PathBuf],
        target: &Target,
        with_yt_dlp: bool,
        output: Output,
    ) -> Result<Self, Failure> {
        let mut downloads = Self::default();
        for (index, path) in plan.files.iter_mut().enumerate() {
            let url = path.to_str().filter(|text| text.contains("://")).map(address::parse);
            let Some(Ok(url)) = url else { continue };
            let is_own = playlist::track_at(path).is_some() || item_at(path, target).is_some();
            if is_own || !typed.contains(path) {
                continue;
            }

            let folder = match downloads.folder.take() {
                Some(folder) => folder,
                None => Scratch::new().map_err(unwritable)?,
            };
            // The inner folder keeps the search for a cover away from other programs' files.
            let inner = folder.path().join(index.to_string());
            std::fs::create_dir(&inner).map_err(unwritable)?;
            let host = url.host_str().unwrap_or_default().to_owned();
            // The user has named this host, so it may be on their own network. One that it
            // redirects to may not.
            let fetcher = Fetcher::new(&World::real(), std::slice::from_ref(&host));

            let downloaded = if with_yt_dlp {
                let size = text::bytes(SONG_BYTES_MAX);
                let minutes = TIME_MAX.as_secs() / 60;
                output.remark(&format!(
                    "downloading from {host} with yt-dlp, up to {size} and for at most {minutes} minutes"
                ));
                yt_dlp::download(&fetcher, &url, &inner, SONG_BYTES_MAX).await.map(|song| {
                    plan.supplied.insert(song.path.clone(), song.tags);
                    song.path
                })
            } else {
                output.remark(&format!("downloading {} from {host}", names::of_url(&url)));
                download(&fetcher, url, &inner, SONG_BYTES_MAX).await
            };
            match downloaded {
                Ok(file) => *path = file,
                Err(failure) => {
                    downloads.failed.insert(index, failure);
                }
            }
            downloads.folder = Some(folder);
        }
        Ok(downloads)
    }
}

/// Saves the song at `url` in `folder`, within limits of size and time, and returns its path. A
/// radio stream is refused.
async fn download(
    fetcher: &Fetcher,
    url: Url,
    folder: &Path,
    bytes_max: u64,
) -> Result<PathBuf, Failure> {
    let response = fetcher.send(Request::get(url.clone())).await.and_then(Response::success);
    let mut response = response.map_err(failure)?;
    if is_radio_stream(&response) {
        return Err(not_a_song(format!(
            "this address is a radio stream, not a file; {AS_STATION}"
        )));
    }

    let length = response.header("content-length");
    let length = length.and_then(|header| std::str::from_utf8(header).ok()?.parse::<u64>().ok());
    if length.is_some_and(|length| length > bytes_max) {
        return Err(too_large(bytes_max));
    }

    let disposition = response.header("content-disposition").unwrap_or_default();
    let file = folder.join(names::of_response(disposition, response.url(), &url));

    let time_max = if length.is_some() { TIME_MAX } else { UNKNOWN_LENGTH_TIME_MAX };
    let secs = time_max.as_secs();
    timeout(time_max, copy(&mut response, &file, bytes_max)).await.map_err(|_| match length {
        Some(_) => {
            let why = format!("the download took more than {secs} s, the limit; save the file, and add that");
            Failure::refused(ErrorCode::Limit, why)
        }
        None => not_a_song(format!(
            "this address states no length and has not ended after {secs} s; if it is a file, save it and add that; if it is a stream, {AS_STATION}"
        )),
    })??;
    Ok(file)
}

fn is_radio_stream(response: &Response) -> bool {
    STREAM_HEADERS.iter().any(|name| response.header(name).is_some())
}

/// Writes the response's body to `file`. It fails if the first chunk is not sound, or if the body
/// exceeds `bytes_max`.
async fn copy(response: &mut Response, file: &Path, bytes_max: u64) -> Result<(), Failure> {
    let mut out = tokio::fs::File::create(file).await.map_err(unwritable)?;

    let mut bytes = 0;
    while let Some(chunk) = response.chunk().await.map_err(failure)? {
        if bytes == 0 {
            expect_sound(&response.media_type(), &chunk)?;
        }
        bytes += chunk.len() as u64;
        if bytes > bytes_max {
            return Err(too_large(bytes_max));
        }
        out.write_all(&chunk).await.map_err(unwritable)?;
    }
    out.flush().await.map_err(unwritable)
}

/// Refuses web pages and playlists. Scripts that serve songs often label them `text/html`, so a
/// page is recognised by its first bytes.
fn expect_sound(media_type: &str, start: &[u8]) -> Result<(), Failure> {
    let content = start.strip_prefix(UTF8_BYTE_ORDER_MARK).unwrap_or(start);
    let is_markup = content.trim_ascii_start().starts_with(b"<");
    let is_markup_list =
        is_markup && matches!(stations::parse(start), Ok(_) | Err(StationListError::NoAddress));

    if is_markup_list || stations::is_list(media_type, start) {
        return Err(not_a_song(format!(
            "this address is a playlist, not a song; if it is a station's, {AS_STATION}"
        )));
    }
    if is_markup {
        return Err(not_a_song(
            "this address is a web page, not a song; use the link of the audio file itself, or install yt-dlp and use `jam add --yt-dlp LINK`"
                .to_owned(),
        ));
    }
    Ok(())
}

fn failure(error: jam_fetch::Error) -> Failure {
    match error {
        jam_fetch::Error::Private { host, .. } => Failure::refused(
            ErrorCode::PrivateHost,
            format!(
                "this address redirects to {host}, a private host; if you trust it, add the song by its address there"
            ),
        ),
        other => Failure::refused(ErrorCode::FetchFailed, other.to_string()),
    }
}

fn not_a_song(why: String) -> Failure {
    Failure::refused(ErrorCode::UnsupportedSong, why)
}

fn too_large(bytes_max: u64) -> Failure {
    let limit = text::bytes(bytes_max);
    let why = format!("the file at this address is larger than {limit}, the limit for a song");
    Failure::refused(ErrorCode::Limit, why)
}

fn unwritable(error: std::io::Error) -> Failure {
    Failure::local("can't write the download to the temporary folder; check TMPDIR", error)
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::Arc;

    use futures_util::FutureExt;
    use futures_util::future::{BoxFuture, ready};
    use jam_world::{Listener, Net, Stream};
    use tokio::io::{AsyncReadExt, DuplexStream, duplex};

    use super::*;

    /// A server in memory. If its answer ends with `+`, it then sends another `+` each second.
    #[derive(Debug)]
    struct Server(&'static str);

    impl Net for Server {
        fn dial(&self, _: String) -> BoxFuture<'static, io::Result<Stream>> {
            let (near, far) = duplex(4096);
            tokio::spawn(serve(far, self.0));
            let stream: Stream = Box::new(near);
            ready(Ok(stream)).boxed()
        }

        fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
            ready(Err(io::ErrorKind::Unsupported.into())).boxed()
        }
    }

    async fn serve(mut stream: DuplexStream, answer: &str) -> io::Result<()> {
        assert!(stream.read(&mut [0; 4096]).await? > 0);
        stream.write_all(format!("HTTP/1.1 {answer}").as_bytes()).await?;
        if !answer.ends_with('+') {
            return Ok(());
        }
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            stream.write_all(b"+").await?;
        }
    }

    async fn fetch(answer: &'static str, bytes_max: u64) -> Result<Vec<u8>, Failure> {
        let world = World { net: Arc::new(Server(answer)), ..World::real() };
        let fetcher = Fetcher::new(&world, &["a.example".to_owned()]);
        let folder = tempfile::tempdir().expect("a folder");
        let url = address::parse("http://a.example/song.mp3").expect("a URL");
        let file = download(&fetcher, url, folder.path(), bytes_max).await?;
        Ok(std::fs::read(file).expect("the download"))
    }

    #[tokio::test(start_paused = true)]
    async fn a_file_arrives_whole_whatever_its_content_type() {
        for answer in [
            "200 OK\r\nContent-Length: 3\r\n\r\nID3",
            "200 OK\r\nContent-Type: text/html\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nID3\r\n0\r\n\r\n",
        ] {
            assert_eq!(fetch(answer, 3).await.expect(answer), b"ID3");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_download_says_what_is_wrong() {
        for (answer, bytes_max, expected) in [
            ("200 OK\r\nicy-name: Jazz\r\n\r\n+", 99, "a radio stream"),
            ("200 OK\r\n\r\n+", 99, "has not ended after 30 s"),
            ("200 OK\r\n\r\n\n<!doctype html>", 99, "a web page"),
            ("200 OK\r\n\r\n#EXTM3U\n/home/ann/song.mp3", 99, "a playlist"),
            ("200 OK\r\n\r\n<?xml version='1.0'?><playlist><trackList>", 99, "a playlist"),
            ("200 OK\r\n\r\n<?xml version='1.0'?><html>", 99, "a web page"),
            ("200 OK\r\nContent-Length: 100\r\n\r\n+", 99, "the limit for a song"),
            ("200 OK\r\n\r\n+", 5, "the limit for a song"),
            ("200 OK\r\nContent-Length: 9\r\n\r\nID3", 99, "broke off"),
            ("302 Found\r\nLocation: http://10.0.0.1/\r\n\r\n", 99, "a private host"),
            ("404 Not Found\r\n\r\n", 99, "check the address"),
        ] {
            let failure = fetch(answer, bytes_max).await.expect_err(answer).to_string();
            assert!(failure.contains(expected), "{failure}");
        }
    }
}
