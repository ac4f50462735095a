//! ALAC and FLAC in all bit depths and channel layouts, and in an MP4 with rounded timestamps.
#![allow(missing_docs)]

use crate::common::{FRAMES, Songs, read_all};

fn samples(songs: &Songs, name: &str) -> Vec<f32> {
    read_all(&mut songs.open(name, &songs.info(name)))
}

/// The tolerance allows for a downmix that sums the channels in another order.
fn are_same(one: &[f32], other: &[f32]) -> bool {
    one.len() == other.len() && one.iter().zip(other).all(|(a, b)| (a - b).abs() <= 1e-6)
}

/// Six channels that differ from each other.
const SIX_CHANNELS: &str =
    "pan=5.1|c0=c0|c1=c1|c2=0.3*c0+0.4*c1|c3=0.2*c0|c4=0.7*c1-0.1*c0|c5=0.6*c0-0.3*c1";

#[test]
fn alac_and_flac_decode_to_the_original_samples() {
    let songs = Songs::new();
    songs.original("original.wav", 48_000);
    for (width, plain) in [("s16p", "pcm_s16le"), ("s32p", "pcm_s24le")] {
        for (layout, channels) in
            [("pan=mono|c0=0.7*c0-0.2*c1", 1), ("volume=0.7", 2), (SIX_CHANNELS, 6)]
        {
            let what = format!("{width}, {channels} channels");
            songs.ffmpeg("original.wav", &["-af", layout, "-c:a", plain], "plain.wav");
            let expected = samples(&songs, "plain.wav");
            songs.ffmpeg("plain.wav", &["-c:a", "alac", "-sample_fmt", width], "a.m4a");
            songs.ffmpeg("plain.wav", &["-c:a", "flac"], "a.flac");
            for name in ["a.m4a", "a.flac"] {
                let info = songs.info(name);
                assert_eq!((info.frames, info.channels), (FRAMES, channels), "{name}: {what}");
                assert!(are_same(&samples(&songs, name), &expected), "{name}: {what}");
            }
        }
    }
}

/// Matroska counts milliseconds. When ffmpeg converts it to an MP4, the packet durations are
/// therefore slightly wrong.
#[test]
fn a_packets_own_length_overrides_the_mp4_table() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let expected = samples(&songs, "original.wav");
    songs.ffmpeg("original.wav", &["-c:a", "pcm_s16le"], "a.mkv");

    for (name, options) in [
        ("a.m4a", &["-c:a", "alac"][..]),
        ("24.m4a", &["-c:a", "alac", "-sample_fmt", "s32p"]),
        ("flac.mp4", &["-c:a", "flac", "-strict", "-2"]),
    ] {
        songs.ffmpeg("a.mkv", options, name);
        let info = songs.info(name);
        assert_eq!((info.frames, info.missing_frames), (FRAMES, 0), "{name}");
        assert!(samples(&songs, name) == expected, "{name}");
    }
}

/// ffmpeg encodes only 16 and 24 bits, so these files are built here, without compression.
#[test]
fn alac_of_20_and_32_bits_is_decoded() {
    const PACKET_FRAMES: usize = 256;
    const PACKETS: usize = 3;
    let songs = Songs::new();
    for depth in [16, 20, 24, 32u32] {
        let steps = (0..PACKETS * PACKET_FRAMES * 2).map(|n| (n as i32).wrapping_mul(0x0123_4567));
        let sound: Vec<i32> = steps.map(|sample| sample >> (32 - depth)).collect();
        let packets: Vec<Vec<u8>> =
            sound.chunks(PACKET_FRAMES * 2).map(|sound| packet(sound, depth)).collect();
        songs.put("a.caf", &caf(&packets, PACKET_FRAMES as u32, depth));

        let info = songs.info("a.caf");
        assert_eq!(info.frames, (PACKETS * PACKET_FRAMES) as u64, "{depth} bits");
        let full = (1u64 << (depth - 1)) as f32;
        let expected: Vec<f32> = sound.iter().map(|sample| *sample as f32 / full).collect();
        assert!(are_same(&samples(&songs, "a.caf"), &expected), "{depth} bits");
    }
}

/// An uncompressed ALAC packet: one channel pair, followed by the end marker.
fn packet(sound: &[i32], depth: u32) -> Vec<u8> {
    let mut bits: Vec<u8> = Vec::new();
    let mut put = |value: u32, width: u32| {
        bits.extend((0..width).rev().map(|bit| (value >> bit & 1) as u8));
    };

    // The element's type and number, unused bits, and the flags: a full packet, no separate low
    // bytes, uncompressed.
    for (value, width) in [(1, 3), (0, 4), (0, 12), (0, 1), (0, 2), (1, 1)] {
        put(value, width);
    }
    for sample in sound {
        put(*sample as u32, depth);
    }
    put(7, 3);

    let byte =
        |bits: &[u8]| bits.iter().enumerate().fold(0, |byte, (n, bit)| byte | bit << (7 - n));
    bits.chunks(8).map(byte).collect()
}

/// A Core Audio file of stereo ALAC.
fn caf(packets: &[Vec<u8>], packet_frames: u32, depth: u32) -> Vec<u8> {
    let mut file = b"caff\0\x01\0\0".to_vec();
    let mut chunk = |name: &[u8; 4], parts: &[&[u8]]| {
        let body = parts.concat();
        file.extend(name);
        file.extend((body.len() as u64).to_be_bytes());
        file.extend(body);
    };

    let rate = 44_100u32;
    let frames = packet_frames.to_be_bytes();
    let kind = match depth {
        16 => 1u32,
        20 => 2,
        24 => 3,
        _ => 4,
    };
    let words = [kind, 0, packet_frames, 2, 0].map(u32::to_be_bytes).concat();
    chunk(b"desc", &[&f64::from(rate).to_be_bytes(), b"alac", &words]);
    let cookie = [0, depth as u8, 40, 10, 14, 2, 0, 255, 0, 0, 0, 0, 0, 0, 0, 0];
    chunk(b"kuki", &[&frames, &cookie, &rate.to_be_bytes()]);

    let all = packets.len() as u64;
    let counts = [all, all * u64::from(packet_frames), 0].map(u64::to_be_bytes).concat();
    let sizes = packets.iter().flat_map(|packet| {
        let size = packet.len();
        [(size >> 7 | 0x80) as u8, (size & 0x7f) as u8]
    });
    chunk(b"pakt", &[&counts, &sizes.collect::<Vec<u8>>()]);
    chunk(b"data", &[&[0; 4], &packets.concat()]);
    file
}
