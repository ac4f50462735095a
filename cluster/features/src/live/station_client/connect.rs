//! Opens a station's stream, also behind M3U and PLS files. Every address goes through the
//! [`Fetcher`] and its rules.

use std::collections::VecDeque;
use std::fmt::Display;
use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response, Url, address};
use jam_files::stations::{self, FILE_BYTES_MAX};
use tokio::time::timeout;

/// How many addresses one attempt may request: lists, nested lists, and mirrors.
const REQUESTS_MAX: usize = 8;
/// Enough to tell a list from sound.
const START_BYTES: usize = 16;

/// Why a station has no connection. Every member sees the text, so it has at most the host of an
/// address.
pub(crate) enum Problem {
    /// Another attempt may succeed.
    Temporary(String),
    Permanent(String),
    /// The address is that of a file, not of a station.
    FileEnded,
}

impl Problem {
    pub(crate) fn unplayable(why: impl Display) -> Self {
        Self::Permanent(why.to_string())
    }
}

impl From<jam_fetch::Error> for Problem {
    fn from(error: jam_fetch::Error) -> Self {
        if error.is_temporary() {
            Self::Temporary(error.to_string())
        } else {
            Self::Permanent(error.to_string())
        }
    }
}

pub(crate) struct Stream {
    pub response: Response,
    /// What has been read of the body.
    pub start: Vec<u8>,
    /// What a list calls it. It may be empty.
    pub listed_name: String,
}

/// An address to try.
struct Candidate {
    url: Url,
    /// What a list calls it. It may be empty.
    listed_name: String,
}

enum Answer {
    Stream(Box<Stream>),
    List(Vec<Candidate>),
}

/// Takes the first address that answers with something other than a list. Each has `answer_timeout`
/// for its first bytes.
pub(crate) async fn connect(
    fetcher: &Fetcher,
    url: &str,
    answer_timeout: Duration,
) -> Result<Stream, Problem> {
    let first = Candidate { url: address::parse(url)?, listed_name: String::new() };
    let mut waiting = VecDeque::from([first]);
    let mut problem = Problem::unplayable("its list leads to no stream; use the stream's address");

    for _ in 0..REQUESTS_MAX {
        let Some(candidate) = waiting.pop_front() else { break };
        let silent = Problem::Temporary("the station does not answer".to_owned());
        match timeout(answer_timeout, ask(fetcher, candidate)).await.unwrap_or(Err(silent)) {
            Ok(Answer::Stream(stream)) => return Ok(*stream),
            Ok(Answer::List(listed)) => waiting = listed.into_iter().chain(waiting).collect(),
            // One mirror that may come back is a reason to try again.
            Err(_) if matches!(problem, Problem::Temporary(_)) => {}
            Err(newer) => problem = newer,
        }
    }
    Err(problem)
}

/// Requests one address, and reads enough of the body to tell a stream from a list.
async fn ask(
    fetcher: &Fetcher,
    Candidate { url, listed_name }: Candidate,
) -> Result<Answer, Problem> {
    let request = Request::get(url).header("icy-metadata", "1");
    let mut response = fetcher.send(request).await?.success()?;
    let mut start = Vec::new();
    while start.len() < START_BYTES {
        let Some(bytes) = response.chunk().await? else { break };
        start.extend_from_slice(&bytes);
    }

    if !stations::is_list(&response.media_type(), &start) {
        if response.media_type() == "text/html" {
            let why = "it is a web page; look there for the station's M3U, PLS or stream link";
            return Err(Problem::unplayable(why));
        }
        return Ok(Answer::Stream(Box::new(Stream { response, start, listed_name })));
    }

    let base = response.url().clone();
    start.extend(response.bytes(FILE_BYTES_MAX).await?);
    let list = stations::parse(&start).map_err(Problem::unplayable)?;

    let links = list
        .stations
        .iter()
        .flat_map(|station| station.addresses.iter().map(move |link| (link, &station.name)));
    // A link that can't be resolved is skipped, since another one may work.
    let candidates = links.filter_map(|(link, name)| {
        let url = address::resolve(&base, link).ok()?;
        Some(Candidate { url, listed_name: name.clone() })
    });
    Ok(Answer::List(candidates.take(REQUESTS_MAX).collect()))
}
