//! Tries a station's address when it is saved, so that a mistake shows before anybody plays it.

use std::time::Duration;

use jam_fetch::{Fetcher, Request, Url};
use jam_files::stations::{self, FILE_BYTES_MAX};
use jam_media::{clean, decode_text};
use tokio::time::timeout;

/// Well within the time that clients wait for an answer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// What the station calls itself, which may be empty; or why it may not play.
pub(super) async fn name(fetcher: &Fetcher, url: &Url) -> Result<String, String> {
    let slow = |_| format!("it did not answer within {} s; check the address", TIMEOUT.as_secs());
    timeout(TIMEOUT, ask(fetcher, url)).await.map_err(slow)?
}

async fn ask(fetcher: &Fetcher, url: &Url) -> Result<String, String> {
    let response = fetcher.send(Request::get(url.clone())).await;
    let response = response.and_then(|it| it.success()).map_err(|error| error.to_string())?;
    let media_type = response.media_type();
    if media_type == "text/html" {
        return Err("it is a web page; look there for the station's M3U, PLS or stream link".into());
    }
    if !stations::is_list(&media_type, &[]) {
        return Ok(clean(&decode_text(response.header("icy-name").unwrap_or_default())));
    }
    let bytes = response.bytes(FILE_BYTES_MAX).await.map_err(|error| error.to_string())?;
    let list = stations::parse(&bytes).map_err(|error| error.to_string())?;
    Ok(list.stations.into_iter().next().map(|station| station.name).unwrap_or_default())
}
