//! The API of ListenBrainz: <https://listenbrainz.readthedocs.io/en/latest/users/api/core.html>.

use jam_fetch::{Fetcher, Request, address};
use jam_proto::phrase::Phrased;
use jam_proto::plays::scrobbling::LISTENBRAINZ_URL;
use jam_proto::wire::log::v1::Listen;
use serde_json::{Value, json};

use super::answer::{Answer, Failure, quote, status};

/// The root of the API, from any of the forms in which servers document their address.
pub(super) fn root(url: &str) -> String {
    let url = url.trim_end_matches('/').trim_end_matches("/submit-listens");
    let url = url.strip_suffix("/1").unwrap_or(url);
    let host = url.split('/').nth(2);
    match host {
        Some("listenbrainz.org" | "api.listenbrainz.org") => LISTENBRAINZ_URL.to_owned(),
        _ => url.to_owned(),
    }
}

/// The name of the token's owner.
pub(super) async fn user_of(fetcher: &Fetcher, root: &str, token: &str) -> Result<String, Failure> {
    let request = Request::get(address::parse(&format!("{root}/1/validate-token"))?);
    let answer = call(fetcher, request, token).await?;
    match answer.body["valid"].as_bool() {
        Some(true) => Ok(quote(answer.body["user_name"].as_str().unwrap_or_default(), token)),
        None if answer.status != status::UNAUTHORIZED => Err(answer.failure()),
        _ => Err(Failure::Refused(answer.message)),
    }
}

/// A listen without a time is sent as "now playing".
pub(super) async fn submit(
    fetcher: &Fetcher,
    root: &str,
    token: &str,
    listen: &Listen,
) -> Result<(), Failure> {
    let url = address::parse(&format!("{root}/1/submit-listens"))?;
    let request = Request::post(url, "application/json", submission(listen).to_string());
    let answer = call(fetcher, request, token).await?;
    let reason = match outcome(answer) {
        Err(Failure::Refused(reason)) => reason,
        other => return other,
    };

    // An account that is paused, or whose e-mail address is not verified, gets the same status as
    // a wrong token. A new token would not help it.
    Err(match user_of(fetcher, root, token).await {
        Ok(_) => Failure::Unavailable(Phrased::other(format!(
            "the service knows the token, but takes no plays from this account ({reason})"
        ))),
        Err(Failure::Refused(_)) => Failure::Refused(reason),
        Err(other) => other,
    })
}

async fn call(fetcher: &Fetcher, request: Request, token: &str) -> Result<Answer, Failure> {
    Answer::fetch(fetcher, request.header("authorization", format!("Token {token}")), token).await
}

/// The JSON that submits a listen. One without a time is sent as "playing now".
fn submission(listen: &Listen) -> Value {
    let mut more =
        json!({"submission_client": "Jam", "submission_client_version": env!("CARGO_PKG_VERSION")});
    let number = if listen.number > 0 { listen.number.to_string() } else { String::new() };
    for (name, text) in [
        ("isrc", &listen.isrc),
        ("recording_mbid", &listen.recording_mbid),
        ("release_mbid", &listen.release_mbid),
        ("tracknumber", &number),
    ] {
        if !text.is_empty() {
            more[name] = json!(text);
        }
    }
    // Maloja reads only this form of the length.
    if listen.length_ms > 0 {
        more["duration"] = json!(listen.length_ms.div_ceil(1000));
    }

    let mut song =
        json!({"artist_name": listen.artist, "track_name": listen.title, "additional_info": more});
    if !listen.album.is_empty() {
        song["release_name"] = json!(listen.album);
    }

    match listen.at_unix {
        0 => json!({"listen_type": "playing_now", "payload": [{"track_metadata": song}]}),
        at_unix => {
            json!({"listen_type": "single", "payload": [{"listened_at": at_unix, "track_metadata": song}]})
        }
    }
}

/// Only the API's own JSON settles a listen, since a proxy or a captive portal can send any status.
fn outcome(answer: Answer) -> Result<(), Failure> {
    let is_success = (200..=299).contains(&answer.status);
    let has_error = !answer.body["error"].is_null();
    if is_success && answer.body.is_object() && !has_error {
        return Ok(());
    }

    match answer.status {
        // Maloja reports a conflict if it has another song at the same second.
        status::BAD_REQUEST | status::CONFLICT | status::UNPROCESSABLE_CONTENT if has_error => {
            Err(Failure::Rejected(answer.message))
        }
        status::UNAUTHORIZED => Err(Failure::Refused(answer.message)),
        _ => Err(answer.failure()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_documented_form_of_an_address_is_the_same_server() {
        for end in ["", "/", "/1", "/1/", "/1/submit-listens"] {
            let maloja = "http://nas:42010/apis/listenbrainz";
            assert_eq!(root(&format!("{maloja}{end}")), maloja);
            assert_eq!(root(&format!("http://listenbrainz.org{end}")), LISTENBRAINZ_URL);
        }
    }

    #[test]
    fn a_submission_has_the_documented_shape_and_no_empty_tag() {
        let song = Listen { title: "Ebb".into(), artist: "Ada".into(), ..Listen::default() };
        let more = json!({"submission_client": "Jam", "submission_client_version": env!("CARGO_PKG_VERSION")});
        let metadata = json!({"artist_name": "Ada", "track_name": "Ebb", "additional_info": more});
        assert_eq!(
            submission(&song),
            json!({"listen_type": "playing_now", "payload": [{"track_metadata": metadata}]})
        );
        assert_eq!(
            submission(&Listen { at_unix: 5, ..song }),
            json!({"listen_type": "single", "payload": [{"listened_at": 5, "track_metadata": metadata}]})
        );
    }

    #[test]
    fn an_answer_from_a_proxy_neither_accepts_nor_rejects_a_listen() {
        for status in [200, 302, 400, 403, 404, 502] {
            let failure = outcome(Answer { status, ..Answer::default() });
            assert!(matches!(failure, Err(Failure::Unavailable(_))), "{status}");
        }
    }
}
