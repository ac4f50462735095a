//! The files of the page, which are built into `jamd`, and the policies that they are served under.

use std::io::Write;
use std::sync::{Arc, OnceLock};

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::write::GzEncoder;
use http::{HeaderMap, HeaderName, StatusCode, header};

use super::Web;

/// One file of `client/web`.
struct File {
    name: &'static str,
    text: &'static str,
    /// Its entity tag, and its text compressed. They are made when the file is first asked for.
    prepared: OnceLock<(String, Vec<u8>)>,
}

macro_rules! files {
    ($($name:literal)+) => {
        [$(File {
            name: $name,
            text: include_str!(concat!("../../../client/web/", $name)),
            prepared: OnceLock::new(),
        }),+]
    };
}

/// The document comes first.
static FILES: [File; 38] = files![
    "index.html" "icon.svg" "style.css" "kept.js" "main.js" "texts.js"
    "net/failure.js" "net/nodes.js" "net/probes.js" "net/random.js" "net/room.js" "net/socket.js" "net/upload.js"
    "sound/clicks.js" "sound/clock.js" "sound/filter.js" "sound/opus.js" "sound/output.js" "sound/packets.js" "sound/phone.js"
    "sound/plan.js" "sound/player.js" "sound/rendition.js" "sound/resampler.js" "sound/scheduler.js" "sound/scratch.js"
    "sound/songs.js" "sound/stamps.js" "sound/timeline.js"
    "views/adding.js" "views/dom.js" "views/door.js" "views/invite.js" "views/now.js" "views/page.js" "views/people.js"
    "views/queue.js" "views/sound.js"
];

/// The one document. Its script reads the path.
pub async fn page(State(web): State<Arc<Web>>, headers: HeaderMap) -> Response {
    let policies = [
        (header::CONTENT_SECURITY_POLICY, content_policy(&web.origins())),
        (header::REFERRER_POLICY, "same-origin".to_owned()),
        // With these two, browsers give the page a finer clock.
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin".to_owned()),
        (HeaderName::from_static("cross-origin-embedder-policy"), "require-corp".to_owned()),
    ];
    (policies, FILES[0].respond(&headers)).into_response()
}

/// A script, the style sheet or the icon. The document is never served without its policies.
pub async fn file(Path(name): Path<String>, headers: HeaderMap) -> Response {
    match FILES[1..].iter().find(|file| file.name == name) {
        Some(file) => file.respond(&headers),
        None => (StatusCode::NOT_FOUND, "the page has no such file\n").into_response(),
    }
}

/// Covers need a token, so the page fetches them and shows them as blobs. What keeps a phone awake is a blob too.
fn content_policy(origins: &[String]) -> String {
    let nodes: String = origins
        .iter()
        .map(|origin| format!(" {origin} {}", origin.replacen("http", "ws", 1)))
        .collect();
    format!(
        "default-src 'self'; connect-src 'self'{nodes}; img-src 'self' blob:; media-src blob:; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'"
    )
}

impl File {
    fn respond(&'static self, asked: &HeaderMap) -> Response {
        let (tag, compressed) = self.prepared.get_or_init(|| self.prepare());
        let says = |name, word: &str| {
            asked
                .get(name)
                .and_then(|said| said.to_str().ok())
                .is_some_and(|said| said.contains(word))
        };
        let headers = [
            (header::CONTENT_TYPE, self.media_type()),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            // A node may have been upgraded, so a browser asks each time.
            (header::CACHE_CONTROL, "no-cache"),
            (header::ETAG, tag),
            (header::VARY, "accept-encoding"),
        ];
        if says(header::IF_NONE_MATCH, tag) {
            (StatusCode::NOT_MODIFIED, headers).into_response()
        } else if says(header::ACCEPT_ENCODING, "gzip") {
            (headers, [(header::CONTENT_ENCODING, "gzip")], compressed.as_slice()).into_response()
        } else {
            (headers, self.text).into_response()
        }
    }

    fn prepare(&self) -> (String, Vec<u8>) {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let compressed = encoder.write_all(self.text.as_bytes()).and_then(|()| encoder.finish());
        let hash = blake3::hash(self.text.as_bytes()).to_hex();
        (format!("W/\"{}\"", &hash[..16]), compressed.expect("a vector takes all bytes"))
    }

    fn media_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/javascript; charset=utf-8",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Component, Path, PathBuf};

    use super::*;

    #[test]
    fn every_module_that_is_imported_is_served() {
        for file in &FILES {
            let imports = file.text.lines().filter(|line| line.starts_with("import "));
            for import in imports.filter_map(|line| line.split('\'').nth(1)) {
                let mut name = PathBuf::from(file.name).with_file_name("");
                for part in Path::new(import).components() {
                    match part {
                        Component::ParentDir => drop(name.pop()),
                        Component::Normal(part) => name.push(part),
                        _ => {}
                    }
                }
                assert!(FILES.iter().any(|file| name == Path::new(file.name)), "{name:?}");
            }
        }
    }

    #[test]
    fn the_page_is_small_and_makes_no_markup_of_text() {
        let bytes: usize = FILES.iter().map(|file| file.prepare().1.len()).sum();
        assert!(bytes <= 100_000, "{bytes} bytes");
        for (file, word) in FILES.iter().flat_map(|file| {
            ["innerHTML", "outerHTML", "insertAdjacentHTML"].map(|word| (file, word))
        }) {
            assert!(!file.text.contains(word), "{} has {word}", file.name);
        }
    }
}
