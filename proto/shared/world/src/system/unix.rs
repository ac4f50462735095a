//! What Linux and macOS share.

mod awake;
mod files;
mod paths;
mod private;
mod process;
mod terminal;

pub use awake::Awake;
pub use files::*;
pub use paths::*;
pub use private::*;
pub use process::*;
pub use terminal::*;
