//! Opens a station's stream, also behind M3U and PLS files. Every address goes through the
//! [`Fetcher`] and its rules.

use std::collections::VecDeque;
use std::fmt::Display;
use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response, Url, address};
use jam_files::stations::{self, FILE_BYTES_MAX};
use tokio::time::timeout;

/// The addresses that one attempt may ask: lists, lists in them, and mirrors.
const REQUESTS_MAX: usize = 8;
/// Enough to tell a list from sound.
const START_BYTES: usize = 16;

/// Why a station has no connection. Every member sees the text, so it has at most the host of an
/// address.
pub(crate) enum Problem {
    Passing(String),
    Lasting(String),
    /// The address is no station.
    FileEnded,
}

impl Problem {
    pub(crate) fn unplayable(why: impl Display) -> Self {
        Self::Lasting(why.to_string())
    }
}

impl From<jam_fetch::Error> for Problem {
    fn from(error: jam_fetch::Error) -> Self {
        match error.is_temporary() {
            true => Self::Passing(error.to_string()),
            false => Self::Lasting(error.to_string()),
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

enum Answer {
    Stream(Box<Stream>),
    /// Each address with its name.
    List(Vec<(Url, String)>),
}

/// Takes the first address that answers with something other than a list. Each has `answer_timeout`
/// for its first bytes.
pub(crate) async fn connect(
    fetcher: &Fetcher,
    url: &str,
    answer_timeout: Duration,
) -> Result<Stream, Problem> {
    let mut waiting = VecDeque::from([(address::parse(url)?, String::new())]);
    let mut problem = Problem::unplayable("its list leads to no stream; use the stream's address");
    for _ in 0..REQUESTS_MAX {
        let Some((url, name)) = waiting.pop_front() else { break };
        let silent = Problem::Passing("the station does not answer".to_owned());
        match timeout(answer_timeout, ask(fetcher, url, name)).await.unwrap_or(Err(silent)) {
            Ok(Answer::Stream(stream)) => return Ok(*stream),
            Ok(Answer::List(urls)) => waiting = urls.into_iter().chain(waiting).collect(),
            // One mirror that may come back is a reason to try again.
            Err(_) if matches!(problem, Problem::Passing(_)) => {}
            Err(newer) => problem = newer,
        }
    }
    Err(problem)
}

async fn ask(fetcher: &Fetcher, url: Url, listed_name: String) -> Result<Answer, Problem> {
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
    let links =
        list.stations.iter().flat_map(|it| it.addresses.iter().map(move |link| (link, &it.name)));
    let urls =
        links.filter_map(|(link, name)| Some((address::resolve(&base, link).ok()?, name.clone())));
    Ok(Answer::List(urls.take(REQUESTS_MAX).collect()))
}
