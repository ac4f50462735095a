//! Cuts a song into segments, and checks them against the song decoded as a whole.
#![allow(missing_docs, dead_code)]

use std::path::Path;
use std::sync::Arc;

use jam_media::{
    Manifest, Refusal, SEGMENT_BYTES_MAX, SEGMENT_SECS_MAX, SEGMENTER, SegmentDecoder, SongInfo,
    cut, file, inspect,
};

use crate::common::{LIMITS, open, read_all};

// The largest allowed differences between a segment that is decoded alone and the whole song.
pub const EXACT: f32 = 0.0;
/// Opus's state never converges exactly. The largest measured error is 0.0015, with noise at 24
/// kbit/s.
pub const OPUS: f32 = 5e-3;
/// With perceptual noise substitution, each decoder generates its own noise at the level that the
/// packet specifies. Two such noises at a level of 0.1 were measured to differ by up to 0.17.
pub const AAC_NOISE: f32 = 0.3;

/// A song's manifest and segments.
pub struct Segmented {
    pub manifest: Arc<Manifest>,
    pub segments: Vec<Vec<u8>>,
}

impl Segmented {
    pub fn of(path: &Path, info: &SongInfo) -> Self {
        let mut segments = Vec::new();
        let source = file(path).expect("the file was made before");
        let manifest = cut(source, info.frames, info.sample_rate, |segment, bytes| {
            assert_eq!(segment.bytes as usize, bytes.len());
            segments.push(bytes);
            Ok::<_, Refusal>(())
        });
        let manifest = manifest.unwrap_or_else(|refusal| panic!("{path:?}: {refusal}"));
        Self { manifest: Arc::new(manifest), segments }
    }

    pub fn decoder(&self) -> SegmentDecoder {
        SegmentDecoder::new(self.manifest.clone()).expect("the song was decoded before")
    }

    /// Decodes one segment from the song's frame `from` on, with a new decoder.
    pub fn decode_alone(&self, index: usize, from: u64) -> Vec<f32> {
        let mut decoder = self.decoder();
        decoder.take(index, self.segments[index].clone()).expect("it was just cut");
        decoder.seek(from);
        read_rest(&mut decoder)
    }

    /// Decodes all segments in order, with one decoder.
    pub fn decode_in_order(&self) -> Vec<f32> {
        let mut decoder = self.decoder();
        let mut samples = Vec::new();
        for (index, bytes) in self.segments.iter().enumerate() {
            decoder.take(index, bytes.clone()).expect("it was just cut");
            samples.extend(read_rest(&mut decoder));
        }
        samples
    }

    /// The total size of the segments and the manifest.
    fn bytes(&self) -> usize {
        self.segments.iter().map(Vec::len).sum::<usize>() + self.manifest.encode().len()
    }
}

fn read_rest(decoder: &mut SegmentDecoder) -> Vec<f32> {
    let mut samples = Vec::new();
    let mut chunk = [0.0; 2 * 1009];
    loop {
        match decoder.read(&mut chunk) {
            0 => return samples,
            frames => samples.extend_from_slice(&chunk[..frames * 2]),
        }
    }
}

/// The largest difference between corresponding samples.
pub fn difference(some: &[f32], expected: &[f32]) -> f32 {
    assert_eq!(some.len(), expected.len());
    some.iter().zip(expected).map(|(a, b)| (a - b).abs()).fold(0.0, f32::max)
}

/// Cuts a song and checks everything that must hold for its segments. `bound` is the largest
/// allowed error in a segment that is decoded alone.
pub fn check_segments(path: &Path, bound: f32) -> Segmented {
    let info = inspect(file(path).expect("the file was made before"), LIMITS)
        .unwrap_or_else(|refusal| panic!("{path:?}: {refusal}"));
    let segmented = Segmented::of(path, &info);
    let name = path.display();
    check_manifest(&segmented, &info);
    let again = Segmented::of(path, &info);
    assert!(again.manifest == segmented.manifest && again.segments == segmented.segments, "{name}");

    let whole = read_all(&mut open(path, &info));
    let mut sequential = segmented.decoder();
    let mut worst = 0f32;
    for (index, segment) in segmented.manifest.segments().iter().enumerate() {
        let expected = &whole[segment.first_frame as usize * 2..segment.end() as usize * 2];
        sequential.take(index, segmented.segments[index].clone()).expect("it was just cut");
        assert_eq!(sequential.position(), segment.first_frame);
        assert_eq!(
            difference(&read_rest(&mut sequential), expected),
            0.0,
            "{name}: {index} in a row"
        );
        let alone = segmented.decode_alone(index, segment.first_frame);
        worst = worst.max(difference(&alone, expected));
    }
    assert_eq!(sequential.position(), info.frames);

    // Only the prerolls and the manifest add to the size. Short songs also need some bytes for
    // headers.
    let bytes = std::fs::metadata(path).expect("a file").len() as usize;
    assert!(
        segmented.bytes() <= bytes + bytes / 16 + 4096,
        "{name}: {} of {bytes}",
        segmented.bytes()
    );
    assert!(worst <= bound, "{name}: off by {worst}");
    check_seeks(&segmented, &whole, bound, &name.to_string());
    segmented
}

/// Checks that the manifest matches the song and its segments.
pub fn check_manifest(segmented: &Segmented, info: &SongInfo) {
    let manifest = &segmented.manifest;
    assert_eq!(manifest.frames(), info.frames);
    assert_eq!(manifest.sample_rate(), info.sample_rate);
    assert_eq!(manifest.channels(), info.channels);
    let segmenter = if manifest.codec() == "mp3" { SEGMENTER + 1 } else { SEGMENTER };
    assert_eq!(manifest.segmenter(), segmenter);
    assert!(manifest.codec().starts_with(&info.codec), "{} {}", manifest.codec(), info.codec);
    assert_eq!(manifest.segments().len(), segmented.segments.len());

    let mut next = 0;
    for (segment, bytes) in manifest.segments().iter().zip(&segmented.segments) {
        assert_eq!(segment.first_frame, next);
        assert!(segment.frames <= u64::from(SEGMENT_SECS_MAX * info.sample_rate));
        assert!(bytes.len() <= SEGMENT_BYTES_MAX);
        assert_eq!(segment.hash, *blake3::hash(bytes).as_bytes());
        next = segment.end();
    }
    assert_eq!(next, info.frames);

    let wire = manifest.encode();
    assert!(wire.len() <= 64 + manifest.extra_data().len() + 43 * segmented.segments.len());
    assert_eq!(Manifest::decode(&wire).as_ref(), Ok(&**manifest));
    for (frame, index) in
        [(0, Some(0)), (next - 1, Some(segmented.segments.len() - 1)), (next, None)]
    {
        assert_eq!(manifest.segment_at(frame), index);
    }
}

/// Seeks back and forth between the ends and the middle of two random segments.
fn check_seeks(segmented: &Segmented, whole: &[f32], bound: f32, name: &str) {
    let frames = segmented.manifest.frames();
    let mut state = 12_345u64;
    for _ in 0..2 {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let frame = (state >> 20) % frames;
        let index = segmented.manifest.segment_at(frame).expect("a frame of the song");
        let segment = segmented.manifest.segments()[index];
        let alone = segmented.decode_alone(index, segment.first_frame);
        let expected = &whole[segment.first_frame as usize * 2..segment.end() as usize * 2];
        assert!(difference(&alone, expected) <= bound, "{name}: {index}");

        let mut decoder = segmented.decoder();
        decoder.take(index, segmented.segments[index].clone()).expect("it was just cut");
        for frame in [frame, segment.end() - 1, segment.end(), segment.first_frame, frame] {
            decoder.seek(frame);
            assert_eq!(decoder.position(), frame);
            let from = (frame - segment.first_frame) as usize * 2;
            assert!(read_rest(&mut decoder) == alone[from..], "{name} at {frame}");
        }
    }
}
