//! `/web/ticket`: a credential for the URL of one song.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::{Extensions, HeaderMap, header};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{parse, respond};
use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::library::Selection;
use serde::Deserialize;
use serde_json::json;

use super::Web;

#[derive(Deserialize)]
struct Wanted {
    song: String,
}

/// Issues a ticket for one song from the caller's access token. A caller without a login gets
/// `null`.
pub async fn issue(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Wanted { song } = parse(&body)?;
    if !matches!(Selection::parse(&song), Some(Selection::Song(_))) {
        return Err(ApiError::bad_request("name a song by its id, such as song-7").into());
    }

    let given = headers.get(header::AUTHORIZATION).and_then(|it| it.to_str().ok());
    let token = given.and_then(|it| it.split_whitespace().next_back());
    let person = Requester::of(&extensions).person();
    let ticket = match person.and(token) {
        Some(token) => Some(web.accounts.directory.song_ticket(token.as_bytes(), &song).await?),
        None => None,
    };
    Ok(respond(&json!({"ticket": ticket})))
}
