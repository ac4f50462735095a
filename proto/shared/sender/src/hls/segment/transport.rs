//! Reads the first audio stream of the first programme in MPEG-TS (ISO 13818-1). Timestamps are
//! ignored, since the frames play one after the other.

use crate::hls::error::HlsError;

const PACKET_BYTES: usize = 188;
const SYNC_BYTE: u8 = 0x47;
/// The programme association table has this packet id.
const ASSOCIATION_PID: u16 = 0;
const PROGRAMME_MAP_TABLE: u8 = 2;
/// A section's header up to its length, which does not count it.
const SECTION_PREFIX_BYTES: usize = 3;
const SECTION_HEADER_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 4;
/// A PES header up to the length of its optional fields.
const PES_PREFIX_BYTES: usize = 9;

/// The state carries over to the next segment, which may start within a PES packet.
#[derive(Default)]
pub(super) struct Reader {
    map_pid: Option<u16>,
    audio_pid: Option<u16>,
    /// The start of a table's section whose rest is in later packets.
    section: Vec<u8>,
    /// The bytes of the current PES header that are still to be skipped.
    header_left: usize,
}

struct Packet<'a> {
    pid: u16,
    /// Whether a section or a PES packet starts in it.
    is_start: bool,
    is_scrambled: bool,
    payload: &'a [u8],
}

pub(super) fn is_transport_stream(bytes: &[u8]) -> bool {
    let mut starts = bytes.iter().step_by(PACKET_BYTES).take(3);
    bytes.len() >= PACKET_BYTES && starts.all(|byte| *byte == SYNC_BYTE)
}

impl Reader {
    pub(super) fn read(&mut self, mut bytes: &[u8]) -> Result<Vec<u8>, HlsError> {
        let mut sound = Vec::new();
        while let Some((packet, rest)) = bytes.split_first_chunk::<PACKET_BYTES>() {
            if packet[0] != SYNC_BYTE {
                bytes = &bytes[1..];
                continue;
            }
            bytes = rest;

            let Some(packet) = Packet::parse(packet) else { continue };
            if packet.pid == ASSOCIATION_PID || Some(packet.pid) == self.map_pid {
                self.read_table(&packet)?;
            } else if Some(packet.pid) == self.audio_pid {
                if packet.is_scrambled {
                    return Err(HlsError::Encrypted("MPEG-TS scrambling"));
                }
                sound.extend_from_slice(self.sound_in(&packet));
            }
        }
        Ok(sound)
    }

    fn read_table(&mut self, packet: &Packet) -> Result<(), HlsError> {
        if packet.is_start {
            let Some((pointer, rest)) = packet.payload.split_first() else { return Ok(()) };
            self.section = rest.get(usize::from(*pointer)..).unwrap_or_default().to_vec();
        } else if !self.section.is_empty() {
            self.section.extend_from_slice(packet.payload);
        }

        let [table, high, low, ..] = *self.section.as_slice() else { return Ok(()) };
        let end = SECTION_PREFIX_BYTES + length(high, low);
        if self.section.len() < end {
            return Ok(());
        }

        let section = std::mem::take(&mut self.section);
        let body = section.get(SECTION_HEADER_BYTES..end.saturating_sub(CHECKSUM_BYTES));
        let Some(body) = body else { return Ok(()) };
        if packet.pid == ASSOCIATION_PID {
            self.map_pid = first_programme(body);
        } else if table == PROGRAMME_MAP_TABLE {
            self.audio_pid = Some(first_audio_stream(body)?);
        }
        Ok(())
    }

    /// A packet's payload without the PES header.
    fn sound_in<'a>(&mut self, packet: &Packet<'a>) -> &'a [u8] {
        if packet.is_start {
            let optional_bytes = packet.payload.get(PES_PREFIX_BYTES - 1).copied().unwrap_or(0);
            self.header_left = PES_PREFIX_BYTES + usize::from(optional_bytes);
        }

        let skipped = self.header_left.min(packet.payload.len());
        self.header_left -= skipped;
        &packet.payload[skipped..]
    }
}

impl<'a> Packet<'a> {
    /// Returns `None` if the packet is marked as damaged, or has no payload.
    fn parse(bytes: &'a [u8; PACKET_BYTES]) -> Option<Self> {
        let is_damaged = bytes[1] & 0x80 != 0;
        let has_adaptation_field = bytes[3] & 0x20 != 0;
        let has_payload = bytes[3] & 0x10 != 0;
        if is_damaged || !has_payload {
            return None;
        }

        let start = if has_adaptation_field { 5 + usize::from(bytes[4]) } else { 4 };
        Some(Self {
            pid: pid(bytes[1], bytes[2]),
            is_start: bytes[1] & 0x40 != 0,
            is_scrambled: bytes[3] & 0xc0 != 0,
            payload: bytes.get(start..)?,
        })
    }
}

/// The packet id of the first programme's map. Number 0 is not a programme.
fn first_programme(body: &[u8]) -> Option<u16> {
    let (entries, _) = body.as_chunks::<4>();
    let entry = entries.iter().find(|entry| !entry.starts_with(&[0, 0]))?;
    Some(pid(entry[2], entry[3]))
}

/// The packet id of the first playable stream in a programme's map.
fn first_audio_stream(body: &[u8]) -> Result<u16, HlsError> {
    let [_, _, high, low, ..] = *body else { return Err(HlsError::Damaged) };
    let mut streams = body.get(4 + length(high, low)..).unwrap_or_default();

    let mut refusal = HlsError::NoSound;
    while let Some((entry, rest)) = streams.split_first_chunk::<5>() {
        match entry[0] {
            // MPEG-1 audio, MPEG-2 audio, and AAC in ADTS.
            0x03 | 0x04 | 0x0f => return Ok(pid(entry[1], entry[2])),
            0x11 => refusal = HlsError::Codec("AAC with LATM framing"),
            0x81 | 0x87 => refusal = HlsError::Codec("Dolby Digital"),
            0xc1 | 0xc2 | 0xcf => refusal = HlsError::Encrypted("SAMPLE-AES"),
            _ => {}
        }
        streams = rest.get(length(entry[3], entry[4])..).unwrap_or_default();
    }
    Err(refusal)
}

fn pid(high: u8, low: u8) -> u16 {
    u16::from_be_bytes([high & 0x1f, low])
}

fn length(high: u8, low: u8) -> usize {
    u16::from_be_bytes([high & 0x0f, low]).into()
}
