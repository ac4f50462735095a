//! The envelope of an answer, and its values. Servers that convert XML to JSON send `1984` for a
//! title, `"3"` for a number, and an object for a list of one.

use quick_xml::events::Event;
use serde_json::{Value, json};

use super::account::Account;
use super::error::Error;

const ID_BYTES_MAX: usize = 1024;
const TEXT_CHARS_MAX: usize = 1024;

/// The contents of a successful answer. The protocol's own error counts whatever the HTTP status
/// is.
pub(super) fn parse(status: u16, body: &[u8], account: &Account) -> Result<Value, Error> {
    let body = String::from_utf8_lossy(body);
    let body = body.trim_start_matches('\u{feff}');
    let json = serde_json::from_str::<Value>(body).ok();
    let answer = json.and_then(|mut all| all.get_mut("subsonic-response").map(Value::take));
    let answer = answer.or_else(|| xml_error(body)).unwrap_or_default();
    match (answer["status"].as_str(), status) {
        (Some("ok"), 200) => Ok(answer),
        (Some("failed"), _) => Err(match number(&answer["error"]["code"]) {
            40..=44 => Error::Login,
            70 => Error::NotFound,
            code => {
                let message = answer["error"]["message"].as_str().unwrap_or_default();
                Error::Refused { code, message: account.redact(message) }
            }
        }),
        (_, 200) => Err(Error::Malformed),
        (_, 300..=399) => Err(Error::Redirect),
        (_, 401) => Err(Error::Login),
        _ => Err(Error::Status(status)),
    }
}

/// Methods that send files report errors in XML, whichever format was requested.
fn xml_error(body: &str) -> Option<Value> {
    let mut reader = quick_xml::Reader::from_str(body);
    loop {
        match reader.read_event().ok()? {
            Event::Start(tag) | Event::Empty(tag) if tag.local_name().as_ref() == b"error" => {
                let value = |name: &str| {
                    let raw = tag.try_get_attribute(name).ok()??.value;
                    Some(quick_xml::escape::unescape(str::from_utf8(&raw).ok()?).ok()?.into_owned())
                };
                let error = json!({ "code": value("code")?, "message": value("message") });
                return Some(json!({ "status": "failed", "error": error }));
            }
            Event::Eof => return None,
            _ => {}
        }
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(all) => all,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

/// One line of bounded length.
pub(super) fn text(value: &Value) -> String {
    let raw = scalar(value);
    let letters = raw.chars().take(TEXT_CHARS_MAX).map(|it| if is_unfit(it) { ' ' } else { it });
    letters.collect::<String>().trim().to_owned()
}

/// Exactly as the server wrote it.
pub(super) fn id(value: &Value) -> Option<String> {
    Some(scalar(value)).filter(|id| (1..=ID_BYTES_MAX).contains(&id.len()))
}

/// 0 if it is absent, negative or no number.
pub(super) fn number(value: &Value) -> u64 {
    value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()).unwrap_or(0.0) as u64
}

pub(super) fn flag(value: &Value) -> bool {
    *value == true || *value == "true"
}

/// Controls, and the marks that end a line or reverse its direction.
fn is_unfit(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => String::new(),
    }
}
