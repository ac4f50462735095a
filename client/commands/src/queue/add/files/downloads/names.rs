//! Names a downloaded file. The name becomes the title of a song without tags.

use jam_fetch::Url;
use jam_listener::print::text;

use super::disposition::{percent_decoded, stated_name};

/// With the extension, this many characters fit into a file name, even in UTF-8.
const STEM_CHARS_MAX: usize = 56;
const EXTENSION_BYTES_MAX: usize = 5;

/// The name in a `Content-Disposition` header, or else that in the address after the redirects. A
/// link often redirects to a key of an object store, so the typed address wins if only it names a
/// song.
pub(super) fn of_response(disposition: &[u8], last: &Url, typed: &Url) -> String {
    let stated = stated_name(&jam_media::decode_text(disposition)).and_then(|name| safe(&name));
    if let Some(name) = stated {
        return name;
    }

    let names = [last, typed].map(of_url);
    let song = names.iter().find(|name| has_audio_extension(name));
    song.unwrap_or(&names[0]).clone()
}

/// The last segment of the URL's path. It leaves out the query, which may hold a token.
pub(super) fn of_url(url: &Url) -> String {
    let last = url.path().trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    safe(&percent_decoded(last)).unwrap_or_else(|| "download".to_owned())
}

/// A name that stays in its folder, or `None` if nothing is left of it.
pub(super) fn safe(name: &str) -> Option<String> {
    let name = text::clean(name).replace(['/', '\\', ':', '*', '?', '"', '<', '>', '|'], " ");
    let name = name.trim_matches(['.', ' ']);

    let dot = name.rfind('.').filter(|dot| name.len() - dot - 1 <= EXTENSION_BYTES_MAX);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let stem: String = stem.chars().take(STEM_CHARS_MAX).collect();
    (!stem.is_empty()).then(|| stem + extension)
}

fn has_audio_extension(name: &str) -> bool {
    std::path::Path::new(name).extension().is_some_and(jam_files::names::is_audio_extension)
}

#[cfg(test)]
mod tests {
    use jam_fetch::address;
    use rand::SeedableRng;
    use rand::rngs::StdRng;
    use rand::seq::IndexedRandom;

    use super::*;

    fn url(path: &str) -> Url {
        address::parse(&format!("http://a.example/{path}")).expect(path)
    }

    #[test]
    fn a_file_is_named_after_the_path_and_stays_in_its_folder() {
        for (path, name) in [
            ("a/Caf%C3%A9%20Noir.mp3?token=1", "Café Noir.mp3"),
            ("..%2F..%2Fsong%1B.mp3", "song .mp3"),
            ("", "download"),
        ] {
            assert_eq!(of_url(&url(path)), name);
        }
    }

    #[test]
    fn the_servers_name_comes_before_those_of_the_addresses() {
        for (header, last, typed, name) in [
            (r#"attachment; filename="Ebb; Flow.mp3""#, "a.mp3", "uc", "Ebb; Flow.mp3"),
            ("inline;FileName=Ebb.mp3; size=1", "uc", "uc", "Ebb.mp3"),
            ("attachment; filename=C.mp3; filename*=UTF-8''Caf%C3%A9.mp3", "uc", "uc", "Café.mp3"),
            (r#"attachment; filename="../../Ebb.mp3""#, "uc", "uc", "Ebb.mp3"),
            (r#"attachment; filename="..""#, "Ebb.mp3", "uc", "Ebb.mp3"),
            ("", "Ebb.mp3", "1234.mp3", "Ebb.mp3"),
            ("", "9f86d081", "Ebb.mp3", "Ebb.mp3"),
        ] {
            assert_eq!(of_response(header.as_bytes(), &url(last), &url(typed)), name, "{header}");
        }
    }

    #[test]
    fn any_header_gives_one_plain_file_name() {
        let long = "𝄞".repeat(70);
        let parts =
            ["; filename=", "; filename*=''", "\"", "\\", "/", "..", "%2F", "%00", ".mp3", &long];
        let mut random = StdRng::seed_from_u64(1);
        for _ in 0..1000 {
            let header: String =
                (0..8).filter_map(|_| parts.choose(&mut random).copied()).collect();
            let name = of_response(header.as_bytes(), &url(""), &url(""));
            assert!((1..=255).contains(&name.len()), "{header}");
            assert!(!name.starts_with('.') && !name.contains(['/', '\\', '\0']), "{header}");
        }
    }
}
