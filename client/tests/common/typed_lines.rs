//! The lines that tests of the full screen type after `:`, and how `jam` parses them.
//!
//! The screen knows no command, so its tests answer from these tables. A test of `jam-client`
//! checks the tables against the real commands.

use super::JobKind;

/// A command line, or its beginning, and the job that it becomes.
pub struct TypedLine {
    pub line: &'static str,
    pub kind: JobKind,
    pub changes_something: bool,
}

pub const LINES: &[TypedLine] = &[
    TypedLine { line: "add /music/a.mp3", kind: JobKind::AddFiles, changes_something: true },
    TypedLine { line: "add a.mp3 b.mp3", kind: JobKind::AddFiles, changes_something: true },
    TypedLine { line: "like", kind: JobKind::MayAdd, changes_something: true },
    TypedLine { line: "mix daily --play", kind: JobKind::Control, changes_something: true },
    TypedLine { line: "play --find Tides", kind: JobKind::Control, changes_something: true },
    TypedLine { line: "play --shuffle", kind: JobKind::Control, changes_something: true },
    TypedLine { line: "play album-3", kind: JobKind::MayAdd, changes_something: true },
    TypedLine { line: "play song-2", kind: JobKind::MayAdd, changes_something: true },
    TypedLine { line: "play song-7", kind: JobKind::MayAdd, changes_something: true },
    TypedLine { line: "rename Late", kind: JobKind::Other, changes_something: true },
    TypedLine { line: "skip", kind: JobKind::Control, changes_something: true },
    TypedLine { line: "status", kind: JobKind::Other, changes_something: false },
    TypedLine { line: "unlike", kind: JobKind::MayAdd, changes_something: true },
];

/// How the Tab key completes a line.
pub struct Completion {
    pub typed: &'static str,
    pub line: &'static str,
    pub candidates: &'static [&'static str],
}

pub const COMPLETIONS: &[Completion] = &[
    Completion { typed: "see", line: "seek ", candidates: &["seek"] },
    Completion { typed: "cluster stat", line: "cluster status ", candidates: &["status"] },
    Completion { typed: "move 3 --to", line: "move 3 --to-end ", candidates: &["--to-end"] },
    Completion { typed: "rename 夜", line: "rename 夜", candidates: &[] },
    Completion { typed: "inv", line: "invite", candidates: &["invite", "invites"] },
];
