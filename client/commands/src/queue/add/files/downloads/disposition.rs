//! Parses `Content-Disposition`. A fuzz target includes this file, so it imports nothing from this
//! crate.

use percent_encoding::percent_decode_str;

/// The parameter `filename*`, or else `filename`, without any folders (RFC 6266).
pub(super) fn stated_name(header: &str) -> Option<String> {
    let parameters = parameters(header);
    let value = |wanted: &str| {
        let mut pairs = parameters.iter().filter_map(|parameter| parameter.split_once('='));
        let found = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted));
        found.map(|(_, value)| value.trim().to_owned())
    };

    // Its form is CHARSET'LANGUAGE'NAME. Like browsers, this also decodes a plain `filename`.
    let extended =
        value("filename*").and_then(|text| text.splitn(3, '\'').nth(2).map(String::from));
    let name = percent_decoded(&extended.or_else(|| value("filename"))?);
    name.rsplit('/').next().map(String::from)
}

/// Splits a header at each `;` outside quotes, and removes the quotes.
fn parameters(header: &str) -> Vec<String> {
    let mut all = Vec::new();
    let mut current = String::new();
    let mut is_quoted = false;

    let mut letters = header.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => current.extend(letters.next()),
            ';' if !is_quoted => all.push(std::mem::take(&mut current)),
            _ => current.push(letter),
        }
    }
    all.push(current);
    all
}

pub(super) fn percent_decoded(text: &str) -> String {
    jam_media::decode_text(&Vec::from_iter(percent_decode_str(text)))
}
