//! Writes and parses the packets in a segment. The parent module describes the format.

use super::wire::{Fault, Reader, number_bytes, put_number};

const VERSION: u8 = 1;
/// The flag in a packet's first number that says it has as many frames as the previous packet.
const SAME_FRAMES: u64 = 1;

/// A segment that is being written.
pub(super) struct Writer {
    bytes: Vec<u8>,
    /// The frames in the previous packet.
    previous_frames: Option<u64>,
}

impl Writer {
    pub(super) fn new() -> Self {
        Self { bytes: vec![VERSION], previous_frames: None }
    }

    /// The size that the segment would have if this packet were added.
    pub(super) fn bytes_with(&self, data: &[u8], frames: u64) -> usize {
        let length_bytes = number_bytes((data.len() as u64) << 1);
        let frames_bytes =
            if self.previous_frames == Some(frames) { 0 } else { number_bytes(frames) };
        self.bytes.len() + length_bytes + frames_bytes + data.len()
    }

    pub(super) fn push(&mut self, data: &[u8], frames: u64) {
        let length_field = (data.len() as u64) << 1;
        if self.previous_frames == Some(frames) {
            put_number(&mut self.bytes, length_field | SAME_FRAMES);
        } else {
            put_number(&mut self.bytes, length_field);
            put_number(&mut self.bytes, frames);
            self.previous_frames = Some(frames);
        }
        self.bytes.extend_from_slice(data);
    }

    pub(super) fn finish(self) -> Vec<u8> {
        self.bytes
    }
}

/// A packet of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Packet<'a> {
    pub(super) data: &'a [u8],
    pub(super) frames: u64,
}

/// Parses the packets of a segment, in order.
pub(super) struct Packets<'a> {
    rest: Reader<'a>,
    previous_frames: Option<u64>,
}

impl<'a> Packets<'a> {
    /// Starts at a segment's first packet.
    pub(super) fn of(segment: &'a [u8]) -> Result<Self, Fault> {
        let mut rest = Reader(segment);
        match rest.byte()? {
            VERSION => Ok(Self { rest, previous_frames: None }),
            _ => Err("it is of a version that is not known here"),
        }
    }

    /// The position of the next packet in `segment`, for [`Packets::resume`].
    pub(super) fn bookmark(&self, segment: &[u8]) -> Bookmark {
        let offset = segment.len() - self.rest.remaining();
        Bookmark { offset, previous_frames: self.previous_frames }
    }

    /// Continues at a bookmark that was taken in the same segment.
    pub(super) fn resume(segment: &'a [u8], bookmark: Bookmark) -> Self {
        Self {
            rest: Reader(&segment[bookmark.offset..]),
            previous_frames: bookmark.previous_frames,
        }
    }

    /// Reads the next packet. Its first number is its length in bytes, shifted left by one. The
    /// lowest bit says that it has as many frames as the previous packet; otherwise that count
    /// follows.
    pub(super) fn next(&mut self) -> Result<Option<Packet<'a>>, Fault> {
        if self.rest.is_empty() {
            return Ok(None);
        }

        let length_field = self.rest.number()?;
        let frames = if length_field & SAME_FRAMES != 0 {
            self.previous_frames
                .ok_or("its first packet refers to the length of a previous packet")?
        } else {
            let frames = self.rest.number()?;
            // The flag must be used where it can be, so that a segment has only one encoding.
            if self.previous_frames == Some(frames) {
                return Err("a packet's length is given twice");
            }
            frames
        };
        self.previous_frames = Some(frames);

        let length = usize::try_from(length_field >> 1).map_err(|_| "it ends too early")?;
        let data = self.rest.bytes(length)?;
        if length == 0 && frames == 0 {
            return Err("a packet is neither bytes nor silence");
        }
        Ok(Some(Packet { data, frames }))
    }
}

/// The state of [`Packets`] without its borrow of the segment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Bookmark {
    offset: usize,
    previous_frames: Option<u64>,
}

/// Checks that a segment's packets cover `frames` frames, that no packet with frames starts after
/// those, and that none is longer than `packet_frames_max`.
pub(super) fn check(segment: &[u8], frames: u64, packet_frames_max: u64) -> Result<(), Fault> {
    let mut packets = Packets::of(segment)?;
    let mut covered = 0;
    while let Some(packet) = packets.next()? {
        if packet.frames > packet_frames_max {
            return Err("a packet is too long");
        }
        if covered >= frames && packet.frames > 0 {
            return Err("it has packets that it does not need");
        }
        covered += packet.frames;
    }

    if covered < frames { Err("it has too few packets") } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(packets: &[(&[u8], u64)]) -> Vec<u8> {
        let mut writer = Writer::new();
        for (data, frames) in packets {
            let expected = writer.bytes_with(data, *frames);
            writer.push(data, *frames);
            assert_eq!(writer.bytes.len(), expected);
        }
        writer.finish()
    }

    #[test]
    fn packets_round_trip() {
        let long = vec![7; 300];
        let written: &[(&[u8], u64)] =
            &[(b"one", 0), (b"two", 1024), (&long, 1024), (b"", 1024), (b"x", 500)];
        let bytes = segment(written);
        assert_eq!(bytes.len(), 1 + (2 + 3) + (3 + 3) + (2 + 300) + 1 + (3 + 1));

        let mut packets = Packets::of(&bytes).expect("a segment");
        for (data, frames) in written {
            let bookmark = packets.bookmark(&bytes);
            let expected = Ok(Some(Packet { data, frames: *frames }));
            assert_eq!(packets.next(), expected);
            assert_eq!(Packets::resume(&bytes, bookmark).next(), expected);
        }
        assert_eq!(packets.next(), Ok(None));

        assert_eq!(check(&bytes, 3 * 1024 + 1, 1024), Ok(()));
        assert_eq!(check(&bytes, 3 * 1024 + 500, 1024), Ok(()));
        assert!(check(&bytes, 3 * 1024, 1024).is_err());
        assert!(check(&bytes, 3 * 1024 + 501, 1024).is_err());
        assert!(check(&bytes, 3 * 1024 + 500, 1023).is_err());
    }

    #[test]
    fn malformed_and_non_canonical_segments_are_rejected() {
        let wrong: &[&[u8]] =
            &[b"", &[2], &[1, 3, 9], &[1, 2, 5, 9, 2, 5, 9], &[1, 0, 0], &[1, 4, 5, 9]];
        for bytes in wrong {
            assert!(check(bytes, 1, 1024).is_err(), "{bytes:?}");
        }

        // This packet declares an impossibly large length.
        let mut bytes = vec![1];
        put_number(&mut bytes, u64::MAX - 1);
        bytes.push(5);
        assert_eq!(check(&bytes, 1, 1024), Err("it ends too early"));
    }
}
