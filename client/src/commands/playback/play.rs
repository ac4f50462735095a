//! `jam play`: the room, one of its songs, files, or something of the library.

use std::path::PathBuf;

use futures_util::FutureExt;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::order::RowId;

use crate::commands::queue::add::words::{Meaning, search_advice};
use crate::commands::queue::add::{files, items};
use crate::common::edit::Editor;
use crate::common::order_editor::OrderEditor;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{AddItems, Entries, Options, PlayItems};
use crate::print::output::Output;

pub(crate) async fn play(
    options: &Options,
    words: &[String],
    output: Output,
) -> Result<(), Failure> {
    let (named, rest) = split_room(options, words, true).await?;
    let has_room = named.is_some();
    let target = async || match named {
        Some(target) => Ok(target),
        None => Target::find_to_play(options).await,
    };
    match (rest, rest.first().and_then(|word| entry(word))) {
        ([], _) => Editor::of(options, target().await?, output).play().await,
        ([word], Some(entry)) => {
            let jumped = Editor::of(options, target().await?, output).jump(entry).await;
            jumped.map_err(|failure| with_search_advice(failure, word))
        }
        ([row], _) if RowId::parse(row).is_some() => {
            OrderEditor { options, target: target().await?, output }.play(row).await
        }
        _ => {
            let words = selection(options, rest, has_room)?;
            let mut args = AddItems::default();
            args.flags.now = true;
            Box::pin(files::add_to(options, target().await?, &words, args, output)).await
        }
    }
}

/// `jam play` with a flag.
pub(crate) async fn play_items(
    options: &Options,
    PlayItems { words, mut flags }: PlayItems,
    output: Output,
) -> Result<(), Failure> {
    let (named, rest) = split_room(options, &words, false).await?;
    match rest {
        [] => flags.all |= flags.selections() == 0,
        _ if flags.selections() > 0 => {
            return Err(Failure::Usage("give either words, --find, --item or --all".to_owned()));
        }
        [word] if entry(word).is_some() || RowId::parse(word).is_some() => {
            return Err(Failure::Usage(format!(
                "an entry of the queue can't be shuffled; `jam play --find {word} --shuffle` searches the library"
            )));
        }
        _ => {}
    }
    let words = selection(options, rest, named.is_some())?;
    let target = match named {
        Some(target) => target,
        None => Target::find_to_play(options).await?,
    };
    flags.now = true;
    let args = AddItems { flags, ..AddItems::default() };
    match words.is_empty() {
        true => items::add(options, target, &args, output).boxed_local().await,
        false => files::add_to(options, target, &words, args, output).boxed_local().await,
    }
}

/// The words as `jam add` takes them. Fails if they need a search whose result nobody would see.
fn selection(options: &Options, rest: &[String], has_room: bool) -> Result<Vec<PathBuf>, Failure> {
    let words: Vec<PathBuf> = rest.iter().map(PathBuf::from).collect();
    if words.is_empty() || Meaning::of(&words) != Meaning::Search || options.may_guess() {
        return Ok(words);
    }
    let typed = rest.join(" ");
    let room = if has_room { "" } else { "room of yours, " };
    Err(Failure::Usage(format!(
        "'{}' is not a {room}file, entry number or id; {}",
        typed.escape_debug(),
        search_advice(&words, true)
    )))
}

/// The number may be a title. It starts no search, since a stale entry number would then replace the room's list.
fn with_search_advice(failure: Failure, number: &str) -> Failure {
    if failure.code() != ErrorCode::EntryUnknown {
        return failure;
    }
    let advice = search_advice(&[PathBuf::from(number)], true);
    Failure::refused(ErrorCode::EntryUnknown, format!("{failure}. If it is a title, {advice}"))
}

/// The room that the first word names, if any, and the other words.
async fn split_room<'a>(
    options: &Options,
    words: &'a [String],
    allows_prefix: bool,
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
    let target = Target::find_if_room(options, &words[0], allows_prefix && may_be_prefix).await?;
    let rest = &words[usize::from(target.is_some())..];
    Ok((target, rest))
}

fn entry(word: &str) -> Option<EntryId> {
    Entries::parse(word).ok().and_then(Entries::only)
}
