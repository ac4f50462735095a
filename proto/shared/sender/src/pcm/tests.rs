use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// 16-bit WAV with a chunk of odd length before the samples. As in a file, a stated length lets
/// tags follow.
fn wav(rate: u32, channels: u16, samples: &[i16], is_piped: bool) -> Vec<u8> {
    let mut bytes = b"RIFF\xff\xff\xff\xffWAVEfmt \x10\0\0\0\x01\0".to_vec();
    bytes.extend(channels.to_le_bytes());
    bytes.extend(rate.to_le_bytes());
    bytes.extend([0; 4]);
    bytes.extend(channels.wrapping_mul(2).to_le_bytes());
    bytes.extend(b"\x10\0LIST\x03\0\0\0abc\0data");
    let length = if is_piped { u32::MAX } else { 2 * samples.len() as u32 };
    bytes.extend(length.to_le_bytes());
    bytes.extend(samples.iter().flat_map(|sample| sample.to_le_bytes()));
    if !is_piped {
        bytes.extend(b"id3 \x05\0\0\0noise");
    }
    bytes
}

/// Each sample with its rate.
fn parse(raw: Option<Format>, bytes: &[u8], piece: usize) -> Result<Vec<(u32, f32)>, SourceError> {
    let mut pcm = Pcm::new(raw);
    let mut samples = Vec::new();
    for piece in bytes.chunks(piece) {
        for block in pcm.push(piece)? {
            samples.extend(block.stereo.iter().map(|sample| (block.rate, *sample)));
        }
    }
    Ok(samples)
}

#[test]
fn raw_samples_are_read_in_the_stated_format() {
    let cases: [(&str, &[u8], [f32; 2]); 7] = [
        ("44100:16:2", &[0, 0x40, 0, 0xc0], [0.5, -0.5]),
        ("44100:16:1", &[0, 0x40], [0.5, 0.5]),
        ("44100:24:2", &[0, 0, 0x40, 0, 0, 0x80], [0.5, -1.0]),
        ("44100:24in32:2", &[0, 0, 0x40, 0, 0, 0, 0xc0, 0xff], [0.5, -0.5]),
        ("44100:24in32:1", &[0, 0, 0xc0, 0], [-0.5, -0.5]),
        ("44100:32:1", &[0, 0, 0, 0xe0], [-0.25, -0.25]),
        ("44100:f32:1", &[0, 0, 0, 0x3f], [0.5, 0.5]),
    ];
    for (format, bytes, stereo) in cases {
        let samples = parse(format.parse().ok(), bytes, 1).expect(format);
        assert_eq!(samples, stereo.map(|sample| (44_100, sample)), "{format}");
    }
    for wrong in ["", "44100", "0:16:2", "44100:12:2", "44100:16:6", "44100:16:2:1"] {
        assert!(wrong.parse::<Format>().is_err(), "{wrong}");
    }
}

#[test]
fn an_unknown_format_is_refused_with_advice() {
    let refusal = |bytes: &[u8]| parse(None, bytes, 64).expect_err("it is unusable").to_string();
    assert!(refusal(b"ID3\x04 an MP3 file").contains("--format 44100:16:2"));
    assert!(refusal(&wav(48_000, 6, &[0; 6], true)).contains("neither mono nor stereo"));
    assert!(refusal(&wav(1, 2, &[0; 2], true)).contains("1 Hz"));
    assert!(refusal(b"RIFF\0\0\0\0WAVEJUNK\xff\xff\xff\xff").contains("1 MiB"));
}

#[test]
fn a_header_overrides_the_stated_format_also_after_half_a_frame() {
    let bytes = [&[0, 0x40, 0, 0x40, 7][..], &wav(48_000, 1, &[-16_384], true)].concat();
    let samples = parse("44100:16:2".parse().ok(), &bytes, 3).expect("it is valid");
    assert_eq!(samples, [(44_100, 0.5), (44_100, 0.5), (48_000, -0.5), (48_000, -0.5)]);
}

/// A stereo tone of 24 bits, as the bytes that `layout` makes of each sample.
fn tone(levels: [f64; 2], step: f64, layout: impl Fn(i32) -> Vec<u8>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for frame in 0..2000 {
        for level in levels {
            let value = (level * (step * f64::from(frame)).sin()).clamp(-1.0, 1.0);
            bytes.extend(layout((value * 8_388_607.0) as i32));
        }
    }
    bytes
}

fn packed(sample: i32) -> Vec<u8> {
    sample.to_le_bytes()[..3].to_vec()
}

#[test]
fn wrong_padding_is_refused_before_any_sound() {
    let refusal =
        |format: &str, bytes: &[u8]| Pcm::new(format.parse().ok()).push(&bytes[..READ_BYTES]);
    let paddings: [fn(i32) -> i32; 3] =
        [|sample| sample, |sample| sample & 0xff_ffff, |sample| sample << 8];
    for pad in paddings {
        for levels in [[0.001, 0.001], [0.9, 0.9], [0.5, 0.0]] {
            let bytes = tone(levels, 0.13, |sample| pad(sample).to_le_bytes().to_vec());
            assert!(
                matches!(refusal("48000:24:2", &bytes), Err(SourceError::Padded)),
                "{levels:?}"
            );
        }
    }

    let bytes = tone([0.5, 0.5], 0.13, packed);
    assert!(matches!(refusal("48000:24in32:2", &bytes), Err(SourceError::NotPadded)));
}

#[test]
fn a_container_is_refused_by_name_although_raw_samples_were_stated() {
    let ogg = b"OggS\0\x02\0\0\0\0\0\0\0\0serial";
    let after_samples = [&[1_u8; 9][..], &ogg[..]].concat();
    let cases: [(&[u8], &str); 4] = [
        (ogg, "Ogg"),
        (after_samples.as_slice(), "Ogg"),
        (b"ID3\x04\0\0\0\0\0\x23", "MP3"),
        (b"\0\0\0\x1cftypM4A ", "MP4"),
    ];
    for (bytes, name) in cases {
        for piece in [1, 5, 64] {
            let refusal = parse("44100:16:2".parse().ok(), bytes, piece).expect_err(name);
            assert!(refusal.to_string().contains(name), "{refusal}");
        }
    }

    // Short signatures occur in music by chance.
    let samples = parse("44100:16:1".parse().ok(), b"\x01\x01ID3\x04\0\x01", 1);
    assert_eq!(samples.expect("it is sound").len(), 8);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn files_that_follow_each_other_are_read_back_in_pieces_of_any_size(
        files in prop::collection::vec(
            (8_000..384_000u32, prop::collection::vec(any::<[i16; 2]>(), 1..40), any::<bool>()),
            1..4,
        ),
        piece in 1..200usize,
    ) {
        let mut bytes = Vec::new();
        let mut expected = Vec::new();
        for (rate, frames, is_piped) in &files {
            let samples = frames.as_flattened();
            bytes.extend(wav(*rate, 2, samples, *is_piped));
            expected.extend(samples.iter().map(|sample| (*rate, f32::from(*sample) / 32_768.0)));
        }
        // Last bytes that look like the start of a header wait for what follows.
        bytes.extend(wav(48_000, 2, &[], true));
        prop_assert_eq!(parse(None, &bytes, piece).ok(), Some(expected));
    }

    #[test]
    fn sound_in_the_stated_format_is_never_refused(
        levels in prop::array::uniform2(prop::sample::select(vec![0.0, 0.000_01, 0.003, 0.5, 1.0, 50.0])),
        step in 0.001..3.0_f64,
        unused_bits in prop::sample::select(vec![0_u32, 8, 16]),
        piece in 1..5000_usize,
    ) {
        let coarse = |sample: i32| (sample >> unused_bits) << unused_bits;
        let bytes = tone(levels, step, |sample| packed(coarse(sample)));
        prop_assert!(parse("48000:24:2".parse().ok(), &bytes, piece).is_ok());
        let bytes = tone(levels, step, |sample| coarse(sample).to_le_bytes().to_vec());
        prop_assert!(parse("48000:24in32:2".parse().ok(), &bytes, piece).is_ok());
    }

    #[test]
    fn noise_at_full_scale_is_never_refused(bytes in prop::collection::vec(any::<u8>(), 0..4000)) {
        for format in ["48000:16:2", "48000:24:2", "48000:32:1"] {
            prop_assert!(parse(format.parse().ok(), &bytes, 512).is_ok());
        }
    }

    #[test]
    fn a_damaged_file_yields_no_more_sound_than_it_has_bytes(
        damage in prop::collection::vec((0..60usize, any::<u8>()), 0..6),
        piece in 1..100usize,
    ) {
        let mut bytes = wav(44_100, 2, &[1; 40], true);
        for (at, byte) in damage {
            bytes[at] = byte;
        }
        let samples = parse(None, &bytes, piece).unwrap_or_default();
        prop_assert!(samples.len() <= 2 * bytes.len());
        prop_assert!(samples.iter().all(|(rate, _)| RATES.contains(rate)));
    }
}
