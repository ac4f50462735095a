//! Inspection decodes a song in parallel runs. Its loudness and waveform must match those of the
//! same song decoded in one pass, in every format. The reference for loudness is the `ebur128`
//! crate.
#![allow(missing_docs)]

use ebur128::{EbuR128, Mode};

use crate::common::{Songs, read_all};

/// This is long enough for four full runs and part of a fifth.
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
fn loudness_and_waveform_match_a_sequential_measurement() {
    let songs = Songs::new();
    // The song gets louder towards its end, so that the true peak keeps rising.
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
        let samples = read_all(&mut songs.open(name, &info));

        let mut meter = EbuR128::new(2, info.sample_rate, Mode::I | Mode::TRUE_PEAK).expect(name);
        meter.add_frames_f32(&samples).expect(name);
        let peak = |channel| meter.true_peak(channel).expect(name);
        let integrated = meter.loudness_global().expect(name) * 100.0;
        let true_peak = peak(0).max(peak(1)).log10() * 2000.0;

        let found = info.loudness.unwrap_or_else(|| panic!("{name} sounds"));
        // The unit is a hundredth of a dB. Inspection also measures the encoder's padding, but the
        // reference does not.
        let off = (f64::from(found.integrated) - integrated).abs();
        assert!(off <= 10.0, "{name}: {found:?}, not {integrated}");
        let off = (f64::from(found.true_peak) - true_peak).abs();
        assert!(off <= 10.0, "{name}: {found:?}, not {true_peak}");

        let points = waveform(&samples);
        assert_eq!(info.waveform.len(), points.len(), "{name}");
        // At the start of a run, the decoder's state differs slightly from that of a sequential
        // one.
        let off = info.waveform.iter().zip(&points).map(|(one, other)| one.abs_diff(*other));
        assert!(off.max() <= Some(2), "{name}");
    }
}
