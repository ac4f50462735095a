//! The files of the page, which are built into `jamd`, and the policies that they are served under.

use std::io::Write;
use std::sync::{Arc, LazyLock, OnceLock};

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::{HeaderMap, HeaderName, StatusCode, Uri, header};

use super::Web;

/// One file of `client/web`.
struct File {
    name: &'static str,
    bytes: Bytes,
    /// Its entity tag, and its bytes compressed. They are made when the file is first asked for.
    prepared: OnceLock<(String, Bytes)>,
}

/// Names and contents, as the build script found them.
static SOURCES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/web_files.rs"));
const DOCUMENT: &str = "index.html";
/// Lists all files, for a browser that keeps a copy of the app.
const INDEX: &str = "files.json";
const WORKER: &str = "offline/worker.js";
/// The most folders in the path of a view.
const DEPTH_MAX: usize = 4;

/// All but the document.
static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let sources = SOURCES.iter().filter(|(name, _)| *name != DOCUMENT);
    let mut files: Vec<File> =
        sources.map(|(name, bytes)| File::new(name, Bytes::from_static(bytes))).collect();
    let mut hasher = blake3::Hasher::new();
    for file in &files {
        hasher.update(&file.bytes);
    }
    let names: Vec<&str> = files.iter().map(|file| file.name).collect();
    let index = serde_json::json!({"version": hasher.finalize().to_string(), "names": names});
    files.push(File::new(INDEX, index.to_string().into()));
    files
});

/// The document for each depth of a path. Its URLs are relative, so that it also works under a proxy's prefix.
static DOCUMENTS: LazyLock<Vec<File>> = LazyLock::new(|| {
    let text = include_str!("../../../client/web/index.html");
    let at = |depth| text.replace("\"/web/app/", &format!("\"{}web/app/", "../".repeat(depth)));
    (0..=DEPTH_MAX).map(|depth| File::new(DOCUMENT, at(depth).into())).collect()
});

/// The one document. Its script reads the path.
pub async fn page(State(web): State<Arc<Web>>, uri: Uri, headers: HeaderMap) -> Response {
    let Some(document) = DOCUMENTS.get(uri.path().matches('/').skip(1).count()) else {
        return (StatusCode::NOT_FOUND, "the page has no such view\n").into_response();
    };
    let cdn = web.accounts.directory.settings.cdn_url.as_deref();
    let policies = [
        (header::CONTENT_SECURITY_POLICY, content_policy(&web.origins(), cdn)),
        (header::REFERRER_POLICY, "same-origin".to_owned()),
        // With these two, browsers give the page a finer clock.
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin".to_owned()),
        (HeaderName::from_static("cross-origin-embedder-policy"), "require-corp".to_owned()),
    ];
    (policies, document.respond(&headers)).into_response()
}

/// A script, the style sheet or the icon. The document is never served without its policies.
pub async fn file(Path(name): Path<String>, headers: HeaderMap) -> Response {
    match FILES.iter().find(|file| file.name == name) {
        // Otherwise its scope would be limited to its own folder.
        Some(file) if file.name == WORKER => {
            ([("service-worker-allowed", "/")], file.respond(&headers)).into_response()
        }
        Some(file) => file.respond(&headers),
        None => (StatusCode::NOT_FOUND, "the page has no such file\n").into_response(),
    }
}

/// Covers need a token, so the page fetches them and shows them as blobs. What keeps a phone awake is a blob too.
fn content_policy(origins: &[String], cdn: Option<&str>) -> String {
    let cdn = cdn.map(|url| format!(" {url}/audio/")).unwrap_or_default();
    let nodes: String = origins
        .iter()
        .map(|origin| format!(" {origin} {}", origin.replacen("http", "ws", 1)))
        .collect();
    let media = origins.join(" ");
    format!(
        "default-src 'self'; connect-src 'self'{nodes}{cdn}; img-src 'self' blob:; media-src 'self' blob: {media}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}

impl File {
    fn new(name: &'static str, bytes: Bytes) -> Self {
        Self { name, bytes, prepared: OnceLock::new() }
    }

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
            (headers, [(header::CONTENT_ENCODING, "gzip")], compressed.clone()).into_response()
        } else {
            (headers, self.bytes.clone()).into_response()
        }
    }

    fn prepare(&self) -> (String, Bytes) {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let compressed = encoder.write_all(&self.bytes).and_then(|()| encoder.finish());
        let hash = blake3::hash(&self.bytes).to_hex();
        (format!("W/\"{}\"", &hash[..16]), compressed.expect("a vector takes all bytes").into())
    }

    fn media_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            Some("json") => "application/json",
            Some("png") => "image/png",
            Some("webmanifest") => "application/manifest+json",
            _ => "text/javascript; charset=utf-8",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Component, Path, PathBuf};

    use super::*;

    fn served(name: &Path) -> &'static File {
        let file = FILES.iter().find(|file| name == Path::new(file.name));
        file.unwrap_or_else(|| panic!("{name:?} is not served"))
    }

    /// The modules that a file names after `keyword`, outside type comments.
    fn imports(file: &File, keyword: &str) -> Vec<&'static File> {
        let text = String::from_utf8_lossy(&file.bytes);
        let code = text.lines().filter(|line| !line.contains('@'));
        let paths = code.filter_map(|line| line.split_once(keyword)?.1.split('\'').next());
        let resolve = |import: &str| {
            let mut name = PathBuf::from(file.name).with_file_name("");
            for part in Path::new(import).components() {
                match part {
                    Component::ParentDir => drop(name.pop()),
                    Component::Normal(part) => name.push(part),
                    _ => {}
                }
            }
            served(&name)
        };
        paths.map(resolve).collect()
    }

    #[test]
    fn every_module_that_is_imported_is_served() {
        for keyword in [" from '", "import('"] {
            assert!(FILES.iter().flat_map(|file| imports(file, keyword)).count() > 0);
        }
    }

    #[test]
    fn the_page_is_small_and_makes_no_markup_of_text() {
        let document = String::from_utf8_lossy(&DOCUMENTS[0].bytes);
        let is_linked = |file: &&File| {
            (file.name.ends_with(".js") || file.name.ends_with(".css"))
                && document.contains(&format!("web/app/{}\"", file.name))
        };
        assert!(FILES.iter().filter(is_linked).count() >= 5, "the document's links were not found");
        let mut loaded: Vec<_> = FILES.iter().filter(is_linked).chain(DOCUMENTS.first()).collect();
        let mut read = 0;
        while let Some(file) = loaded.get(read) {
            let mut found = imports(file, " from '");
            found.retain(|new| loaded.iter().all(|old| old.name != new.name));
            loaded.extend(found);
            read += 1;
        }
        let bytes: usize = loaded.iter().map(|file| file.prepare().1.len()).sum();
        assert!(bytes <= 100_000, "a guest loads {bytes} bytes, and headers come on top");
        for (name, bytes) in SOURCES {
            for word in ["innerHTML", "outerHTML", "insertAdjacentHTML"] {
                assert!(!String::from_utf8_lossy(bytes).contains(word), "{name} has {word}");
            }
        }
    }
}
