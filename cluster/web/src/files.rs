//! The files of the page, which are built into `jamd`, and the policies that they are served under.
//!
//! The document names its files below `/web/app/VERSION/`, where the version is a hash of all of
//! them. Those URLs are cached for good, and a node of another version does not answer them, so no
//! page runs a mix of versions. The document and the URLs without a version are revalidated.

use std::sync::{Arc, LazyLock, OnceLock};

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, StatusCode, Uri, header};
use jam_api::calls::gzip;
use ring::digest::{SHA256, digest};

use super::Web;

/// One file of `client/web`, or a script that the build has made of its modules.
struct File {
    name: &'static str,
    bytes: Bytes,
    /// Its entity tag, and its bytes compressed. They are made when the file is first asked for.
    prepared: OnceLock<(String, Bytes)>,
}

/// Names and contents, from the build script.
static SOURCES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/web_files.rs"));
/// The document's one inline script. As a file, it would delay a language's texts by a round trip.
const CHOOSE_LANGUAGE: &str = include_str!(concat!(env!("OUT_DIR"), "/choose-language.js"));
const DOCUMENT: &str = "index.html";
/// Lists what a browser needs to keep a copy of the app.
const INDEX: &str = "files.json";
const WORKER: &str = "offline/worker.js";
/// The most folders in the path of a view.
const DEPTH_MAX: usize = 4;
const REVALIDATED: &str = "no-cache";
const IMMUTABLE: &str = "public, max-age=31536000, immutable";

/// Sixteen hex digits, as `offline/worker.js` expects.
static VERSION: LazyLock<String> = LazyLock::new(|| version_of(SOURCES));

/// By this, the content policy allows the inline script.
static INLINE_HASH: LazyLock<String> =
    LazyLock::new(|| STANDARD.encode(digest(&SHA256, CHOOSE_LANGUAGE.as_bytes())));

/// All but the document.
static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let mut files: Vec<File> =
        SOURCES.iter().map(|(name, bytes)| File::new(name, Bytes::from_static(bytes))).collect();
    let names: Vec<String> = files.iter().flat_map(|file| offline_paths(file.name)).collect();
    let index = serde_json::json!({"version": *VERSION, "names": names});
    files.push(File::new(INDEX, index.to_string().into()));
    files
});

/// The document for each depth of a path. Its URLs are relative, so that it also works under a
/// proxy's prefix.
static DOCUMENTS: LazyLock<Vec<File>> = LazyLock::new(|| {
    let text = include_str!("../../../client/web/index.html")
        .replace("VERSION", &VERSION)
        .replace("LANGUAGES", &languages().join(" "))
        .replace("/* choose-language.js */", CHOOSE_LANGUAGE);
    let at = |depth| text.replace("\"/web/app/", &format!("\"{}web/app/", "../".repeat(depth)));
    (0..=DEPTH_MAX).map(|depth| File::new(DOCUMENT, at(depth).into())).collect()
});

/// The tags of the languages besides English.
fn languages() -> Vec<&'static str> {
    let files = SOURCES.iter().filter_map(|(name, _)| name.strip_prefix("languages/"));
    files.filter_map(|name| name.strip_suffix(".js")).collect()
}

fn version_of(sources: &[(&str, &[u8])]) -> String {
    let mut hasher = blake3::Hasher::new();
    for (name, bytes) in sources {
        hasher.update(name.as_bytes()).update(blake3::hash(bytes).as_bytes());
    }
    hasher.finalize().to_hex()[..16].to_owned()
}

/// The paths below `/web/app/` by which every page loads a file. A page adds its own language.
fn offline_paths(name: &str) -> Vec<String> {
    let versioned = format!("{}/{name}", *VERSION);
    match name.rsplit('.').next() {
        Some("js") if name.starts_with("bundles/") || name == "boot.js" => vec![versioned],
        Some("js") => Vec::new(),
        Some("css") => vec![versioned],
        // An installed app knows its manifest, and the icons in that, by URLs that never change.
        _ => vec![versioned, name.to_owned()],
    }
}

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
    (policies, document.respond(&headers, REVALIDATED)).into_response()
}

/// A script, a style sheet or an icon. The document is never served without its policies.
pub async fn file(Path(path): Path<String>, headers: HeaderMap) -> Response {
    let (name, caching) = match path.split_once('/') {
        Some((version, name)) if version == *VERSION => (name, IMMUTABLE),
        _ => (path.as_str(), REVALIDATED),
    };
    match FILES.iter().find(|file| file.name == name) {
        // Otherwise its scope would be limited to its own folder.
        Some(file) if file.name == WORKER => {
            ([("service-worker-allowed", "/")], file.respond(&headers, caching)).into_response()
        }
        Some(file) => file.respond(&headers, caching),
        None => {
            // During an upgrade, another node behind the same cache may have this version.
            let caching = [(header::CACHE_CONTROL, "no-store")];
            (StatusCode::NOT_FOUND, caching, "the page has no such file\n").into_response()
        }
    }
}

/// Covers need a token, so the page fetches them and shows them as blobs. What keeps a phone awake
/// is a blob too.
fn content_policy(origins: &[String], cdn: Option<&str>) -> String {
    let cdn = cdn.map(|url| format!(" {url}/audio/")).unwrap_or_default();
    let nodes: String = origins
        .iter()
        .map(|origin| format!(" {origin} {}", origin.replacen("http", "ws", 1)))
        .collect();
    let media = origins.join(" ");
    let inline = INLINE_HASH.as_str();
    format!(
        "default-src 'self'; connect-src 'self'{nodes}{cdn}; img-src 'self' blob:; media-src 'self' blob: {media}; \
         script-src 'self' 'sha256-{inline}'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}

impl File {
    fn new(name: &'static str, bytes: Bytes) -> Self {
        Self { name, bytes, prepared: OnceLock::new() }
    }

    /// Answers with the file, compressed if the browser accepts that, or with 304 if the browser
    /// has this version. The first request computes the ETag and the compressed form.
    fn respond(&'static self, asked: &HeaderMap, caching: &'static str) -> Response {
        let (tag, compressed) = self.prepared.get_or_init(|| self.prepare());
        let known = asked.get(header::IF_NONE_MATCH).and_then(|known| known.to_str().ok());
        let headers = [
            (header::CONTENT_TYPE, self.media_type()),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::CACHE_CONTROL, caching),
            (header::ETAG, tag),
            (header::VARY, "accept-encoding"),
        ];

        if known.is_some_and(|known| known.contains(tag)) {
            (StatusCode::NOT_MODIFIED, headers).into_response()
        } else if gzip::is_accepted(asked) {
            (headers, [(header::CONTENT_ENCODING, "gzip")], compressed.clone()).into_response()
        } else {
            (headers, self.bytes.clone()).into_response()
        }
    }

    fn prepare(&self) -> (String, Bytes) {
        let hash = blake3::hash(&self.bytes).to_hex();
        (format!("W/\"{}\"", &hash[..16]), gzip::compress(&self.bytes))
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
    use super::*;

    async fn get(path: &str) -> Response {
        file(Path(path.to_owned()), HeaderMap::new()).await
    }

    fn served(name: &str) -> &'static File {
        let file = FILES.iter().find(|file| file.name == name);
        file.unwrap_or_else(|| panic!("{name} is not served"))
    }

    /// The files below `/web/app/` that the document names.
    fn links() -> Vec<String> {
        let document = String::from_utf8_lossy(&DOCUMENTS[0].bytes);
        let links = document.split("\"web/app/").skip(1);
        let paths = links.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()));
        paths.filter(|path| !path.ends_with('/')).collect()
    }

    #[tokio::test]
    async fn only_the_urls_of_this_version_are_cached_for_good() {
        let current = get(&format!("{}/bundles/main.js", *VERSION)).await;
        assert_eq!(current.status(), StatusCode::OK);
        assert_eq!(current.headers()[header::CACHE_CONTROL], IMMUTABLE);

        let other = get("0123456789abcdef/bundles/main.js").await;
        assert_eq!(other.status(), StatusCode::NOT_FOUND);
        assert_eq!(other.headers()[header::CACHE_CONTROL], "no-store");

        for path in ["main.js", "views/room/wall.js", "style.css", "icon.svg", WORKER, INDEX] {
            let unversioned = get(path).await;
            assert_eq!(unversioned.status(), StatusCode::OK, "{path}");
            assert_eq!(unversioned.headers()[header::CACHE_CONTROL], REVALIDATED, "{path}");
        }
    }

    #[test]
    fn the_version_follows_every_name_and_content() {
        let version = version_of(&[("a.js", b"1"), ("b.js", b"2")]);
        assert_ne!(version, version_of(&[("a.js", b"1"), ("b.js", b"3")]));
        assert_ne!(version, version_of(&[("a.js", b"1"), ("c.js", b"2")]));
        assert_ne!(version, version_of(&[("a.js", b"12"), ("b.js", b"")]));
    }

    #[tokio::test]
    async fn the_offline_copy_has_all_that_the_document_names() {
        let index: serde_json::Value = serde_json::from_slice(&served(INDEX).bytes).expect("JSON");
        let names: Vec<String> = serde_json::from_value(index["names"].clone()).expect("names");
        for link in links() {
            assert!(names.contains(&link), "{link}");
        }
        for name in names {
            assert_eq!(get(&name).await.status(), StatusCode::OK, "{name}");
        }
    }

    #[test]
    fn the_first_view_is_a_few_small_files() {
        let links = links();
        let is_code = |link: &&String| link.ends_with(".js") || link.ends_with(".css");
        let file_of = |link: &String| {
            served(link.strip_prefix(&format!("{}/", *VERSION)).expect("a versioned URL"))
        };
        let loaded: Vec<&File> = links.iter().filter(is_code).map(file_of).collect();
        // A browser opens six connections to a host, and a language needs one.
        assert!((2..=5).contains(&loaded.len()), "{links:?}");

        let bytes: usize = loaded.iter().map(|file| file.prepare().1.len()).sum();
        assert!(bytes <= 75_000, "a guest loads {bytes} bytes, and headers come on top");
    }

    #[test]
    fn a_language_is_one_small_file() {
        assert!(languages().contains(&"de"));
        for tag in languages() {
            let bytes = served(&format!("languages/{tag}.js")).prepare().1.len();
            assert!(bytes <= 50_000, "{tag} has {bytes} bytes");
        }
    }

    #[test]
    fn every_document_has_the_script_that_the_policy_allows() {
        // These would end the script early, or change its hash.
        for text in ["</script", "<!--", "\r"] {
            assert!(!CHOOSE_LANGUAGE.contains(text), "{text:?}");
        }
        let script = format!(">{CHOOSE_LANGUAGE}</script>");
        for document in DOCUMENTS.iter() {
            assert!(String::from_utf8_lossy(&document.bytes).contains(&script));
        }
    }

    /// The order of `views/lazy.js` decides which other code these views wait for.
    #[test]
    fn the_views_that_come_first_wait_for_little_else() {
        let main = String::from_utf8_lossy(&served("bundles/main.js").bytes);
        for view in ["views/library/search.js", "views/library/home.js", "state/speakers.js"] {
            let (_, rest) = main.split_once(&format!(".load('{view}', ")).expect(view);
            let (list, _) = rest.split_once(')').expect("the end of the call");
            let bundles: Vec<String> = serde_json::from_str(list).expect("a list");
            let size_of = |name: &String| served(&format!("bundles/{name}")).prepare().1.len();
            let bytes: usize = bundles.iter().map(size_of).sum();
            assert!(bytes <= 15_000, "{view} needs {bytes} bytes in {bundles:?}");
        }
    }

    #[test]
    fn the_page_makes_no_markup_of_text() {
        for (name, bytes) in SOURCES {
            for word in ["innerHTML", "outerHTML", "insertAdjacentHTML"] {
                assert!(!String::from_utf8_lossy(bytes).contains(word), "{name} has {word}");
            }
        }
    }
}
