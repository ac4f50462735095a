//! The forms in which a song is relayed other than the original. All of this blocks.

use bytes::Bytes;
use jam_files::convert::Ffmpeg;
use jam_media::{Mp3, OggOpus, Source, Wav};
use jam_proto::phrase::Phrased;
use jam_proto::wire::peer::v1::{SoundChunk, SoundRequest};

use crate::library::details::LIMITS;
use crate::library::sources::prepare::Failure;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Form {
    Opus { kbps: u32, start_secs: u32 },
    Mp3 { kbps: u32, start_secs: u32 },
    Wav { start_secs: u32 },
}

pub(super) enum Encoder {
    Opus(Box<OggOpus>),
    Mp3(Box<Mp3>, Ffmpeg),
    Wav(Box<Wav>),
}

impl Form {
    /// `None`: the original.
    pub fn of(request: &SoundRequest) -> Option<Self> {
        let start_secs = request.start_secs;
        match (request.kbps, request.mp3_kbps) {
            (0, 0) => request.lossless.then_some(Self::Wav { start_secs }),
            (0, kbps) => Some(Self::Mp3 { kbps, start_secs }),
            (kbps, _) => Some(Self::Opus { kbps, start_secs }),
        }
    }

    pub fn open(self, song: Source) -> Result<Encoder, Failure> {
        Ok(match self {
            Self::Opus { kbps, start_secs } => {
                Encoder::Opus(OggOpus::open(song, LIMITS, kbps, start_secs)?.into())
            }
            Self::Mp3 { kbps, start_secs } => {
                let missing = "MP3 needs ffmpeg; install it on the node that has this song";
                // MP3 encoding writes no file, so any scratch folder will do.
                let ffmpeg = Ffmpeg::find(&std::env::temp_dir());
                let ffmpeg = ffmpeg.ok_or_else(|| Failure::Temporary(Phrased::other(missing)))?;
                Encoder::Mp3(Mp3::open(song, LIMITS, kbps, start_secs)?.into(), ffmpeg)
            }
            Self::Wav { start_secs } => Encoder::Wav(Wav::open(song, LIMITS, start_secs)?.into()),
        })
    }
}

impl Encoder {
    /// A chunk without its tag.
    pub fn read(&mut self, offset: u64, length: usize) -> Result<SoundChunk, Failure> {
        let (media_type, total, block) = match self {
            Self::Opus(opus) => ("audio/ogg", opus.bytes(), opus.read_at(offset)?),
            // The first read runs ffmpeg even if it wants no data, so that one which can't encode
            // fails before a response begins.
            Self::Mp3(mp3, _) if length == 0 && mp3.has_encoded() => {
                ("audio/mpeg", mp3.bytes(), &[][..])
            }
            Self::Mp3(mp3, ffmpeg) => {
                let encode = |samples: &[f32], kbps| ffmpeg.encode_mp3(samples, kbps);
                ("audio/mpeg", mp3.bytes(), mp3.read_at(offset, &encode)?)
            }
            Self::Wav(wav) => ("audio/wav", wav.bytes(), wav.read_at(offset)?),
        };

        let data = Bytes::copy_from_slice(&block[..length.min(block.len())]);
        Ok(SoundChunk { data, total, media_type: media_type.to_owned(), tag: 0 })
    }
}
