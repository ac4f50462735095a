//! Mutes a writer whose bytes prove `--format` wrong. The live sound goes on, and the writer keeps
//! its reader.

use std::io::Read;

use jam_sender::{Feed, Format, Pcm, SourceError};
use tokio::sync::watch;

/// Why the source is muted. It is empty while the source plays.
pub(super) type MuteReason = watch::Sender<String>;

/// Copies one writer's sound into `feed`. If it had to be muted, this returns the reason.
pub(super) fn copy(
    mut reader: impl Read,
    format: Option<Format>,
    feed: &mut Feed,
    reason: &MuteReason,
) -> Result<Option<SourceError>, SourceError> {
    match (Pcm::new(format).copy(&mut reader, feed), format) {
        (Err(error), Some(format)) if error.is_wrong_format() => {
            reason.send_replace(error.to_string());
            format.copy_muted(reader, feed)?;
            Ok(Some(error))
        }
        (outcome, _) => outcome.map(|()| None),
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::live::Kind;
    use jam_sender::Sender;

    use super::*;

    #[test]
    fn a_wrong_writer_is_muted_with_the_reason_and_read_to_its_end() {
        let sender = Sender::new(Kind::Pipe, 2500);
        let reason = MuteReason::new(String::new());
        let bytes = [&b"OggS\0"[..], &[1; 12_000][..]].concat();
        let mut reader = bytes.as_slice();

        let muted = copy(&mut reader, "48000:16:2".parse().ok(), &mut sender.feed(), &reason);
        assert!(matches!(muted, Ok(Some(SourceError::NotRaw("Ogg")))));
        assert!(reason.borrow().contains("Ogg"));
        assert!(reader.is_empty());
        assert!(sender.written_frames() > 0);
    }
}
