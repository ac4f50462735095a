//! `jam play`: the room, one of its songs, files, or something of the library.

use std::path::PathBuf;

use jam_proto::ids::EntryId;
use jam_proto::order::RowId;

use super::add::{self, Meaning};
use super::edit::Editor;
use super::reorder::OrderEditor;
use crate::cli::target::Target;
use crate::cli::{AddItems, Entries, Options};
use crate::error::Failure;
use crate::print::output::Output;

pub(super) async fn play(
    options: &Options,
    words: &[String],
    output: Output,
) -> Result<(), Failure> {
    let (named, rest) = split_room(options, words).await?;
    let has_room = named.is_some();
    let target = async || match named {
        Some(target) => Ok(target),
        None => Target::find_to_play(options).await,
    };
    match (rest, rest.first().and_then(|word| entry(word))) {
        ([], _) => Editor::of(options, target().await?, output).play().await,
        ([_], Some(entry)) => Editor::of(options, target().await?, output).jump(entry).await,
        ([row], _) if RowId::parse(row).is_some() => {
            OrderEditor { options, target: target().await?, output }.play(row).await
        }
        _ => {
            let words: Vec<PathBuf> = rest.iter().map(PathBuf::from).collect();
            if Meaning::of(&words) == Meaning::Search && !options.may_guess() {
                let (typed, advice) = (rest.join(" "), add::search_advice(&words, true));
                let room = if has_room { "" } else { "room of yours, " };
                let typed = typed.escape_debug();
                return Err(Failure::Usage(format!(
                    "'{typed}' is not a {room}file, entry number or id; {advice}"
                )));
            }
            let mut args = AddItems::default();
            args.flags.now = true;
            Box::pin(add::add_to(options, target().await?, &words, args, output)).await
        }
    }
}

/// The room that the first word names, if any, and the other words.
async fn split_room<'a>(
    options: &Options,
    words: &'a [String],
) -> Result<(Option<Target>, &'a [String]), Failure> {
    let is_row = |word: &str| RowId::parse(word).is_some();
    let may_be_prefix = match words {
        [] => return Ok((None, words)),
        [word] if entry(word).is_some() => {
            // A room may be called so as well.
            return Ok((Some(Target::find_in(options, words, |_| true).await?.0), words));
        }
        [word] => !is_row(word),
        [_, word] => entry(word).is_some() || is_row(word),
        _ => false,
    };
    let target = Target::find_if_room(options, &words[0], may_be_prefix).await?;
    let rest = &words[usize::from(target.is_some())..];
    Ok((target, rest))
}

fn entry(word: &str) -> Option<EntryId> {
    Entries::parse(word).ok().and_then(Entries::only)
}
