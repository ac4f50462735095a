//! The paths that an entry of a playlist may mean.

use std::ffi::OsStr;
use std::path::PathBuf;

use jam_media::TextDecoder;
use jam_world::system;
use percent_encoding::percent_decode_str;
use unicode_normalization::UnicodeNormalization;

/// Whether it is a URL of anything but a file.
pub fn is_web_address(location: &str) -> bool {
    unquoted(location).split_once("://").is_some_and(|(scheme, _)| {
        scheme.len() > 1
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || c == '+')
            && !scheme.eq_ignore_ascii_case("file")
    })
}

/// The distinct paths that a location may mean: as written, then without quotes and `file:`, with
/// backslashes as separators, and with percent escapes decoded.
pub fn spellings(location: &str) -> Vec<PathBuf> {
    let bare = unquoted(location);
    let url = file_url_path(bare);
    let slashed = url.unwrap_or(bare).replace('\\', "/");

    let bytes: Vec<u8> = percent_decode_str(&slashed).collect();
    let name = system::os_str(&bytes);
    let decoded =
        PathBuf::from(if name.len() == bytes.len() { name } else { OsStr::new(&slashed) });

    let mut paths = match url {
        Some(_) => vec![decoded, slashed.into()],
        None => vec![location.into(), bare.into(), slashed.into(), decoded],
    };
    paths.dedup();
    paths
}

/// A name in a form that is the same regardless of letter case, Unicode normalisation and code
/// page.
pub fn fold(name: &OsStr) -> String {
    fold_among(&[name])(name)
}

/// Returns a function like [`fold`], which detects the code page from all names of a folder.
pub fn fold_among(names: &[impl AsRef<OsStr>]) -> impl Fn(&OsStr) -> String {
    let decoder = TextDecoder::of(names.iter().map(|name| name.as_ref().as_encoded_bytes()));
    move |name| decoder.decode(name.as_encoded_bytes()).to_lowercase().nfc().collect()
}

fn file_url_path(location: &str) -> Option<&str> {
    let (scheme, rest) = location.split_once(':')?;
    let path = rest.strip_prefix("//localhost").or_else(|| rest.strip_prefix("//"));
    scheme.eq_ignore_ascii_case("file").then(|| system::from_url_path(path.unwrap_or(rest)))
}

fn unquoted(location: &str) -> &str {
    let within = |quote| location.strip_prefix(quote)?.strip_suffix(quote);
    within('"').or_else(|| within('\'')).unwrap_or(location)
}
