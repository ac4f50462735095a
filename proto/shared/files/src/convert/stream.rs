//! Decodes a radio station's stream with ffmpeg.
//!
//! The stream is untrusted. So the demuxer is fixed to one that follows no references, only the
//! pipes can be opened, and only the decoders that such a stream needs may run.

use std::io;
use std::process::{Child, Command, Stdio};

use jam_media::stream::Foreign;

use super::Ffmpeg;

impl Ffmpeg {
    /// Starts a process that reads the stream from its standard input, and writes WAV to its
    /// standard output.
    ///
    /// # Errors
    /// If the process can't be started.
    pub fn decode_stream(&self, container: Foreign) -> io::Result<Child> {
        let (demuxer, decoders) = match container {
            Foreign::Adts => ("aac", "aac"),
            Foreign::Ogg => ("ogg", "opus,libopus,speex,libspeex,vorbis,flac"),
        };

        Command::new(&self.program)
            .env_remove("FFREPORT")
            .args(["-nostdin", "-max_alloc", "33554432", "-protocol_whitelist", "pipe"])
            // By default ffmpeg analyses 5 s of input before it writes anything.
            .args(["-probesize", "4096", "-analyzeduration", "100000"])
            .args(["-codec_whitelist", decoders, "-threads", "1", "-f", demuxer, "-i", "pipe:0"])
            .args(["-map", "0:a:0", "-map_metadata", "-1", "-ac", "2", "-ar", "48000"])
            .args(["-c:a", "pcm_f32le", "-f", "wav", "pipe:1"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
    }
}
