//! `/web/uploads`: a file in pieces, because proxies cut long or large requests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::{BoxFuture, Shared};
use futures_util::{FutureExt, Stream, StreamExt, TryStreamExt};
use http::{Extensions, HeaderMap, Uri};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, respond};
use jam_api::services::origin;
use jam_engine::error::api_error::ApiError;
use jam_media::Cover;
use jam_people::Requester;
use jam_proto::ids::TrackId;
use jam_songs::blobs::{Piece, Received, WholeFile};
use jam_songs::progress::Progress;
use percent_encoding::percent_decode;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::Web;

const COVER_BYTES_MAX: usize = 512 << 10;
/// With `?progress`, an answer waits this long for the check of the whole file.
const REPORT_AFTER: Duration = Duration::from_secs(1);
/// For the body of a last piece that is sent again.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(20);
/// The outcome of a check waits this long for a page that is asleep or offline.
const OUTCOME_KEPT: Duration = Duration::from_secs(600);

/// The checks of whole files, by upload. They outlive their requests, so that a repeat of the last
/// piece joins one.
#[derive(Default)]
pub struct Checks(Mutex<BTreeMap<TrackId, Check>>);

#[derive(Clone)]
struct Check {
    answer: Shared<BoxFuture<'static, Result<Value, HttpError>>>,
    progress: Arc<Progress>,
}

impl Checks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<TrackId, Check>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts validating and committing a complete upload in its own task, so that it outlives the
    /// request. The outcome is kept for `OUTCOME_KEPT`.
    fn begin(
        self: &Arc<Self>,
        upload: TrackId,
        who: Requester,
        file: WholeFile,
        cover: Option<Cover>,
    ) -> Check {
        let progress = Arc::<Progress>::default();
        let task = tokio::spawn(commit(who, file, cover, progress.clone()));
        let answer = task.map(|ended| {
            ended.unwrap_or_else(|error| Err(ApiError::Unavailable(error.to_string()).into()))
        });
        let check = Check { answer: answer.boxed().shared(), progress };
        self.lock().insert(upload, check.clone());

        let checks = self.clone();
        let unclaimed = check.clone();
        tokio::spawn(async move {
            unclaimed.answer.clone().map(drop).await;
            sleep(OUTCOME_KEPT).await;
            checks.forget(upload, &unclaimed);
        });
        check
    }

    fn forget(&self, upload: TrackId, check: &Check) {
        let mut checks = self.lock();
        if checks.get(&upload).is_some_and(|it| Arc::ptr_eq(&it.progress, &check.progress)) {
            checks.remove(&upload);
        }
    }
}

/// Answers with the number of bytes that this node holds, and after the last one with the committed
/// track. With `?progress` it may answer with `percent` instead, and the page asks again with an
/// empty piece.
pub async fn piece(
    State(web): State<Arc<Web>>,
    Path((key, bytes, offset)): Path<(String, u64, u64)>,
    extensions: Extensions,
    headers: HeaderMap,
    uri: Uri,
    body: Body,
) -> Result<Response, HttpError> {
    let who = Requester::of(&extensions);
    who.expect_upload(bytes).await?;

    // Nobody can continue, and so obtain, another person's upload.
    let name = json!([who.person().map(|id| hex::encode(id.0)), key, bytes]).to_string();
    let file_name = headers.get("jam-file-name").map(|name| name.as_bytes()).unwrap_or_default();
    let start = Received {
        id: TrackId(blake3::derive_key("jam web upload in pieces", name.as_bytes())),
        bytes,
        offset,
        file_name: percent_decode(file_name).decode_utf8_lossy().into_owned(),
        origin: origin::address_prefix(&call(&extensions, ())),
    };

    let has_flag = |flag: &str| uri.query().is_some_and(|all| all.split('&').any(|it| it == flag));
    let song_bytes = if has_flag("cover") { bytes.saturating_sub(offset) } else { u64::MAX };
    let (data, cover) = split_cover(body, song_bytes);

    let upload = start.id;
    let running = if offset > 0 { web.checks.lock().get(&upload).cloned() } else { None };
    let check = match running {
        Some(check) => {
            // The body is read first, because a browser takes an early answer for a network error.
            let _ = timeout(REPEAT_TIMEOUT, data.count()).await;
            check
        }
        None => match web.blobs.upload_piece(start, data).await.map_err(Status::from)? {
            Piece::Held(held) => return Ok(respond(&json!({"held": held}))),
            Piece::Last(file) => web.checks.begin(upload, who, *file, cover()),
        },
    };

    if has_flag("progress") && timeout(REPORT_AFTER, check.answer.clone()).await.is_err() {
        return Ok(respond(&json!({"held": bytes, "percent": check.progress.percent()})));
    }
    let answer = check.answer.clone().await;
    web.checks.forget(upload, &check);
    Ok(respond(&answer?))
}

/// The song counts as an upload of `who` even if they never ask for the outcome.
async fn commit(
    who: Requester,
    file: WholeFile,
    cover: Option<Cover>,
    progress: Arc<Progress>,
) -> Result<Value, HttpError> {
    let (track, tags) = file.commit(cover, progress).await.map_err(Status::from)?;
    let id = TrackId::from_wire(&track.id).map_err(ApiError::from)?;
    if !who.has_uploaded(id) {
        who.uploaded(id).await?;
    }
    Ok(json!({
        "held": track.bytes, "track": id.to_string(), "title": track.title, "album": track.album,
        "disc": tags.disc, "number": tags.number,
    }))
}

/// The first bytes of a body, and the picture after them. One that is too large counts as more of
/// the song, which is refused.
fn split_cover(
    body: Body,
    mut song_bytes: u64,
) -> (impl Stream<Item = Result<Bytes, axum::Error>> + Unpin, impl FnOnce() -> Option<Cover>) {
    let (sender, picture) = mpsc::channel();
    let mut cover_bytes = 0;
    let song = body.into_data_stream().map_ok(move |mut chunk| {
        let own = song_bytes.min(chunk.len() as u64) as usize;
        song_bytes -= own as u64;
        cover_bytes += chunk.len() - own;
        if own < chunk.len() && cover_bytes <= COVER_BYTES_MAX {
            // Without a receiver, nobody wants the cover.
            let _ = sender.send(chunk.split_off(own));
        }
        chunk
    });
    (song, move || Cover::from_picture(&picture.try_iter().collect::<Vec<Bytes>>().concat()))
}
