//! An MP3 with iTunes' gapless comment has exactly the frames that it has with a LAME tag.
#![allow(missing_docs)]

use jam_media::{Manifest, Refusal, cut, file};

use crate::common::{FRAMES, Songs, read_all};

/// LAME's own delay. Like iTunes' comment, the one written here leaves out the decoder's delay.
const ENCODER_DELAY: u64 = 576;
const DECODER_DELAY: u64 = 529;

/// Prepends an ID3 tag with the gapless comment. iTunes writes version 2.2, and the alternative is
/// 2.3.
fn with_comment(version: u8, mp3: &[u8]) -> Vec<u8> {
    let text = format!("\0engiTunSMPB\0 00000000 {ENCODER_DELAY:08X} 00000000 {FRAMES:016X}");
    let length = text.len() as u8;
    let head: &[u8] = match version {
        2 => &[b'C', b'O', b'M', 0, 0, length],
        _ => &[b'C', b'O', b'M', b'M', 0, 0, 0, length, 0, 0],
    };
    let tag = [b'I', b'D', b'3', version, 0, 0, 0, 0, 0, head.len() as u8 + length];
    [&tag[..], head, text.as_bytes(), mp3].concat()
}

/// Erases the LAME tag but keeps the Xing tag, as other encoders write it.
fn without_lame_tag(mp3: &[u8]) -> Vec<u8> {
    let at = mp3.windows(4).position(|name| name == b"LAME").expect("a LAME tag");
    let mut bytes = mp3.to_vec();
    bytes[at..at + 36].fill(0);
    bytes
}

fn manifest(songs: &Songs, name: &str) -> Manifest {
    let source = file(&songs.path(name)).expect("the file was made before");
    cut(source, FRAMES, 44_100, |_, _| Ok::<_, Refusal>(())).expect("a song")
}

#[test]
fn the_comment_trims_as_a_lame_tag_does() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.lame(&["-V2"], "original.wav", "lame.mp3");
    let expected = read_all(&mut songs.open("lame.mp3", &songs.info("lame.mp3")));

    let tagged = songs.bytes("lame.mp3");
    // The first frame holds the tag. It has 128 kbit/s in a file of variable bitrate.
    let plain = &tagged[417..];
    assert_eq!(plain[0], 0xff, "the second frame begins here");

    for (name, bytes) in [
        ("plain-2.2.mp3", with_comment(2, plain)),
        ("plain-2.3.mp3", with_comment(3, plain)),
        ("xing.mp3", with_comment(3, &without_lame_tag(&tagged))),
        ("both.mp3", with_comment(3, &tagged)),
    ] {
        songs.put(name, &bytes);
        let info = songs.info(name);
        assert_eq!(info.frames, FRAMES, "{name}");
        assert!(read_all(&mut songs.open(name, &info)) == expected, "{name}");
        assert_eq!(manifest(&songs, name).leading_trim(), ENCODER_DELAY + DECODER_DELAY, "{name}");
    }
}

#[test]
fn a_stored_manifest_of_the_first_segmenter_is_not_current() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.lame(&["-b", "192"], "original.wav", "lame.mp3");
    for (name, is_current) in [("lame.mp3", false), ("original.wav", true)] {
        let manifest = manifest(&songs, name);
        assert!(manifest.is_current(), "{name}");
        let mut stored = manifest.encode();
        // The segmenter follows the version.
        stored[1] = 1;
        let stored = Manifest::decode(&stored).expect("a manifest");
        assert_eq!(stored.is_current(), is_current, "{name}");
    }
}
