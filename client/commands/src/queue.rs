//! The commands that show and edit a room's queue.

pub(crate) mod add;
pub(crate) mod clear;
pub(crate) mod export;
pub(crate) mod history;
pub(crate) mod list;
mod listing;
pub(crate) mod move_row;
pub(crate) mod note;
pub(crate) mod remove;
pub(crate) mod shuffle;
mod titles;
pub(super) mod upvote;

use std::time::Duration;

use jam_proto::ids::EntryId;
use tokio::runtime::Builder;
use tokio::time::timeout;

use crate::common::view::View;
use crate::error::Failure;
use crate::options::Options;
use crate::options::target::Target;
use crate::print::text;

/// The queue of the default room, each song with its number, if the cluster tells it in time. For a shell's completions.
pub(crate) fn queue_within(options: &Options, limit: Duration) -> Option<Vec<(EntryId, String)>> {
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
