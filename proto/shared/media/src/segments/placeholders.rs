//! Placeholders, which complete the manifest of a song that is still being cut.
//!
//! Their hash is the number of real segments, followed by zeros. So every player can decode such a
//! manifest. When it asks for a placeholder, the node sees from the hash whether it has a newer
//! manifest.

use super::{Manifest, SegmentInfo, frames_max};

const COUNT_BYTES: usize = size_of::<u64>();

impl SegmentInfo {
    /// Whether it stands for a part of the song that has not been cut yet.
    pub fn is_placeholder(&self) -> bool {
        self.hash[COUNT_BYTES..].iter().all(|byte| *byte == 0)
    }
}

impl Manifest {
    /// The number of segments before the placeholders.
    pub fn real_segments(&self) -> usize {
        self.segments.partition_point(|segment| !segment.is_placeholder())
    }

    /// Covers the frames after the last segment with placeholders of that segment's size.
    pub(super) fn fill_with_placeholders(&mut self) {
        let mut hash = [0; 32];
        hash[..COUNT_BYTES].copy_from_slice(&(self.segments.len() as u64).to_le_bytes());
        let last = self.segments.last().copied();
        let bytes = last.map_or(0, |segment| segment.bytes);

        let mut first_frame = last.map_or(0, |segment| segment.end());
        while first_frame < self.frames {
            let frames = (self.frames - first_frame).min(frames_max(self.sample_rate()));
            self.segments.push(SegmentInfo { hash, bytes, first_frame, frames, preroll_frames: 0 });
            first_frame += frames;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use crate::{GradualCut, Limits, Manifest, Refusal, Source, cut, inspect, source};

    const TUNE: &[u8] = include_bytes!("../../../../../docs/tunes/lantern-street.mp3");

    fn open() -> Source {
        source(Cursor::new(TUNE), TUNE.len() as u64)
    }

    #[test]
    fn a_growing_manifest_is_valid_at_each_step_and_ends_as_that_of_the_whole_song() {
        let song = inspect(open(), Limits { secs_max: 600 }).expect("a song");
        let whole = cut(open(), song.frames, song.sample_rate, |_, _| Ok::<_, Refusal>(()));
        let whole = whole.expect("it can be cut");
        assert_eq!(whole.real_segments(), whole.segments().len());

        let mut gradual = GradualCut::new(open(), song.frames, song.sample_rate).expect("a song");
        let mut last_hashes = Vec::new();
        while let Some(bytes) = gradual.next_segment().expect("it can be cut") {
            let manifest = Manifest::decode(&gradual.manifest().encode()).expect("it is valid");
            let real = manifest.real_segments();
            assert_eq!(real, last_hashes.len() + 1);
            assert_eq!(manifest.segments()[..real], whole.segments()[..real]);
            assert!(manifest.check(real - 1, &bytes).is_ok());

            let last = manifest.segments().last().expect("it has segments").hash;
            assert!(!last_hashes.contains(&last), "the placeholders change with each step");
            last_hashes.push(last);
        }
        assert_eq!(gradual.manifest(), whole);
    }
}
