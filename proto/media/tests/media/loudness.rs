//! What is measured of a song while it is decoded in runs, several at one time, is what its samples
//! say that are decoded in one go: the loudness by the `ebur128` crate, and the waveform. In every
//! format, and over several runs.
#![allow(missing_docs)]

use ebur128::{EbuR128, Mode};

use crate::common::{Songs, all};

/// Four runs and a piece.
const FRAMES: u64 = 600_001;

fn waveform(samples: &[f32]) -> Vec<u8> {
    let frames = samples.len() / 2;
    let sizes = std::iter::successors(Some(1), |size| Some(size * 2));
    let size =
        sizes.into_iter().find(|size| frames.div_ceil(*size) <= 1000).expect("some size fits");
    let peak = |part: &[f32]| part.iter().fold(0f32, |peak, sample| peak.max(sample.abs()));
    samples.chunks(size * 2).map(|part| (peak(part) * 255.0).ceil().min(255.0) as u8).collect()
}

#[test]
fn it_is_what_ebur128_says() {
    let songs = Songs::new();
    // Louder at its end, so that the true peak is looked for all the way.
    songs.original_of("plain.wav", 44_100, FRAMES);
    songs.ffmpeg("plain.wav", &["-af", "volume='0.2+t*0.15':eval=frame"], "original.wav");
    let formats: &[(&str, &[&str])] = &[
        ("a.wav", &[]),
        ("slow.wav", &["-ar", "8000"]),
        ("fast.wav", &["-ar", "96000"]),
        ("faster.wav", &["-ar", "192000"]),
        ("a.aiff", &[]),
        ("a.flac", &[]),
        ("six.flac", &["-ac", "6"]),
        ("alac.m4a", &["-c:a", "alac"]),
        ("a.m4a", &["-aac_pns", "0"]),
        ("a.aac", &["-aac_pns", "0"]),
        ("a.mp3", &["-b:a", "320k"]),
        ("a.mp2", &[]),
        ("a.ogg", &[]),
        ("a.opus", &[]),
        ("a.webm", &["-c:a", "libopus"]),
        ("a.caf", &["-c:a", "alac"]),
    ];
    for (name, options) in formats {
        songs.ffmpeg("original.wav", options, name);
        let info = songs.info(name);
        let samples = all(&mut songs.open(name, &info));
        let mut meter = EbuR128::new(2, info.sample_rate, Mode::I | Mode::TRUE_PEAK).expect(name);
        meter.add_frames_f32(&samples).expect(name);
        let peak = |channel| meter.true_peak(channel).expect(name);
        let integrated = meter.loudness_global().expect(name) * 100.0;
        let true_peak = peak(0).max(peak(1)).log10() * 2000.0;
        let found = info.loudness.unwrap_or_else(|| panic!("{name} sounds"));
        // Hundredths of a dB. What was padded counts there, and not here.
        let off = (f64::from(found.integrated) - integrated).abs();
        assert!(off <= 10.0, "{name}: {found:?}, not {integrated}");
        let off = (f64::from(found.true_peak) - true_peak).abs();
        assert!(off <= 10.0, "{name}: {found:?}, not {true_peak}");
        let points = waveform(&samples);
        assert_eq!(info.waveform.len(), points.len(), "{name}");
        // What a decoder heard before is not quite the same at the beginning of a run.
        let off = info.waveform.iter().zip(&points).map(|(one, other)| one.abs_diff(*other));
        assert!(off.max() <= Some(2), "{name}");
    }
}
