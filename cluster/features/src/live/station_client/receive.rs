//! Passes one connection's bytes to the decoder, within limits.

use std::time::Duration;

use jam_fetch::Response;
use jam_sender::{Decoding, Sender};
use tokio::time::sleep;

use super::body::title_interval;
use super::connect::{Problem, Stream};

/// This is above FLAC at 192 kHz. It bounds the work for a server that sends anything but sound.
const BYTES_PER_SEC_MAX: f64 = 1_048_576.0;
/// A connection is given up after between one and two of these without sound.
const SOUND_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Returns why the connection has ended.
pub(crate) async fn receive(stream: Stream, sender: &Sender) -> Problem {
    tokio::select! {
        problem = decode(stream, sender) => problem,
        () = silence(sender) => Problem::Temporary("the station sends no sound".to_owned()),
    }
}

/// Decodes a station's stream until it ends, and returns why it ended. A response with a length is
/// a file, whose end is no temporary failure.
async fn decode(Stream { mut response, start, .. }: Stream, sender: &Sender) -> Problem {
    let decoding = match Decoding::start(sender.feed(), title_interval(&response)) {
        Ok(decoding) => decoding,
        Err(error) => {
            return Problem::Temporary(format!("the node can't start a decoder: {error}"));
        }
    };

    let transferred = transfer(start, &mut response, &decoding).await;
    let decoded = decoding.finish().await;
    match (transferred, decoded) {
        (Err(error), _) => error.into(),
        (Ok(()), Err(error)) => Problem::unplayable(error),
        (Ok(()), Ok(())) => Problem::Temporary("the station closed the connection".to_owned()),
    }
}

/// Returns at the end of the body, or when the decoder takes no more.
async fn transfer(
    mut bytes: Vec<u8>,
    response: &mut Response,
    decoding: &Decoding,
) -> Result<(), jam_fetch::Error> {
    loop {
        let pause = Duration::from_secs_f64(bytes.len() as f64 / BYTES_PER_SEC_MAX);
        if !decoding.push(bytes).await {
            return Ok(());
        }
        sleep(pause).await;
        let Some(next) = response.chunk().await? else { return Ok(()) };
        bytes = next.to_vec();
    }
}

/// Returns when a whole check interval has passed without new sound.
async fn silence(sender: &Sender) {
    loop {
        let before = sender.written_frames();
        sleep(SOUND_CHECK_INTERVAL).await;
        if sender.written_frames() == before {
            return;
        }
    }
}
