//! Reads the number of frames in a packet from its own header, without decoding it.

/// The frames in an AAC-LC packet.
pub(crate) const AAC: u64 = 1024;

/// The frames in an MPEG audio packet. Layer III of MPEG-2 and 2.5 has one granule of 576 frames,
/// and all others have 1152. The demuxer's durations are not used, because they omit what it
/// believes to be padding.
pub(crate) fn mpeg(packet: &[u8]) -> u64 {
    match packet.get(1) {
        Some(byte) if byte & 0x0e == 0x02 => 576,
        _ => 1152,
    }
}

/// The frames in an Opus packet, at 48 kHz (RFC 6716, 3.1 and 3.2). An invalid packet gives 0.
pub(crate) fn opus(packet: &[u8]) -> u64 {
    /// A packet lasts at most 120 ms.
    const FRAMES_MAX: u64 = 48 * 120;

    // A packet holds one or more Opus frames of equal duration. Its first byte describes them.
    let Some(toc) = packet.first() else { return 0 };
    // The three ranges are the modes SILK, hybrid and CELT.
    let duration = match toc >> 3 {
        config @ 0..12 => [480, 960, 1920, 2880][usize::from(config & 3)],
        config @ 12..16 => [480, 960][usize::from(config & 1)],
        config => [120, 240, 480, 960][usize::from(config & 3)],
    };
    let count = match toc & 3 {
        0 => 1,
        1 | 2 => 2,
        _ => u64::from(packet.get(1).map_or(0, |count| count & 0x3f)),
    };

    let frames = duration * count;
    if frames <= FRAMES_MAX { frames } else { 0 }
}

/// The frames in an ALAC packet. A packet that is shorter than the others, usually the last one,
/// states its own length (`PartialFrame` in Apple's reference encoder). The length of the others is
/// in the codec's headers, which may be wrapped in boxes.
pub(crate) fn alac(packet: &[u8], mut headers: &[u8]) -> Option<u64> {
    const PARTIAL_BIT: u64 = 1 << (63 - 19);

    let head = u64::from_be_bytes(*packet.first_chunk()?);
    if head & PARTIAL_BIT != 0 {
        // The 32-bit length follows 23 bits: 7 for the element, 12 unused, the flag, and 3 more.
        return Some(head << 23 >> 32);
    }

    for name in [b"frma", b"alac"] {
        if headers.get(4..8).is_some_and(|kind| kind == name) {
            headers = headers.get(12..)?;
        }
    }
    Some(u64::from(u32::from_be_bytes(*headers.first_chunk()?)))
}

/// The frames in a FLAC packet (RFC 9639, 9.1.1 and 9.1.6).
pub(crate) fn flac(packet: &[u8]) -> Option<u64> {
    Some(match packet.get(2)? >> 4 {
        0 => return None,
        1 => 192,
        code @ 2..=5 => 144 << code,
        code @ 6..=7 => {
            // The length follows the frame number, which is encoded like a UTF-8 character.
            let number_bytes = packet.get(4)?.leading_ones().max(1) as usize;
            let size = packet.get(4 + number_bytes..)?;
            match code {
                6 => u64::from(*size.first()?) + 1,
                _ => u64::from(u16::from_be_bytes(*size.first_chunk()?)) + 1,
            }
        }
        code => 1 << code,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_are_read_from_packet_headers() {
        for (packet, frames) in [
            (&[0xfc, 0][..], 960),
            (&[0xfd, 0], 1920),
            (&[0x18, 0], 2880),
            (&[0x60, 0], 480),
            (&[0x80, 0], 120),
            (&[0xff, 3], 2880),
            (&[0xff, 0x83], 2880),
            (&[0x1b, 3], 0),
            (&[0xff], 0),
            (&[], 0),
        ] {
            assert_eq!(opus(packet), frames, "{packet:x?}");
        }

        assert_eq!(
            (mpeg(&[0xff, 0xfb]), mpeg(&[0xff, 0xf3]), mpeg(&[0xff, 0xe3])),
            (1152, 576, 576)
        );

        for (packet, frames) in [
            (&[0xff, 0xf8, 0xc9, 0xa8, 0][..], Some(4096)),
            (&[0xff, 0xf8, 0x19, 0xa8, 0], Some(192)),
            (&[0xff, 0xf8, 0x59, 0xa8, 0], Some(4608)),
            (&[0xff, 0xf8, 0x69, 0xa8, 0x1c, 0xff], Some(256)),
            (&[0xff, 0xf8, 0x79, 0xa8, 0xc2, 0x80, 0x0c, 0xcb], Some(3276)),
            (&[0xff, 0xf8, 0x79, 0xa8, 0xc2, 0x80, 0x0c], None),
            (&[0xff, 0xf8, 0x09, 0xa8, 0], None),
            (&[0xff], None),
        ] {
            assert_eq!(flac(packet), frames, "{packet:x?}");
        }

        assert_eq!((mpeg(&[0xff, 0xfd]), mpeg(&[0xff, 0xf5])), (1152, 1152));

        let headers = &[0, 0, 0x10, 0, 0][..];
        assert_eq!(alac(&[0x20, 0, 0x10, 0, 0, 2, 2, 0], headers), Some(257));
        assert_eq!(alac(&[0x20, 0, 0, 0, 0, 2, 2, 0], headers), Some(4096));
        let boxed = [b"\0\0\0\x0cfrmaalac\0\0\0\x24alac\0\0\0\0", headers].concat();
        assert_eq!(alac(&[0; 8], &boxed), Some(4096));
        assert_eq!(alac(&[0; 8], b"alac"), Some(u64::from(u32::from_be_bytes(*b"alac"))));
        assert_eq!((alac(&[0; 8], &[]), alac(&[0x20, 0, 0x10], headers)), (None, None));
    }
}
