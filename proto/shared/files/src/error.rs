//! Why a song list can't be used.

/// Why a playlist or cue sheet can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListError {
    /// An HLS playlist.
    #[error("it lists the parts of a stream, not songs")]
    Stream,
    /// Binary data.
    #[error("it is not text; export the list as M3U, PLS or XSPF")]
    NotText,
    /// More entries than the limit.
    #[error("it has more than {0} entries, the limit; split it")]
    TooLong(usize),
    /// Not a property list with tracks.
    #[error("it is not the XML of iTunes or Apple Music; use File > Library > Export there")]
    NotItunes,
    /// An iTunes export where one playlist is expected.
    #[error("it is a library, not one playlist; read it with `jam playlist import`")]
    Library,
    /// Invalid syntax.
    #[error("line {line}: {why}; fix that line, or export the list again")]
    Syntax {
        /// Counted from 1.
        line: usize,
        /// What is wrong there.
        why: String,
    },
}
