//! What a player borrows from the commands of `jam`. They are handed in, since `jam join` is one of
//! them.

use std::fmt;
use std::path::PathBuf;

use futures_util::future::LocalBoxFuture;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;

use crate::controls::{Edit, Submit};

#[derive(Clone, Copy)]
pub struct Commands {
    /// For the keys of the live line.
    pub keys: fn(&Options, Target) -> Edit<'_>,
    /// For the edits of the full screen.
    pub submit: fn(&Options, Target) -> Submit<'_>,
    pub line: CommandLine,
}

/// Makes the jobs of the full screen.
#[derive(Clone, Copy)]
pub struct CommandLine {
    /// Reads what is typed behind `:`. The error is a sentence about what is wrong with it.
    pub read: fn(&str) -> Result<Asked, String>,
    /// Extends the last word. Returns the line, and the candidates for that word.
    pub complete: fn(&str) -> (String, Vec<String>),
    /// `jam add` for files and folders. The flag is `--next`.
    pub add_files: fn(Vec<PathBuf>, bool) -> Job,
    /// The same for ids of the library.
    pub add_items: fn(Vec<String>, bool) -> Job,
}

/// What a line asks for.
#[derive(Debug)]
pub enum Asked {
    Run(Job),
    /// To read this help.
    Help(String),
    Quit,
}

/// A command that is ready to run beside the screen.
pub struct Job {
    pub kind: JobKind,
    pub changes_something: bool,
    pub run: Start,
}

pub type Start = Box<dyn FnOnce(&Options) -> LocalBoxFuture<'_, Result<(), Failure>> + Send>;

impl fmt::Debug for Job {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Job").field("kind", &self.kind).finish_non_exhaustive()
    }
}

/// Decides how the screen shows a command's result, and how it undoes the command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobKind {
    AddFiles,
    AddItems,
    /// It may add songs of the library, and prints what it has done.
    MayAdd,
    Remove,
    Clear,
    Seek,
    Back,
    /// Any other command whose events show all that it does.
    Control,
    /// Its only line is a link.
    Invite,
    /// It has no undo.
    Other,
}
