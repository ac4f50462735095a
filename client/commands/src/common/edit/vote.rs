//! A vote to skip the current song.

use jam_listener::error::Failure;
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::playing::{Playing, Sound};
use jam_proto::room::Action;

use super::{Edit, Editor, nothing_current, song_of};
use crate::common::view::View;

impl Editor<'_> {
    /// `jam vote`. With `entry`, it votes only if that entry is current.
    pub(crate) async fn vote(&mut self, entry: Option<EntryId>) -> Result<(), Failure> {
        let vote = |view: &View| {
            let entry = entry.or_else(|| view.playing().sound.id());
            let entry = entry.ok_or_else(|| nothing_current(view, "vote on"))?;
            let sound = Sound::with_id(&view.room, entry);
            let song = name(&sound).unwrap_or_else(|| song_of(entry, None));
            Edit::new(Command::Vote { entry, present: 0 }, format!("voted to skip {song}"))
        };
        let (settled, mut done) = self.settle(&format!("vote {entry:?}"), "voted", vote).await?;

        // The vote counts, whether or not the tally can be read.
        if let Ok(view) = View::of(&mut self.target).await
            && view.room.revision().0 == settled.reply.revision
        {
            let current = Playing::settled(&view.room, view.now()).sound.id();
            let votes = current.map(|id| view.room.votes(id));
            let is_skipped = view.room.last_action().is_some_and(|last| {
                last.what == Action::Skipped && last.at.0 == settled.reply.effective_at
            });
            let outcome = match votes.filter(|votes| !votes.voters.is_empty()) {
                Some(votes) => format!(": {}", text::tally(votes.voters.len(), votes.needed)),
                None if is_skipped => "; skipped by vote".to_owned(),
                None => "; the song is no longer playing".to_owned(),
            };
            done.push_str(&outcome);
        }
        self.show(&settled, done);
        Ok(())
    }
}
