//! `jam add`: uploads songs to the cluster, and adds them to a room's queue.

mod dry_run;
pub(crate) mod files;
pub(crate) mod items;
mod wildcards;
pub(crate) mod words;

use std::io;
use std::path::PathBuf;

use clap::Args;
use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_screen::commands::JobKind;

use self::files::add_files;
use self::words::{Meaning, search_advice};
use crate::common::add_items::{AddItems, ItemFlags};
use crate::common::run::{Context, Run};

/// Add songs to the queue: files, folders, playlists and URLs, or from the library
#[derive(Args, Debug)]
#[command(
    override_usage = "jam add [OPTIONS] [ROOM] <FILE|URL|ID|WORDS>...\n       jam add [OPTIONS] [ROOM] <--find <WORDS>|--item <ID>|--all>",
    after_help = "Examples:\n  jam add song.flac\n  jam add ABCD-EFGH-JKMN --next song.mp3 album/\n  jam add party.m3u8 --dry-run\n  jam add https://example.com/song.mp3\n  jam add blue monday\n  jam add --find \"blue monday\"\n  jam add --item song-17 --next\n  jam add --all --shuffle"
)]
pub struct AddArgs {
    /// Audio files or their URLs, folders, M3U playlists, ids of the library or, at a terminal,
    /// words to search for. A room may come before them
    #[arg(required_unless_present_any = ["find", "item", "all"], value_name = "FILE", value_hint = clap::ValueHint::AnyPath)]
    pub words: Vec<PathBuf>,
    /// Add them right after the current song, not at the end
    #[arg(long)]
    pub next: bool,
    /// Only print what would be added, and how much of it would be sent
    #[arg(long)]
    pub dry_run: bool,
    /// Take the song of each link from its web page, with the program yt-dlp
    #[arg(long)]
    pub yt_dlp: bool,
    #[command(flatten)]
    pub flags: ItemFlags,
}

impl Run for AddArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        add(options, self.into(), output).boxed_local().await
    }

    fn changes_something(&self) -> bool {
        !self.dry_run
    }

    fn on_screen(&self) -> Option<JobKind> {
        if self.dry_run {
            return Some(JobKind::Other);
        }
        let has_flags = self.flags.selections() > 0 || self.flags.now || self.flags.shuffle;
        Some(if has_flags { JobKind::AddItems } else { JobKind::AddFiles })
    }

    fn check_usage(&self) -> Result<(), &'static str> {
        if self.next && self.flags.now {
            return Err("give either --next or --now");
        }
        match self.flags.selections() {
            0 if !self.words.is_empty() => Ok(()),
            0 | 2.. => Err("give either files, --find, --item or --all"),
            1 if self.words.len() > 1 => {
                Err("add files and songs of the library with separate commands")
            }
            1 => Ok(()),
        }
    }
}

impl From<AddArgs> for AddItems {
    fn from(AddArgs { words, next, dry_run, yt_dlp, flags }: AddArgs) -> Self {
        if flags.selections() == 0 {
            return Self { room: None, words, next, dry_run, yt_dlp, flags };
        }

        // A flag names the songs, so a word can only be the room.
        let room = words.first().map(|word| word.to_string_lossy().into_owned());
        Self { room, words: Vec::new(), next, dry_run, yt_dlp, flags }
    }
}

async fn add(options: &Options, mut args: AddItems, output: Output) -> Result<(), Failure> {
    let words = std::mem::take(&mut args.words);
    if words.is_empty() {
        let target = Target::find(options, args.room.as_deref()).await?;
        return items::add(options, target, &args, output).await;
    }

    let (target, words) = Target::find_in(options, &words, |word| word.exists()).await?;
    if words.is_empty() {
        return Err(Failure::Usage("say which files, folders or songs to add".into()));
    }
    add_to(options, target, words, args, output).await
}

/// Adds the files, ids or search results that `words` name, with the flags of `args`.
pub(crate) async fn add_to(
    options: &Options,
    target: Target,
    words: &[PathBuf],
    mut args: AddItems,
    output: Output,
) -> Result<(), Failure> {
    let words = &if cfg!(windows) { wildcards::expand(words) } else { words.to_vec() };

    match Meaning::of(words) {
        Meaning::Files => return add_files(options, target, words, &args, output).await,
        Meaning::Ids => args.flags.item = words::texts(words),
        Meaning::Search if options.may_guess() => args.flags.find = words::texts(words),
        Meaning::Search => {
            let verb = if args.flags.now { "play" } else { "add" };
            let why = format!("there is no such file; {}", search_advice(words, verb));
            let what = format!("can't read {}", text::path(&words[0]));
            return Err(Failure::local(what, io::Error::new(io::ErrorKind::NotFound, why)));
        }
    }
    items::add(options, target, &args, output).await
}
