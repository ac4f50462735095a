//! The commands that show and edit a room's queue.

pub mod add;
pub mod clear;
pub mod export;
pub mod history;
pub mod list;
mod listing;
pub mod move_row;
pub mod note;
pub mod remove;
pub mod shuffle;
mod titles;
pub mod upvote;

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use jam_proto::ids::EntryId;
use tokio::runtime::Builder;
use tokio::time::timeout;

use crate::common::view::View;

/// Reads the queue of the default room for a shell's completions, each song with its entry number.
/// A completion can't show an error, so this returns `None` on any failure and after `limit`.
pub fn queue_within(options: &Options, limit: Duration) -> Option<Vec<(EntryId, String)>> {
    let runtime = Builder::new_current_thread().enable_all().build().ok()?;
    let reading = async {
        let options = Options { quiet: true, ..options.logged_in() };
        let mut target = Target::find(&options, None).await?;
        let view = View::of(&mut target).await?;
        let queue = view.room.queue_at(view.settled());
        Ok(queue.iter().map(|entry| (entry.id, text::entry_song(entry))).collect())
    };

    let queue: Result<_, Failure> =
        runtime.block_on(async { timeout(limit, reading).await }).ok()?;
    queue.ok()
}
