//! Tries a station's address when it is saved or started, so that a mistake shows at once and
//! interrupts no room.

use std::time::Duration;

use jam_fetch::{Fetcher, Url};
use jam_files::stations::readable;
use jam_media::decode_text;
use jam_proto::live::{Kind, NAME_BYTES_MAX};
use jam_proto::phrase::Phrased;
use jam_sender::{POLL_INTERVAL, Sender};
use tokio::time::{Instant, sleep, timeout_at};

use super::connect::{ANSWER_TIMEOUT, Source, Stream, connect};
use super::history::{Failures, History};
use super::problem::Problem;
use super::receive::receive;

/// The whole trial takes at most [`ANSWER_TIMEOUT`], including this. That leaves time for the
/// commit within the 10 s that clients wait for an answer.
const SOUND_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the name that the station announces, which may be long or empty, or the reason why it
/// does not play.
pub(crate) async fn name(fetcher: &Fetcher, url: &Url) -> Result<String, Phrased> {
    ask(fetcher, url).await.map_err(|problem| match problem {
        Problem::Temporary(why) | Problem::Permanent(why) => why,
    })
}

/// Cuts `name` to the limit. An empty name is replaced by the host only, because rooms see the name
/// and a path may hold a secret.
pub(crate) fn name_or_host(name: &str, url: &Url) -> String {
    let name = if name.is_empty() { url.host_str().unwrap_or_default() } else { name };
    let end = (0..=NAME_BYTES_MAX).rev().find(|end| name.is_char_boundary(*end));
    name[..end.unwrap_or_default()].to_owned()
}

async fn ask(fetcher: &Fetcher, url: &Url) -> Result<String, Problem> {
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    // On a slow link, there is only time for one segment of the smallest HLS variant.
    let failures = Failures::assuming_slow_link();
    let stream = connect(fetcher, url.as_str(), ANSWER_TIMEOUT, &failures).await?;
    let name = match &stream.source {
        Source::Http { response, .. } if stream.listed_name.is_empty() => {
            readable(&decode_text(response.header("icy-name").unwrap_or_default()))
        }
        _ => stream.listed_name.clone(),
    };

    expect_sound(stream, deadline.min(Instant::now() + SOUND_TIMEOUT)).await?;
    Ok(name)
}

/// Fails if the stream ends or breaks before its first sound. Its format is known to be playable,
/// so a stream that is only slow to decode passes.
async fn expect_sound(stream: Stream, deadline: Instant) -> Result<(), Problem> {
    let sender = Sender::new(Kind::Station, Kind::Station.default_delay_ms(&[]));
    let mut history = History::default();
    let first_sound = async {
        while sender.written_frames() == 0 {
            sleep(POLL_INTERVAL).await;
        }
    };

    tokio::select! {
        problem = receive(stream, &sender, &mut history) => match sender.written_frames() {
            0 => Err(problem),
            _ => Ok(()),
        },
        // Both the first sound and the timeout count as success.
        _ = timeout_at(deadline, first_sound) => Ok(()),
    }
}
