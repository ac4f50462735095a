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

/// The queue of the default room, each song with its number, if the cluster tells it in time. For a
/// shell's completions.
pub fn queue_within(options: &Options, limit: Duration) -> Option<Vec<(EntryId, String)>> {
    let runtime = Builder::new_current_thread().enable_all().build().ok()?;
    let looking = async {
        let view = View::of(&mut Target::find(&options.logged_in(), None).await?).await?;
        let queue = view.room.queue_at(view.settled());
        Ok(queue.iter().map(|entry| (entry.id, text::entry_song(entry))).collect())
    };
    let looked: Result<_, Failure> =
        runtime.block_on(async { timeout(limit, looking).await }).ok()?;
    looked.ok()
}
