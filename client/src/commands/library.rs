//! The commands of the library.

mod browse;
mod keep;
mod lyrics;
mod manage;
pub(super) mod regions;
pub(super) mod search;
mod status;

pub(super) use self::browse::show_pages;
use crate::common::room_library;
use crate::error::Failure;
use crate::options::{CatalogVerb, LibraryVerb, Options};
use crate::print::output::Output;

pub(super) async fn run(
    options: &Options,
    verb: CatalogVerb,
    output: Output,
) -> Result<(), Failure> {
    match verb {
        CatalogVerb::Songs(args) => browse::list(options, "song", args, output).await,
        CatalogVerb::Albums(args) => browse::list(options, "album", args, output).await,
        CatalogVerb::Artists(args) => browse::list(options, "artist", args, output).await,
        CatalogVerb::Genres(args) => browse::list(options, "genre", args, output).await,
        CatalogVerb::Lyrics { words } => Box::pin(lyrics::show(options, &words, output)).await,
        CatalogVerb::Region(args) => Box::pin(regions::run(options, args, output)).await,
        CatalogVerb::Library(verb) => match verb {
            LibraryVerb::Status => status::status(options, output).await,
            LibraryVerb::List(args) => browse::list(options, "song", args, output).await,
            LibraryVerb::Scan { source, wait } => status::scan(options, source, wait, output).await,
            LibraryVerb::Add { paths } => keep::add(options, &paths, output).await,
            LibraryVerb::Share { ids } => keep::share(options, &ids, output).await,
            LibraryVerb::Remove { ids } => manage::remove(options, &ids, output).await,
            LibraryVerb::Source(args) => manage::source(options, args, output).await,
            LibraryVerb::Budget { size } => manage::budget(options, size, output).await,
            LibraryVerb::Stop { number } => room_library::stop(options, number, output).await,
        },
    }
}
