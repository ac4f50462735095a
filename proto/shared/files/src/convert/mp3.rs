//! Encodes MP3 with ffmpeg. It gets only raw samples, so it parses nothing of a song, which may be
//! an upload.

use std::io::{self, Read, Write};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::Ffmpeg;

/// A block of a stream that takes longer comes too late to be played.
const TIME_LIMIT: Duration = Duration::from_secs(20);

impl Ffmpeg {
    /// Encodes interleaved stereo at 48 kHz, as [`jam_media::Mp3`] needs it.
    ///
    /// # Errors
    /// If ffmpeg lacks libmp3lame, fails, or takes more than 20 s.
    pub fn encode_mp3(&self, samples: &[f32], kbps: u32) -> io::Result<Vec<u8>> {
        let mut child = Command::new(&self.program)
            .env_remove("FFREPORT")
            .args(["-nostdin", "-protocol_whitelist", "pipe"])
            .args(["-f", "f32le", "-ar", "48000", "-ac", "2", "-i", "pipe:0"])
            .args(["-c:a", "libmp3lame", "-b:a", &format!("{kbps}k"), "-reservoir", "0"])
            .args(["-write_xing", "0", "-id3v2_version", "0", "-f", "mp3", "pipe:1"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let mut input = child.stdin.take().expect("stdin is piped");
        let mut output = child.stdout.take().expect("stdout is piped");

        let bounded = samples
            .iter()
            .map(|sample| if sample.is_nan() { 0.0 } else { sample.clamp(-1.0, 1.0) });
        let bytes: Vec<[u8; 4]> = bounded.map(f32::to_le_bytes).collect();
        // If this fails, ffmpeg has ended, and its status says so.
        thread::spawn(move || input.write_all(bytes.as_flattened()));

        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            let mut mp3 = Vec::new();
            sender.send(output.read_to_end(&mut mp3).map(|_| mp3))
        });

        let Ok(mp3) = receiver.recv_timeout(TIME_LIMIT) else {
            child.kill()?;
            child.wait()?;
            return Err(io::Error::other("ffmpeg encodes MP3 too slowly"));
        };
        if !child.wait()?.success() {
            return Err(io::Error::other("ffmpeg can't encode MP3; install one with libmp3lame"));
        }
        mp3
    }
}
