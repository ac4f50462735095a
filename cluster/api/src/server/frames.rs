//! Finds the headers of HTTP/2 frames (RFC 9113, 4.1) in the bytes of a connection, to limit the
//! rate of frames.
//!
//! Reading a frame takes a microsecond whatever it holds. Many frames are only nine bytes long, so
//! a link can deliver a million per second. Each frame therefore has a cost. Frames that carry data
//! are free or cheap. All others are expensive, since no client needs many of them.

/// The bytes that every HTTP/2 connection begins with (RFC 9113, 3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER_BYTES: usize = 9;
/// The type code of a DATA frame.
const DATA: u8 = 0;
/// Data frames of at least this size are free, because the network takes longer to carry them than
/// a node takes to read them.
const DATA_BYTES_FREE: u32 = 1024;
/// The cost of any frame other than DATA.
const CONTROL_COST: u32 = 8;
/// The cost of a small DATA frame.
const SMALL_DATA_COST: u32 = 1;
/// The cost of an empty DATA frame.
const EMPTY_DATA_COST: u32 = CONTROL_COST;

/// The parser's position in the byte stream.
#[derive(Clone, Copy, Debug)]
pub enum FrameParser {
    /// This many bytes of the preface have matched.
    Preface(usize),
    /// This many bytes of a frame header have been read.
    Header([u8; HEADER_BYTES], usize),
    /// This many bytes of a frame's payload remain.
    Payload(u32),
    /// The connection does not speak HTTP/2.
    Other,
}

impl FrameParser {
    /// Creates a parser for a new connection.
    pub fn new() -> Self {
        Self::Preface(0)
    }

    /// Consumes `bytes`, and returns the cost of the frames whose headers end in them.
    pub fn cost(&mut self, mut bytes: &[u8]) -> u32 {
        let mut cost = 0;
        while !bytes.is_empty() {
            let used = match self {
                Self::Preface(matched) => {
                    let used = bytes.len().min(PREFACE.len() - *matched);
                    if bytes[..used] != PREFACE[*matched..*matched + used] {
                        *self = Self::Other;
                        return cost;
                    }

                    *matched += used;
                    if *matched == PREFACE.len() {
                        *self = Self::Header([0; HEADER_BYTES], 0);
                    }
                    used
                }
                Self::Header(header, filled) => {
                    let used = bytes.len().min(HEADER_BYTES - *filled);
                    header[*filled..*filled + used].copy_from_slice(&bytes[..used]);
                    *filled += used;

                    if *filled == HEADER_BYTES {
                        let [high, middle, low, kind, ..] = *header;
                        let length = u32::from_be_bytes([0, high, middle, low]);
                        cost += cost_of(kind, length);
                        *self = Self::with_payload_left(length);
                    }
                    used
                }
                Self::Payload(left) => {
                    let used = bytes.len().min(*left as usize);
                    // `used` is at most `left`, so it fits into 32 bits.
                    let left = *left - used as u32;
                    *self = Self::with_payload_left(left);
                    used
                }
                Self::Other => return cost,
            };

            bytes = &bytes[used..];
        }
        cost
    }

    /// The position when `left` bytes of a frame's payload remain.
    fn with_payload_left(left: u32) -> Self {
        if left == 0 { Self::Header([0; HEADER_BYTES], 0) } else { Self::Payload(left) }
    }
}

fn cost_of(kind: u8, length: u32) -> u32 {
    match (kind, length) {
        (DATA, 0) => EMPTY_DATA_COST,
        (DATA, DATA_BYTES_FREE..) => 0,
        (DATA, _) => SMALL_DATA_COST,
        _ => CONTROL_COST,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, length: u32) -> Vec<u8> {
        let mut frame = length.to_be_bytes()[1..].to_vec();
        frame.extend([kind, 0, 0, 0, 0, 1]);
        // The payload looks like many frame headers.
        frame.extend(vec![0; length as usize]);
        frame
    }

    fn http2(frames: &[(u8, u32)]) -> Vec<u8> {
        let frames = frames.iter().flat_map(|(kind, length)| frame(*kind, *length));
        PREFACE.iter().copied().chain(frames).collect()
    }

    #[test]
    fn data_frames_are_cheap_and_all_others_are_expensive() {
        for (kind, length, cost) in [
            (0, 16 << 10, 0),
            (0, 1024, 0),
            (0, 1023, 1),
            (0, 1, 1),
            (0, 0, 8),
            (1, 100, 8), // HEADERS
            (2, 5, 8),   // PRIORITY
            (3, 4, 8),   // RST_STREAM
            (4, 0, 8),   // SETTINGS
            (6, 8, 8),   // PING
            (8, 4, 8),   // WINDOW_UPDATE
            (99, 70_000, 8),
        ] {
            let bytes = http2(&[(kind, length)]);
            assert_eq!(FrameParser::new().cost(&bytes), cost, "{kind} {length}");
        }
    }

    #[test]
    fn the_cost_does_not_depend_on_how_the_bytes_are_split() {
        let bytes = http2(&[(4, 18), (6, 8), (0, 300), (8, 4), (0, 0), (1, 40)]);
        let whole = FrameParser::new().cost(&bytes);
        assert_eq!(whole, 8 + 8 + 1 + 8 + 8 + 8);
        for size in 1..40 {
            let mut frames = FrameParser::new();
            let parts = bytes.chunks(size).map(|part| frames.cost(part));
            assert_eq!(parts.sum::<u32>(), whole, "in parts of {size}");
        }
    }

    #[test]
    fn nothing_is_counted_in_http_1() {
        let bytes = b"PRI * HTTP/1.1\r\nHost: a\r\n\r\n".repeat(100);
        assert_eq!(FrameParser::new().cost(&bytes), 0);
    }
}
