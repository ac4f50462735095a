//! Snapcast's messages, as its `doc/binary_protocol.md` describes them.

use std::io;

use bytes::{Buf, BufMut};
use serde::Serialize;
use serde_json::Value;

use crate::audio::Packet;
use crate::device::Kind;

const HEADER_BYTES: usize = 26;
/// The largest accepted body. A Hello has about 250 bytes.
pub(crate) const BODY_BYTES_MAX: usize = 4096;

const CODEC_HEADER: u16 = 1;
const WIRE_CHUNK: u16 = 2;
const SERVER_SETTINGS: u16 = 3;
const TIME: u16 = 4;
const HELLO: u16 = 5;
const CLIENT_INFO: u16 = 7;

#[derive(Debug, PartialEq)]
pub(crate) enum Incoming {
    Hello {
        request: u16,
        id: String,
        name: String,
    },
    Time {
        request: u16,
        sent_us: i64,
    },
    /// The volume was changed at the device.
    Volume(u8),
    Other,
}

/// The first message and its length, or `None` if it is incomplete.
pub(crate) fn parse(bytes: &[u8]) -> io::Result<Option<(Incoming, usize)>> {
    let Some((mut header, rest)) = bytes.split_at_checked(HEADER_BYTES) else { return Ok(None) };
    let kind = header.get_u16_le();
    let request = header.get_u16_le();
    let _refers_to = header.get_u16_le();
    let sent_secs = header.get_i32_le();
    let sent_micros = header.get_i32_le();
    let sent_us = i64::from(sent_secs) * 1_000_000 + i64::from(sent_micros);
    let _received = header.get_u64_le();
    let length = header.get_u32_le() as usize;
    if length > BODY_BYTES_MAX {
        return Err(io::Error::other("a Snapcast message is too large"));
    }

    let Some(body) = rest.get(..length) else { return Ok(None) };
    let message = match kind {
        TIME => Incoming::Time { request, sent_us },
        HELLO => json(body)
            .and_then(|fields| hello(request, &fields))
            .ok_or_else(|| io::Error::other("a Snapcast Hello is invalid"))?,
        CLIENT_INFO => json(body)
            .and_then(|fields| fields["volume"].as_u64())
            .map_or(Incoming::Other, |volume| Incoming::Volume(volume.min(100) as u8)),
        _ => Incoming::Other,
    };
    Ok(Some((message, HEADER_BYTES + length)))
}

fn json(mut body: &[u8]) -> Option<Value> {
    let length = body.try_get_u32_le().ok()? as usize;
    serde_json::from_str(&String::from_utf8_lossy(body.get(..length)?)).ok()
}

fn hello(request: u16, fields: &Value) -> Option<Incoming> {
    let text = |key: &str| fields[key].as_str().filter(|text| !text.is_empty());
    let id = text("ID").or(text("MAC"))?;

    // An id is a MAC address or UUID, unless somebody chose it with `--hostID`.
    let generated = id.len() >= 12 && id.chars().all(|c| c.is_ascii_hexdigit() || ":-".contains(c));
    let name = if generated { text("HostName").unwrap_or(id) } else { id };

    let (id, name) = match fields["Instance"].as_u64() {
        Some(instance @ 2..) => (format!("{id}#{instance}"), format!("{name} {instance}")),
        _ => (id.into(), name.into()),
    };
    Some(Incoming::Hello { request, id: Kind::Snapcast.id(&id), name })
}

/// A chunk is heard at its timestamp plus `buffer_ms`, less `latency` milliseconds.
#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Settings {
    pub buffer_ms: i32,
    pub latency: i32,
    pub muted: bool,
    pub volume: u8,
}

pub(super) enum Outgoing<'a> {
    Settings {
        request: u16,
        settings: Settings,
    },
    Codec {
        name: &'a str,
        header: &'a [u8],
    },
    Chunk(&'a Packet),
    /// `latency_us` is the request's arrival by our clock, less its departure by the client's.
    Time {
        request: u16,
        latency_us: i64,
    },
}

impl Outgoing<'_> {
    /// Appends the encoded message, with `now_us` as the time at which it is sent.
    pub fn append_to(&self, out: &mut Vec<u8>, now_us: i64) {
        // Reserve the header, which is filled in once the body's length is known.
        let start = out.len();
        out.put_bytes(0, HEADER_BYTES);

        let (kind, refers_to) = match *self {
            Self::Settings { request, settings } => {
                put_sized(out, &serde_json::to_vec(&settings).expect("plain fields"));
                (SERVER_SETTINGS, request)
            }
            Self::Codec { name, header } => {
                put_sized(out, name.as_bytes());
                put_sized(out, header);
                (CODEC_HEADER, 0)
            }
            Self::Chunk(packet) => {
                put_time(out, packet.at_us);
                put_sized(out, &packet.data);
                (WIRE_CHUNK, 0)
            }
            Self::Time { request, latency_us } => {
                put_time(out, latency_us);
                (TIME, request)
            }
        };

        let (mut header, body) = out[start..].split_at_mut(HEADER_BYTES);
        header.put_slice([kind, 0, refers_to].map(u16::to_le_bytes).as_flattened());
        put_time(&mut header, now_us);
        put_time(&mut header, 0);
        header.put_u32_le(body.len() as u32);
    }
}

fn put_time(out: &mut impl BufMut, us: i64) {
    out.put_i32_le(us.div_euclid(1_000_000) as i32);
    out.put_i32_le(us.rem_euclid(1_000_000) as i32);
}

fn put_sized(out: &mut Vec<u8>, bytes: &[u8]) {
    out.put_u32_le(bytes.len() as u32);
    out.extend_from_slice(bytes);
}
