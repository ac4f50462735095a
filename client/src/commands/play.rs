//! `jam play`: the room, or one song of its queue now.

use jam_proto::ids::EntryId;

use super::edit::Editor;
use crate::cli::target::Target;
use crate::cli::{Entries, Options};
use crate::error::Failure;
use crate::print::output::Output;

pub(super) async fn play(
    options: &Options,
    words: &[String],
    output: Output,
) -> Result<(), Failure> {
    match words {
        [] => Editor::open(options, None, output).await?.play().await,
        [word] if entry(word).is_ok() => {
            // A room may be called so as well.
            let (target, _) = Target::find_in(options, words, |word| entry(word).is_ok()).await?;
            Editor::of(options, target, output).jump(entry(word)?).await
        }
        [room] => Editor::open(options, Some(room), output).await?.play().await,
        [room, word, ..] => {
            let entry = entry(word)?;
            Editor::open(options, Some(room), output).await?.jump(entry).await
        }
    }
}

fn entry(word: &str) -> Result<EntryId, Failure> {
    let only = Entries::parse(word).ok().and_then(Entries::only);
    only.ok_or_else(|| {
        let word = word.escape_debug();
        Failure::Usage(format!("'{word}' must be an entry number from `jam queue`, such as 3"))
    })
}
