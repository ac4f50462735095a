//! Opens a station's stream, also behind lists. Every address goes through the [`Fetcher`] and its
//! rules.

use std::collections::VecDeque;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use jam_fetch::{Fetcher, Request, Response, Url, address};
use jam_files::stations::{self, StationListError};
use jam_proto::phrase;
use jam_proto::phrase::{Phrase, Phrased};
use tokio::time::{Instant, timeout, timeout_at};

use super::body::{self, Body};
use super::history::{Failures, Route};
use super::hls::{Hls, Opening};
use super::problem::Problem;

/// How many addresses one attempt may request: lists, nested lists, and mirrors.
const REQUESTS_MAX: usize = 8;
/// The time that each address has to answer, and to show what it sends.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// After this, the next address is asked too. So a dead mirror holds up no other, and a slow one
/// keeps its whole time.
const MIRROR_DELAY: Duration = Duration::from_millis(1500);

pub(crate) struct Stream {
    pub source: Source,
    /// What a list calls it. It may be empty.
    pub listed_name: String,
}

/// Where the decoder's bytes come from.
pub(crate) enum Source {
    /// One endless response.
    Http {
        response: Box<Response>,
        /// What has been read of the body.
        start: Vec<u8>,
    },
    Hls(Box<Hls>),
}

/// An address to try.
struct Candidate {
    url: Url,
    /// What a list calls it. It may be empty.
    listed_name: String,
    is_listed: bool,
    route: Route,
}

enum Answer {
    Stream(Stream),
    List(Vec<Candidate>),
}

enum List {
    Addresses(Vec<Candidate>),
    Hls,
}

/// Takes the first address that sends a playable stream within `time_max`. Mirrors with `failures`
/// come last.
pub(crate) async fn connect(
    fetcher: &Fetcher,
    url: &str,
    time_max: Duration,
    failures: &Failures,
) -> Result<Stream, Problem> {
    let deadline = Instant::now() + time_max;
    let url = address::parse(url)?;
    let first =
        Candidate { url, listed_name: String::new(), is_listed: false, route: Route::default() };
    let mut waiting = VecDeque::from([first]);
    let mut asking = FuturesUnordered::new();
    let mut requests = 0;
    let mut problem = no_stream();

    loop {
        // A mirror that has stopped still answers at once, so it must not race the others.
        let has_failed = waiting.front().is_some_and(|next| failures.latest(&next.route).is_some());
        if requests < REQUESTS_MAX
            && (!has_failed || asking.is_empty())
            && let Some(candidate) = waiting.pop_front()
        {
            requests += 1;
            asking.push(ask(fetcher, failures, candidate, !waiting.is_empty(), deadline));
        }

        let Ok(next) = timeout(MIRROR_DELAY, asking.next()).await else { continue };
        match next {
            None => return Err(problem),
            Some(Ok(Answer::Stream(stream))) => return Ok(stream),
            Some(Ok(Answer::List(mut listed))) => {
                listed.sort_by_cached_key(|candidate| failures.latest(&candidate.route));
                waiting = listed.into_iter().chain(waiting).collect();
            }
            // One mirror that may come back is a reason to try again.
            Some(Err(_)) if matches!(problem, Problem::Temporary(_)) => {}
            Some(Err(newer)) => problem = newer,
        }
    }
}

/// Requests one address, and reads enough of the body to tell what it is. `has_successor` says
/// whether another address is waiting.
async fn ask(
    fetcher: &Fetcher,
    failures: &Failures,
    candidate: Candidate,
    has_successor: bool,
    overall_deadline: Instant,
) -> Result<Answer, Problem> {
    let deadline = overall_deadline.min(Instant::now() + ANSWER_TIMEOUT);
    let Candidate { url, listed_name, is_listed, route } = candidate;
    // An HLS station may want the cookies of its playlist with each segment.
    let fetcher = &fetcher.keeping_cookies();
    let request = Request::get(url).header("icy-metadata", "1");
    let sent = timeout_at(deadline, fetcher.send(request)).await;
    if !is_listed && !matches!(sent, Ok(Ok(_))) {
        // The whole station is out of reach, so the last failure was not its playlist's fault.
        failures.forget();
    }
    let Ok(sent) = sent else {
        return Err(Problem::no_answer());
    };
    let mut response = sent?.success()?;

    let mut start = Vec::new();
    let Ok(examined) = timeout_at(deadline, body::examine(&mut response, &mut start)).await else {
        return Err(Problem::Temporary(no_sound()));
    };

    match examined? {
        Body::Other => {
            let list = read_list(&response, &start, is_listed, &route)?;
            if let List::Addresses(candidates) = list {
                return Ok(Answer::List(candidates));
            }

            // A segment may take long on a slow link, but a waiting mirror must get its turn.
            let deadline = if has_successor { deadline } else { overall_deadline };
            let url = response.url().clone();
            let opening = Opening { fetcher, failures, url: &url, route, deadline };
            let opened = opening.open(&start).await?;
            Ok(Answer::Stream(Stream { source: Source::Hls(Box::new(opened)), listed_name }))
        }
        _ if body::is_file(&response) => Err(file_problem(is_listed)),
        Body::Unplayable(why) => Err(Problem::unplayable(why)),
        Body::Sound => {
            if has_successor && body::is_jingle(&mut response, &mut start, deadline).await {
                return Err(file_problem(is_listed));
            }
            let source = Source::Http { response: Box::new(response), start };
            Ok(Answer::Stream(Stream { source, listed_name }))
        }
    }
}

/// Reads a whole body without sound as a list, or says what else it is.
fn read_list(
    response: &Response,
    bytes: &[u8],
    is_listed: bool,
    route: &Route,
) -> Result<List, Problem> {
    let base = response.url();
    let media_type = response.media_type();
    // Any line of text is a valid relative address, so those count only in what claims to be a
    // list.
    let claims_list = stations::is_list(&media_type, bytes)
        || bytes.trim_ascii_start().starts_with(b"#")
        || [".m3u", ".m3u8", ".pls", ".xspf", ".asx"].iter().any(|end| base.path().ends_with(end));
    let resolve = |link: &str| match claims_list {
        true => address::resolve(base, link).ok().map(String::from),
        false => None,
    };

    let list = match stations::parse_served(bytes, resolve) {
        Ok(list) => list,
        Err(StationListError::Hls) => return Ok(List::Hls),
        Err(_) if media_type == "text/html" => {
            return Err(Problem::Permanent(phrase!(
                web_page,
                "it is a web page; look there for the station's M3U, PLS or stream link"
            )));
        }
        Err(error) if claims_list || bytes.trim_ascii_start().starts_with(b"<") => {
            return Err(Problem::Permanent(list_problem(error)));
        }
        Err(_) if body::is_file(response) && !media_type.starts_with("text/") => {
            return Err(file_problem(is_listed));
        }
        Err(_) => return Err(Problem::Permanent(no_sound())),
    };

    let links = list
        .stations
        .iter()
        .flat_map(|station| station.addresses.iter().map(move |link| (link, &station.name)));
    // A link that can't be resolved is skipped, since another one may work.
    let candidates = links.enumerate().filter_map(|(index, (link, name))| {
        let url = address::resolve(base, link).ok()?;
        Some(Candidate {
            url,
            listed_name: name.clone(),
            is_listed: true,
            route: route.then(index),
        })
    });
    Ok(List::Addresses(candidates.take(REQUESTS_MAX).collect()))
}

/// Words why a file gives no stations.
pub(crate) fn list_problem(error: StationListError) -> Phrased {
    let limit = stations::FILE_BYTES_MAX >> 20;
    let phrase = match error {
        StationListError::TooLarge => Phrase::new("list_too_large").with("limit", &limit),
        StationListError::OtherFormat => Phrase::new("not_station_list"),
        _ => return Phrased::other(error),
    };
    Phrased::new(error, phrase)
}

fn no_stream() -> Problem {
    Problem::Permanent(phrase!(no_stream, "its list leads to no stream; use the stream's address"))
}

fn no_sound() -> Phrased {
    phrase!(
        station_format,
        "it sends no MP3, AAC or Ogg sound; check the address, or try again later"
    )
}

/// `jam add` takes no list by its address, so it is suggested only for the address that was typed.
fn file_problem(is_listed: bool) -> Problem {
    match is_listed {
        true => no_stream(),
        false => Problem::Permanent(phrase!(
            address_is_file,
            "the address is a file; `jam add URL` queues files"
        )),
    }
}
