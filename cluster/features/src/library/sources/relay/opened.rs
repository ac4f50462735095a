//! A song that is being relayed, and its encoders. All of this blocks.

use std::collections::VecDeque;
use std::sync::Arc;

use jam_engine::disk::temp_file::TempFile;
use jam_media::{HEAD_BYTES, song_type};
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::peer::v1::{SoundChunk, SoundRequest};
use jam_world::{Cursor, File};

use super::encoder::{Encoder, Form};
use crate::library::sources::prepare::Failure;

const ENCODERS_MAX: usize = 3;

pub(super) struct Opened {
    file: Arc<dyn File>,
    bytes: u64,
    media_type: &'static str,
    /// The most recently used encoder is at the back.
    encoders: VecDeque<(Form, Encoder)>,
    /// Must outlive `file`.
    _scratch: Option<TempFile>,
}

impl Opened {
    /// `codec` is that of the song before any conversion.
    pub fn new(
        file: Arc<dyn File>,
        scratch: Option<TempFile>,
        codec: &str,
    ) -> Result<Self, Failure> {
        let bytes = file.len()?;
        let mut head = vec![0; bytes.min(HEAD_BYTES as u64) as usize];
        file.read_exact_at(&mut head, 0)?;

        let media_type = song_type(&head, if head.starts_with(b"fLaC") { "flac" } else { codec });
        // Apps compare the whole value with the types that they know.
        let media_type = media_type.split(';').next().unwrap_or(media_type);
        Ok(Self { file, bytes, media_type, encoders: VecDeque::new(), _scratch: scratch })
    }

    /// The answer to a request, without its tag.
    pub fn read(&mut self, request: &SoundRequest) -> Result<SoundChunk, Failure> {
        let length = CHUNK_BYTES_MAX.min(request.length as usize);
        if let Some(form) = Form::of(request) {
            return self.encode(form, request.offset, length);
        }

        let left = self.bytes.saturating_sub(request.offset);
        let mut data = vec![0; left.min(length as u64) as usize];
        self.file.read_exact_at(&mut data, request.offset)?;
        let media_type = self.media_type.to_owned();
        Ok(SoundChunk { data: data.into(), total: self.bytes, media_type, tag: 0 })
    }

    fn encode(&mut self, form: Form, offset: u64, length: usize) -> Result<SoundChunk, Failure> {
        let known = self.encoders.iter().position(|(open_form, _)| *open_form == form);
        let mut encoder = match known.and_then(|at| self.encoders.remove(at)) {
            Some((_, encoder)) => encoder,
            None => form.open(jam_media::source(Cursor::new(self.file.clone()), self.bytes))?,
        };
        let chunk = encoder.read(offset, length)?;

        if self.encoders.len() >= ENCODERS_MAX {
            self.encoders.pop_front();
        }
        self.encoders.push_back((form, encoder));
        Ok(chunk)
    }
}
