//! Handles the keys of `jam join` that change the room.

use std::rc::Rc;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::options::{Options, SeekTo};
use jam_listener::print::output::Output;
use jam_proto::time::Flicks;
use jam_screen::controls::{Edit, Pressed, Submit};
use jam_screen::keys::RoomKey;
use tokio::sync::Mutex;

use super::Editor;

/// Returns a handler that sends the edit of each key over the connection of `target`. It prints
/// nothing, because the room's events show the result.
pub fn edits(options: &Options, target: Target) -> Edit<'_> {
    let editor = Rc::new(Mutex::new(Editor::of(options, target, Output::silent())));
    Box::new(move |pressed| {
        let editor = editor.clone();
        let pressing = async move {
            let mut editor = editor.lock().await;
            let result = press(&mut editor, pressed).await;
            editor.release();
            result
        };
        pressing.boxed_local()
    })
}

/// Like [`edits`], but for commands that the screen has built itself.
pub fn submit(options: &Options, target: Target) -> Submit<'_> {
    let editor = Rc::new(Mutex::new(Editor::of(options, target, Output::silent())));
    Box::new(move |command, seen| {
        let editor = editor.clone();
        let submitting = async move {
            let mut editor = editor.lock().await;
            editor.prepare_next_edit(seen).await;
            let sent = editor.send(&format!("{command:?}"), &command).await;
            editor.release();
            Ok(sent?.reply)
        };
        submitting.boxed_local()
    })
}

async fn press(editor: &mut Editor<'_>, pressed: Pressed) -> Result<(), Failure> {
    editor.prepare_next_edit(pressed.seen).await;
    match pressed.key {
        RoomKey::Toggle => editor.toggle().await,
        RoomKey::Skip => editor.skip(pressed.skips).await,
        RoomKey::Vote => editor.vote(pressed.skips).await,
        RoomKey::Back => editor.back().await,
        RoomKey::Seek { secs } => editor.seek(SeekTo::By(Flicks::from_secs(secs))).await,
    }
}
