//! A vote to skip the current song.

use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::room::Action;

use super::current::live_named;
use super::{Edit, Editor, nothing_current, song_of};
use crate::common::view::View;
use crate::error::Failure;
use crate::print::text;

impl Editor<'_> {
    /// `jam vote`; `entry`: only if this one is current.
    pub(crate) async fn vote(&mut self, entry: Option<EntryId>) -> Result<(), Failure> {
        let vote = |view: &View| {
            if let Some(live) = live_named(view, entry) {
                let done = format!("voted to skip {}", text::clean(&live.name));
                return Edit::new(Command::Vote { entry: live.stream, present: 0 }, done);
            }
            let entry = entry
                .or_else(|| Some(view.current().entry?.id))
                .ok_or_else(|| nothing_current(view, "vote on"))?;
            let song = song_of(entry, view.room.entry(entry));
            Edit::new(Command::Vote { entry, present: 0 }, format!("voted to skip {song}"))
        };
        let (settled, mut done) = self.settle(&format!("vote {entry:?}"), "voted", vote).await?;
        // The vote counts, whether or not the tally can be read.
        if let Ok(view) = View::of(&mut self.target).await
            && view.room.revision().0 == settled.reply.revision
        {
            let song = view.room.at(view.settled()).entry.map(|entry| entry.id);
            let current = view.room.current_live().map(|live| live.stream).or(song);
            let votes = current.map(|id| view.room.votes(id));
            let is_skipped = view.room.last_action().is_some_and(|last| {
                last.what == Action::Skipped && last.at.0 == settled.reply.effective_at
            });
            done += &match votes.filter(|votes| !votes.voters.is_empty()) {
                Some(votes) => format!(": {}", text::tally(votes.voters.len(), votes.needed)),
                None if is_skipped => "; skipped by vote".to_owned(),
                None => "; the song is no longer playing".to_owned(),
            };
        }
        self.show(&settled, done);
        Ok(())
    }
}
