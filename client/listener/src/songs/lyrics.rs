//! The lyrics in an `.lrc` file beside a song that is uploaded. Nodes read those in its tags
//! themselves.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use jam_files::cue;
use jam_files::lyrics::{BYTES_MAX, Line, Lyrics, LyricsError, sidecars_among};
use jam_media::SECTORS_PER_SEC;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::AttachLyricsRequest;
use jam_proto::wire::v1::lyrics_client::LyricsClient;

use super::locate::names_in;
use crate::net::connection::ClusterConnection;
use crate::print::text;

/// A lyrics file.
pub struct Sidecar {
    /// Its path, for messages.
    path: String,
    /// The text to send, or why there is none.
    text: Result<String, String>,
}

impl Sidecar {
    /// Reads the lyrics file beside a song, if there is one. For a cue `track`, it keeps only that
    /// track's lines. Blocks.
    pub(crate) fn beside(song: &Path, track: Option<&cue::Track>) -> Option<Self> {
        let path = sidecars_among(song, &names_in(song.parent()?))
            .into_iter()
            .find(|path| path.is_file())?;
        let text = read(&path, track).map_err(|error| error.to_string());
        Some(Self { path: text::path(&path), text })
    }

    /// Stores the lyrics with an uploaded song. The error is a warning, since the song plays
    /// without them.
    pub async fn attach(
        &self,
        cluster: &ClusterConnection,
        id: TrackId,
        patience: Duration,
    ) -> Result<(), String> {
        let warning = |why: String| format!("continuing without {}: {why}", self.path);
        let request = AttachLyricsRequest {
            track: id.to_string(),
            text: self.text.clone().map_err(warning)?,
        };

        let mut cluster = cluster.clone();
        cluster.allow_slow_answers();
        cluster.extend(patience);
        let sending = cluster.ask("the lyrics", async |node, _| {
            node.service(LyricsClient::new).attach(request.clone()).await
        });
        sending.await.map(drop).map_err(|failure| warning(failure.to_string()))
    }
}

/// Reads and validates a lyrics file. For a `track` of a disc image, it returns only that track's
/// lines.
fn read(path: &Path, track: Option<&cue::Track>) -> Result<String, Box<dyn std::error::Error>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > BYTES_MAX {
        return Err(LyricsError::TooLong.into());
    }

    let text = jam_files::decode_text(&bytes);
    let lyrics = Lyrics::parse(&text)?;
    let Some(track) = track else { return Ok(text) };

    // The file covers a whole disc image, so the track's lines are cut out of it.
    let ms = |sectors: u32| (u64::from(sectors) * 1000 / u64::from(SECTORS_PER_SEC)) as u32;
    let end = if track.end == 0 { u32::MAX } else { ms(track.end) };
    let line =
        |Line { start_ms, text }| format!("[0:{}.{:03}]{text}", start_ms / 1000, start_ms % 1000);
    let lines: Vec<_> = lyrics.excerpt(ms(track.start)..end).lines.into_iter().map(line).collect();
    Ok(lines.join("\n"))
}
