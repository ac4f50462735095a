//! Queues the songs that the cluster holds, and prints them in the order in which they play.

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::upload::Uploaded;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::QueueReply;
use serde_json::{Value, json};

use super::{Adding, Song};
use crate::common::room_library;

/// A song that has been queued.
pub(super) enum Queued {
    Track(Box<QueuedTrack>),
    Item(Box<QueueReply>),
}

pub(super) struct QueuedTrack {
    pub id: TrackId,
    pub uploaded: Uploaded,
    /// Its id in the library, if its file is in a music folder.
    pub song: Option<String>,
    pub entry: u64,
    /// Whether the previous run of the command has queued it.
    pub is_earlier: bool,
}

impl Adding<'_> {
    /// Queues and prints a song, and returns its entry. It returns `None` if the song was refused,
    /// and records that failure.
    pub(super) async fn queue_and_show(
        &mut self,
        plan: &Plan,
        index: usize,
        song: Song<'_>,
    ) -> Result<Option<u64>, Failure> {
        let Some(queued) = self.try_queue(plan, index, song).await? else { return Ok(None) };
        self.show(&queued);
        Ok(Some(queued.entry()))
    }

    /// Queues songs that each go right after the current one, the last song first. Returns the new
    /// entry that plays first.
    pub(super) async fn queue_backwards(
        &mut self,
        plan: &Plan,
        songs: Vec<(usize, Song<'_>)>,
    ) -> Result<Option<u64>, Failure> {
        let mut done = Vec::new();
        let mut outcome = Ok(());
        for (index, song) in songs.into_iter().rev() {
            match self.try_queue(plan, index, song).await {
                Ok(queued) => done.extend(queued),
                Err(failure) => {
                    outcome = Err(failure);
                    break;
                }
            }
        }

        // The songs that were queued before a failure are printed too.
        for queued in done.iter().rev() {
            self.show(queued);
        }
        outcome.map(|()| done.last().map(Queued::entry))
    }

    /// Queues a song. If only this song fails, it records the failure and returns `None`.
    async fn try_queue(
        &mut self,
        plan: &Plan,
        index: usize,
        song: Song<'_>,
    ) -> Result<Option<Queued>, Failure> {
        let queued = match song {
            Song::Uploaded(song) => self.queue(*song).await,
            Song::Item(item) => self.queue_item(index, item).await,
        };

        match queued {
            Ok(queued) => Ok(Some(queued)),
            Err(failure) => {
                self.record_failure(&plan.files[index], failure, plan.files.len())?;
                Ok(None)
            }
        }
    }

    fn show(&self, queued: &Queued) {
        self.progress.suspend(|| match queued {
            Queued::Track(track) => self.output.show(|| track.json(), || track.text()),
            Queued::Item(reply) => room_library::show_queued(reply, self.output),
        });
    }
}

impl Queued {
    fn entry(&self) -> u64 {
        match self {
            Self::Track(track) => track.entry,
            Self::Item(reply) => reply.entry,
        }
    }
}

impl QueuedTrack {
    fn json(&self) -> Value {
        let Uploaded { track, bytes_sent, missing_ms } = &self.uploaded;
        let mut object = json!({
            "entry": self.entry,
            "track": self.id.to_string(),
            "title": track.title,
            "artist": track.artist,
            "frames": track.frames,
            "sample_rate": track.sample_rate,
            "bytes_sent": bytes_sent,
            "missing_ms": missing_ms,
        });
        if let Some(song) = &self.song {
            object["id"] = song.as_str().into();
        }
        object
    }

    fn text(&self) -> String {
        let Uploaded { track, bytes_sent, missing_ms } = &self.uploaded;
        let song = text::song(&track.title, &track.artist);
        let note = match bytes_sent {
            _ if self.is_earlier => "queued by the previous run".to_owned(),
            _ if self.song.is_some() => "from the library".to_owned(),
            0 => "the cluster had it already".to_owned(),
            sent => format!("{} sent", text::bytes(*sent)),
        };
        let missing = match missing_ms {
            0 => String::new(),
            ms => format!("; the last {ms} ms are missing"),
        };
        format!("{:>4}  {song}  ({note}{missing})", self.entry)
    }
}
