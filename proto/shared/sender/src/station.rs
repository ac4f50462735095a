//! Decodes one connection to a station. Its decoders pull their bytes, so they run on threads of
//! their own.

use std::io::{self, Cursor, Read};
use std::num::NonZeroUsize;
use std::process::Child;
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use jam_files::convert::Ffmpeg;
use jam_media::stream::{self, Bytes, Opened, StreamDecoder, StreamError};
use tokio::sync::{mpsc, oneshot};

use crate::error::SourceError;
use crate::feed::Feed;
use crate::icy::Icy;
use crate::pcm::Pcm;

/// How soon an ffmpeg that writes nothing is killed after its feed was closed.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const READ_BYTES: usize = 8192;

/// A running decoder. It ends when this is dropped and its feed is closed.
pub struct Decoding {
    bytes: mpsc::Sender<Piece>,
    ended: oneshot::Receiver<Result<(), SourceError>>,
}

impl Decoding {
    /// `title_interval` is the value of the response's `icy-metaint` header.
    ///
    /// # Errors
    /// If the decoder's thread can't be started.
    pub fn start(feed: Feed, title_interval: Option<NonZeroUsize>) -> io::Result<Self> {
        let (bytes, pieces) = mpsc::channel(1);
        let (end, ended) = oneshot::channel();
        let body = Body { pieces, piece: Cursor::default(), titles: feed.for_titles() };

        spawn(move || {
            // Decoding a stream writes no file to the scratch folder.
            let ffmpeg = Ffmpeg::find(&std::env::temp_dir());
            let result = decode(Box::new(body), title_interval, feed, ffmpeg.as_ref());
            // Nobody waits for the result if the connection was dropped.
            let _ = end.send(result);
        })?;
        Ok(Self { bytes, ended })
    }

    /// Passes on the next bytes of the response, and waits while the feed is full. Returns `false`
    /// if decoding has ended.
    pub async fn push(&self, bytes: Vec<u8>) -> bool {
        self.bytes.send(Piece { bytes, title: None }).await.is_ok()
    }

    /// Like [`Self::push`], with the title of the sound that begins in `bytes`.
    pub async fn push_with_title(&self, bytes: Vec<u8>, title: String) -> bool {
        self.bytes.send(Piece { bytes, title: Some(title) }).await.is_ok()
    }

    /// Waits until all bytes are decoded.
    ///
    /// # Errors
    /// If decoding ended early.
    pub async fn finish(self) -> Result<(), SourceError> {
        drop(self.bytes);
        // Only a decoder that has panicked sends nothing.
        self.ended.await.unwrap_or_else(|_| Err(StreamError::Undecodable.into()))
    }
}

/// A part of the response.
struct Piece {
    bytes: Vec<u8>,
    title: Option<String>,
}

/// Makes the pieces of the response readable for a blocking decoder.
struct Body {
    pieces: mpsc::Receiver<Piece>,
    piece: Cursor<Vec<u8>>,
    titles: Feed,
}

impl Read for Body {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.position() == self.piece.get_ref().len() as u64 {
            let Some(next) = self.pieces.blocking_recv() else { return Ok(0) };
            if let Some(title) = next.title {
                self.titles.set_title(&title);
            }
            self.piece = Cursor::new(next.bytes);
        }
        self.piece.read(buffer)
    }
}

fn decode(
    body: Bytes,
    title_interval: Option<NonZeroUsize>,
    mut feed: Feed,
    ffmpeg: Option<&Ffmpeg>,
) -> Result<(), SourceError> {
    let titles = feed.for_titles();
    let sound: Bytes = match title_interval {
        Some(every) => Box::new(Icy::new(body, every, move |title: &str| titles.set_title(title))),
        None => body,
    };

    match stream::open(sound)? {
        Opened::Decoder(mut decoder) => copy_decoded(&mut decoder, &mut feed),
        Opened::Foreign(container, sound) => {
            let mut child = ffmpeg.ok_or(SourceError::NeedsFfmpeg)?.decode_stream(container)?;
            let copied = copy_through(&mut child, sound, &mut feed);
            child.kill()?;
            child.wait()?;
            copied
        }
    }
}

fn copy_decoded(decoder: &mut StreamDecoder, feed: &mut Feed) -> Result<(), SourceError> {
    let mut stereo = Vec::new();
    while let Some(rate) = decoder.read(&mut stereo)? {
        if let Some(title) = decoder.take_title() {
            feed.set_title(&title);
        }
        feed.write(rate, &stereo)?;
    }
    Ok(())
}

/// Passes the sound through ffmpeg. Other threads wait for its pipes, so that this one returns even
/// if ffmpeg hangs. They end with ffmpeg.
fn copy_through(ffmpeg: &mut Child, mut sound: Bytes, feed: &mut Feed) -> Result<(), SourceError> {
    let mut input = ffmpeg.stdin.take().expect("stdin is piped");
    let mut output = ffmpeg.stdout.take().expect("stdout is piped");

    // If this fails, ffmpeg has ended, and so does its output.
    spawn(move || drop(io::copy(&mut sound, &mut input)))?;

    let (sender, pieces) = sync_channel(1);
    spawn(move || {
        let mut piece = [0; READ_BYTES];
        while let Ok(count @ 1..) = output.read(&mut piece) {
            if sender.send(piece[..count].to_vec()).is_err() {
                return;
            }
        }
    })?;

    let mut pcm = Pcm::new(None);
    let mut has_output = false;
    loop {
        match pieces.recv_timeout(CHECK_INTERVAL) {
            Ok(piece) => {
                has_output = true;
                pcm.write(&piece, feed)?;
            }
            Err(RecvTimeoutError::Timeout) if feed.is_closed() => return Err(SourceError::Closed),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) if has_output => return Ok(()),
            Err(RecvTimeoutError::Disconnected) => return Err(StreamError::Undecodable.into()),
        }
    }
}

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name("jam-station".to_owned()).spawn(work).map(drop)
}

#[cfg(test)]
mod tests;
