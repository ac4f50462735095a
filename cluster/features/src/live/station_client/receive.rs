//! Passes one connection's bytes to the decoder, within limits.

use std::time::Duration;

use jam_fetch::Response;
use jam_proto::phrase;
use jam_sender::{Decoding, Sender};
use tokio::time::{Instant, sleep};

use super::batch::Batch;
use super::body::title_interval;
use super::connect::{Source, Stream};
use super::history::History;
use super::problem::Problem;

/// This is above FLAC at 192 kHz. It bounds the work for a server that sends anything but sound.
const BYTES_PER_SEC_MAX: f64 = 1_048_576.0;
/// A connection is given up after between one and two of these without sound.
const SOUND_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Returns why the connection has ended. An HLS station goes on from its `history`.
pub(crate) async fn receive(stream: Stream, sender: &Sender, history: &mut History) -> Problem {
    match stream.source {
        Source::Http { response, start } => {
            until_silence(decode(*response, start, sender), sender, SOUND_CHECK_INTERVAL).await
        }
        Source::Hls(hls) => {
            let began = Instant::now();
            let route = hls.route().clone();
            let check_interval = SOUND_CHECK_INTERVAL + hls.longest_pause();
            let problem = until_silence(hls.decode(sender, history), sender, check_interval).await;

            // A slow link is not the variant's fault, and the bandwidth limit orders the variants.
            let was_too_slow = history.failures.slow_at(&route).is_some_and(|at| at > began);
            if !was_too_slow {
                history.failures.record(&route);
            }
            problem
        }
    }
}

async fn until_silence(
    decoding: impl Future<Output = Problem>,
    sender: &Sender,
    check_interval: Duration,
) -> Problem {
    tokio::select! {
        problem = decoding => problem,
        () = silence(sender, check_interval) => Problem::silence(),
    }
}

/// Decodes a station's stream until it ends, and returns why it ended.
async fn decode(mut response: Response, start: Vec<u8>, sender: &Sender) -> Problem {
    let decoding = match Decoding::start(sender.feed(), title_interval(&response)) {
        Ok(decoding) => decoding,
        Err(error) => return Problem::no_decoder(error),
    };

    let transferred = transfer(start, &mut response, &decoding).await;
    let decoded = decoding.finish().await;
    match (transferred, decoded) {
        (Err(error), _) => error.into(),
        (Ok(()), Err(error)) => Problem::unplayable(error),
        (Ok(()), Ok(())) => {
            Problem::Temporary(phrase!(station_closed, "the station closed the connection"))
        }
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

        let batch = Batch::gather(response).await;
        if let Some(end) = batch.end {
            // What came before the end is still played.
            decoding.push(batch.bytes).await;
            return end;
        }
        bytes = batch.bytes;
    }
}

/// Returns when a whole check interval has passed without new sound.
async fn silence(sender: &Sender, check_interval: Duration) {
    loop {
        let before = sender.written_frames();
        sleep(check_interval).await;
        if sender.written_frames() == before {
            return;
        }
    }
}
