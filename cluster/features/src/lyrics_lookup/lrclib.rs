//! The API of LRCLIB: <https://lrclib.net/docs>.
//!
//! It asks a client to send its name and version as the user agent, which [`jam_fetch`] does.

use std::ops::RangeInclusive;
use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response, Url, address};
use jam_files::lyrics::{BYTES_MAX, Lyrics};
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;
use jam_search::fold;
use jam_songs::artist_names::names;
use serde::Deserialize;

use crate::scrobbling::listen_of_track;

/// The service refuses other lengths.
const LENGTHS_SECS: RangeInclusive<u64> = 1..=3600;
/// The service's own tolerance. Versions that differ by more have other times, or other words.
const TOLERANCE_SECS: f64 = 2.0;
/// A record has its lyrics in several forms.
const BODY_BYTES_MAX: usize = 4 * BYTES_MAX;
const BAD_REQUEST: u16 = 400;
const NOT_FOUND: u16 = 404;
const TOO_MANY_REQUESTS: u16 = 429;
const SERVICE_UNAVAILABLE: u16 = 503;

/// All that the service is told about a song.
#[derive(Clone, Debug)]
pub(super) struct Query {
    root: String,
    title: String,
    artist: String,
    /// The first name in `artist`.
    main_artist: String,
    album: String,
    length_secs: u64,
}

/// Why it is unknown whether the service has a song.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Fetch(#[from] jam_fetch::Error),
    #[error("the service asks for a pause of {} s", .0.as_secs())]
    Limited(Duration),
    #[error("the server gave no usable answer (HTTP status {0})")]
    Unexpected(u16),
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Record {
    track_name: Option<String>,
    artist_name: Option<String>,
    duration: Option<f64>,
    instrumental: bool,
    plain_lyrics: Option<String>,
    synced_lyrics: Option<String>,
}

#[derive(Deserialize)]
struct ErrorBody {
    name: String,
}

impl Query {
    /// Returns `None` for speech, and for a song whose tags do not identify it.
    pub fn of(state: &Shard, id: TrackId) -> Option<Self> {
        let song = listen_of_track(state, id)?;
        // The length in the catalog may be an estimate.
        let track = state.track(&id)?;
        let rate = u64::from(track.sample_rate);
        let length_secs = (track.frames + rate / 2).checked_div(rate)?;

        LENGTHS_SECS.contains(&length_secs).then(|| Self {
            root: state.lyrics_lookup().url().to_owned(),
            title: song.title,
            main_artist: main_artist(state, id, &song.artist),
            artist: song.artist,
            album: song.album,
            length_secs,
        })
    }

    /// What a miss is remembered by. It is stored, so it may not change. It lacks the album,
    /// because a miss includes the query without one.
    pub fn key(&self) -> u64 {
        let Self { root, title, artist, length_secs, .. } = self;
        let hash = blake3::hash(format!("{root}\0{title}\0{artist}\0{length_secs}").as_bytes());
        u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"))
    }

    /// What to ask after a miss. The service matches albums and credits exactly, so it may know the
    /// song only from another release, or without its further artists.
    pub fn broadened(self) -> Option<Self> {
        if !self.album.is_empty() {
            return Some(Self { album: String::new(), ..self });
        }
        if self.artist == self.main_artist {
            return None;
        }
        Some(Self { artist: self.main_artist.clone(), ..self })
    }

    /// Returns `None` if the service has no such song, and no lines for an instrumental.
    pub async fn send(&self, fetcher: &Fetcher) -> Result<Option<Lyrics>, Failure> {
        let mut url = self.url("get")?;
        url.query_pairs_mut().append_pair("duration", &self.length_secs.to_string());
        if !self.album.is_empty() {
            url.query_pairs_mut().append_pair("album_name", &self.album);
        }

        let response = get(fetcher, url).await?;
        let status = response.status();
        self.parse(status, &response.bytes(BODY_BYTES_MAX).await?)
    }

    /// Searches all releases of the song for lyrics with times.
    pub async fn search_timed(&self, fetcher: &Fetcher) -> Result<Option<Lyrics>, Failure> {
        let response = get(fetcher, self.url("search")?).await?;
        let status = response.status();
        let body = response.bytes(BODY_BYTES_MAX).await?;
        let mut records: Vec<Record> =
            serde_json::from_slice(&body).map_err(|_| Failure::Unexpected(status))?;

        // A search also finds names that merely contain the words.
        let is_same =
            |found: &Option<String>, own: &str| found.as_deref().map(fold) == Some(fold(own));
        records.retain(|record| {
            is_same(&record.track_name, &self.title) && is_same(&record.artist_name, &self.artist)
        });
        let mut versions = records.into_iter().filter_map(|record| self.lyrics_of(record));
        Ok(versions.find(|lyrics| lyrics.is_synced))
    }

    fn url(&self, method: &str) -> Result<Url, Failure> {
        let mut url = address::parse(&format!("{}/api/{method}", self.root))?;
        url.query_pairs_mut()
            .append_pair("track_name", &self.title)
            .append_pair("artist_name", &self.artist);
        Ok(url)
    }

    /// Only the service's own words count as a miss, and not the error page of a proxy.
    fn parse(&self, status: u16, body: &[u8]) -> Result<Option<Lyrics>, Failure> {
        let unexpected = |_| Failure::Unexpected(status);
        if matches!(status, BAD_REQUEST | NOT_FOUND) {
            let error: ErrorBody = serde_json::from_slice(body).map_err(unexpected)?;
            return match error.name.as_str() {
                "TrackNotFound" | "ValidationError" => Ok(None),
                _ => Err(Failure::Unexpected(status)),
            };
        }

        let record: Record = serde_json::from_slice(body).map_err(unexpected)?;
        Ok(self.lyrics_of(record))
    }

    /// Returns `None` for a version of another length, and no lines for an instrumental.
    fn lyrics_of(&self, record: Record) -> Option<Lyrics> {
        let fits = |secs: f64| (secs - self.length_secs as f64).abs() <= TOLERANCE_SECS;
        if !record.duration.is_some_and(fits) {
            return None;
        }
        if record.instrumental {
            return Some(Lyrics::default());
        }

        // Lyrics that can't be parsed count as none.
        let parse = |text: Option<String>| Lyrics::parse(&text.unwrap_or_default()).ok();
        let synced = parse(record.synced_lyrics).unwrap_or_default();
        let lyrics = synced.or(parse(record.plain_lyrics).unwrap_or_default());
        Some(lyrics).filter(|lyrics| !lyrics.lines.is_empty())
    }
}

/// Sends a request. It fails if the service asks for a pause.
async fn get(fetcher: &Fetcher, url: Url) -> Result<Response, Failure> {
    let response = fetcher.send(Request::get(url)).await?;
    if matches!(response.status(), TOO_MANY_REQUESTS | SERVICE_UNAVAILABLE)
        && let Some(pause) = response.header("retry-after").and_then(seconds)
    {
        return Err(Failure::Limited(pause));
    }
    Ok(response)
}

/// The first name in a credit. Only the catalog knows whether a comma separates two.
fn main_artist(state: &Shard, id: TrackId, credit: &str) -> String {
    let item = state.library().items_of(id).next();
    let listed = item.map(|item| item.details().artists).unwrap_or_default();
    let listed = listed.first().map(|artist| artist.name.as_str());
    let first = listed.filter(|name| credit.starts_with(name)).unwrap_or(credit);
    names(first).first().copied().unwrap_or(credit).to_owned()
}

fn seconds(header: &[u8]) -> Option<Duration> {
    str::from_utf8(header).ok()?.trim().parse().ok().map(Duration::from_secs)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn query() -> Query {
        Query {
            root: "http://lyrics.invalid".into(),
            title: "Dusk".into(),
            artist: "Owls".into(),
            main_artist: "Owls".into(),
            album: "Blue Hour".into(),
            length_secs: 200,
        }
    }

    /// The first line of what a record gives, or an empty text for an instrumental.
    fn first_line(changes: Value) -> Option<String> {
        let mut record = json!({
            "duration": 200.0,
            "instrumental": false,
            "plainLyrics": "plain",
            "syncedLyrics": "[00:01.00] timed",
        });
        for (name, value) in changes.as_object().expect("an object") {
            record[name] = value.clone();
        }

        let lyrics = query().parse(200, record.to_string().as_bytes()).expect("an answer")?;
        Some(lyrics.lines.first().map(|line| line.text.clone()).unwrap_or_default())
    }

    #[test]
    fn timed_lyrics_come_first_and_unusable_ones_count_as_none() {
        for (changes, expected) in [
            (json!({}), Some("timed")),
            (json!({"syncedLyrics": null}), Some("plain")),
            (json!({"syncedLyrics": "a\0b"}), Some("plain")),
            (json!({"syncedLyrics": "", "plainLyrics": null}), None),
            (json!({"instrumental": true}), Some("")),
        ] {
            assert_eq!(first_line(changes.clone()).as_deref(), expected, "{changes}");
        }
    }

    #[test]
    fn a_version_of_another_or_an_unknown_length_is_not_used() {
        for duration in [json!(198), json!(202.0)] {
            assert!(first_line(json!({"duration": duration})).is_some(), "{duration}");
        }
        for duration in [json!(197.9), json!(202.1), Value::Null] {
            assert_eq!(first_line(json!({"duration": duration})), None, "{duration}");
        }
    }

    #[test]
    fn only_the_services_own_refusal_is_a_miss() {
        let parse = |status, body: &str| query().parse(status, body.as_bytes());
        assert!(matches!(parse(404, r#"{"name": "TrackNotFound"}"#), Ok(None)));
        assert!(matches!(parse(400, r#"{"name": "ValidationError"}"#), Ok(None)));

        for status in [200, 400, 404, 429, 500] {
            for body in ["", "<h1>Sorry</h1>", "{}", r#"{"name": "UnknownError"}"#] {
                assert!(parse(status, body).is_err(), "{status} {body}");
            }
        }
    }

    #[test]
    fn a_miss_holds_for_all_albums_but_not_for_other_tags_or_servers() {
        let key = query().key();
        assert_eq!(query().broadened().expect("it has an album").key(), key);
        for other in [
            Query { title: "Dawn".into(), ..query() },
            Query { artist: "Elm".into(), ..query() },
            Query { length_secs: 230, ..query() },
            Query { root: "http://other.invalid".into(), ..query() },
        ] {
            assert_ne!(other.key(), key, "{other:?}");
        }
    }
}
