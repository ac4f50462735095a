//! Turns the HTML of show notes into plain text. This is for reading, not for safety: the result is only ever shown as text.

/// Bytes that are looked at of one text.
const INPUT_BYTES_MAX: usize = 32 << 10;
const BLOCKS: [&str; 13] =
    ["p", "br", "div", "li", "ul", "ol", "tr", "h1", "h2", "h3", "h4", "hr", "blockquote"];
/// The names of U+00A0 to U+00FF.
const LATIN_1: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn sup2 sup3 \
    acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil \
    Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc \
    Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml \
    eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml";
const SIGN_NAMES: &str =
    "amp lt gt quot apos lsquo rsquo ldquo rdquo bdquo ndash mdash hellip bull euro trade oelig";
const SIGNS: &str = "&<>\"'‘’“”„–—…•€™œ";

/// Tags, scripts, control characters and blank lines are dropped.
pub(crate) fn of_html(html: &str) -> String {
    let html = cut(html, INPUT_BYTES_MAX);
    let lower = html.to_ascii_lowercase();
    let (mut text, mut at) = (String::new(), 0);
    while let Some(open) = html[at..].find('<').map(|found| at + found) {
        text += &html[at..open];
        let tag = &lower[open + 1..];
        if !tag.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/' || c == '!') {
            text.push('<');
            at = open + 1;
            continue;
        }
        let name = tag.trim_start_matches('/').split(|c: char| !c.is_ascii_alphanumeric()).next();
        let ends = [("script", "</script>"), ("style", "</style>"), ("!--", "-->")];
        let end = ends.iter().find(|it| tag.starts_with(it.0)).map_or(">", |it| it.1);
        let Some(length) = tag.find(end) else {
            at = open;
            break;
        };
        at = open + 1 + length + end.len();
        if name.is_some_and(|name| BLOCKS.contains(&name)) {
            text.push('\n');
        }
    }
    let text = unescape(&(text + &html[at..]));
    text.lines().map(one_line).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

/// Single spaces, and no control characters.
pub(crate) fn one_line(text: &str) -> String {
    let words = cut(text, INPUT_BYTES_MAX).split(|c: char| c.is_whitespace() || c.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Resolves character references. Unknown ones and a bare `&` stay.
pub(crate) fn unescape(text: &str) -> String {
    let mut parts = text.split('&');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = part.split_once(';').and_then(|(name, rest)| Some((entity(name)?, rest)));
        let (letter, rest) = known.unwrap_or(('&', part));
        out.push(letter);
        out += rest;
    }
    out
}

pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    (0..=bytes_max.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

fn entity(name: &str) -> Option<char> {
    if let Some(number) = name.strip_prefix('#') {
        let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |it| (it, 16));
        return char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    }
    let mut named =
        SIGN_NAMES.split(' ').zip(SIGNS.chars()).chain(LATIN_1.split(' ').zip('\u{a0}'..='\u{ff}'));
    named.find(|it| it.0 == name).map(|it| it.1)
}
