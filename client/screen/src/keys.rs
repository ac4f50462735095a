//! Reads keys from the terminal, and maps them to the actions of the live block.

use std::time::Duration;

use crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use jam_world::system::is_in_foreground;
use tokio::sync::mpsc;

/// The timeout of one poll of the keyboard. The thread notices within this time that it should end.
const POLL_TIMEOUT: Duration = Duration::from_millis(250);
/// How far an arrow key seeks.
const BUFFERED_KEYS: usize = 16;
pub(crate) const STEP_SECS: i64 = 10;

/// What a key means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// Changes the room for everybody.
    Room(RoomKey),
    Louder,
    Softer,
    Mute,
    /// Moves the account's sound to this device.
    Here,
    /// Shows or hides the synchronisation details.
    Detail,
    /// Asks `jam host` for a login link.
    LoginLink,
    /// Shows or hides the list of keys.
    Help,
    /// Suspends the process and returns to the shell.
    Suspend,
    Quit,
    /// The window was resized.
    Redraw,
}

/// A key that changes the room for everybody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomKey {
    /// Pauses the music, or starts it.
    Toggle,
    /// Ends the current song.
    Skip,
    /// Goes back to the previous song.
    Back,
    /// Votes to skip the current song.
    Vote,
    /// Moves within the song, ahead or back.
    Seek {
        /// The distance, which is negative for seeking back.
        secs: i64,
    },
}

/// What `?` shows.
pub(crate) const HELP: [&str; 2] = [
    "  for everybody: Space pause or play · n next · v vote · b back · ← → 10 s",
    "  for you: + - volume · m mute · i details · o here · Ctrl-Z suspend · q quit",
];

/// Reads keys on a separate thread, and maps them with `meaning`. `quit` gives the key to send when
/// the terminal goes away.
pub fn read<K: Send + 'static>(
    meaning: fn(&Event) -> Option<K>,
    quit: fn() -> K,
) -> mpsc::Receiver<K> {
    let (sender, receiver) = mpsc::channel(BUFFERED_KEYS);
    let thread = std::thread::Builder::new().name("jam-keys".into());
    // If the thread cannot start, the music still plays, only without keys.
    let _ = thread.spawn(move || forward_keys(&sender, meaning, quit));
    receiver
}

/// Like [`read`], but unless `live` is set, the channel never yields a key.
pub fn read_if<K: Send + 'static>(
    live: bool,
    meaning: fn(&Event) -> Option<K>,
    quit: fn() -> K,
) -> mpsc::Receiver<K> {
    if live { read(meaning, quit) } else { mpsc::channel(1).1 }
}

/// Sends keys until the receiver is dropped. Blocks.
fn forward_keys<K>(sender: &mpsc::Sender<K>, meaning: fn(&Event) -> Option<K>, quit: fn() -> K) {
    while !sender.is_closed() {
        // In the background the keys belong to another program, and the terminal would stop this
        // process for reading them.
        if !is_in_foreground() {
            std::thread::sleep(POLL_TIMEOUT);
            continue;
        }

        let key = match event::poll(POLL_TIMEOUT) {
            Ok(false) => continue,
            // An event that cannot be read is ignored, like a key without a meaning.
            Ok(true) => event::read().ok().and_then(|event| meaning(&event)),
            // The terminal has gone, so the listener ends as it does on a hang-up.
            Err(_) => Some(quit()),
        };
        if let Some(key) = key
            && sender.blocking_send(key).is_err()
        {
            break;
        }
    }
}

/// Whether the key is Ctrl-C or Ctrl-D. A terminal in raw mode sends these as keys instead of
/// acting on them.
pub fn is_interrupt(key: &KeyEvent) -> bool {
    matches!(key.code, KeyCode::Char('c' | 'd')) && key.modifiers.contains(KeyModifiers::CONTROL)
}

/// Maps a terminal event to its action in the live block.
pub(crate) fn meaning(event: &Event) -> Option<Key> {
    let key = match event {
        Event::Resize(..) => return Some(Key::Redraw),
        Event::Key(KeyEvent { kind: KeyEventKind::Release, .. }) => return None,
        Event::Key(key) => key,
        _ => return None,
    };

    if is_interrupt(key) {
        return Some(Key::Quit);
    }
    if key.modifiers.contains(KeyModifiers::CONTROL) {
        return (key.code == KeyCode::Char('z')).then_some(Key::Suspend);
    }

    Some(match key.code {
        KeyCode::Char(' ' | 'p' | 'P') => Key::Room(RoomKey::Toggle),
        KeyCode::Char('n' | 'N' | '>') => Key::Room(RoomKey::Skip),
        KeyCode::Char('v' | 'V') => Key::Room(RoomKey::Vote),
        KeyCode::Char('b' | 'B' | '<') => Key::Room(RoomKey::Back),
        KeyCode::Left => Key::Room(RoomKey::Seek { secs: -STEP_SECS }),
        KeyCode::Right => Key::Room(RoomKey::Seek { secs: STEP_SECS }),
        KeyCode::Char('+' | '=') | KeyCode::Up => Key::Louder,
        KeyCode::Char('-' | '_') | KeyCode::Down => Key::Softer,
        KeyCode::Char('m' | 'M') => Key::Mute,
        KeyCode::Char('o' | 'O') => Key::Here,
        KeyCode::Char('i' | 'I') => Key::Detail,
        KeyCode::Char('l' | 'L') => Key::LoginLink,
        KeyCode::Char('?' | 'h' | 'H') => Key::Help,
        KeyCode::Char('q' | 'Q') | KeyCode::Esc => Key::Quit,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn press(code: KeyCode, modifiers: KeyModifiers) -> Option<Key> {
        meaning(&Event::Key(KeyEvent::new(code, modifiers)))
    }

    #[test]
    fn keys_mean_what_the_help_says() {
        let plain = KeyModifiers::NONE;
        for (code, want) in [
            (KeyCode::Char(' '), Key::Room(RoomKey::Toggle)),
            (KeyCode::Char('n'), Key::Room(RoomKey::Skip)),
            (KeyCode::Char('b'), Key::Room(RoomKey::Back)),
            (KeyCode::Left, Key::Room(RoomKey::Seek { secs: -10 })),
            (KeyCode::Right, Key::Room(RoomKey::Seek { secs: 10 })),
            (KeyCode::Char('+'), Key::Louder),
            (KeyCode::Char('-'), Key::Softer),
            (KeyCode::Char('m'), Key::Mute),
            (KeyCode::Char('i'), Key::Detail),
            (KeyCode::Char('?'), Key::Help),
            (KeyCode::Char('q'), Key::Quit),
        ] {
            assert_eq!(press(code, plain), Some(want));
        }

        assert_eq!(press(KeyCode::Char('c'), KeyModifiers::CONTROL), Some(Key::Quit));
        assert_eq!(press(KeyCode::Char('z'), KeyModifiers::CONTROL), Some(Key::Suspend));
        assert_eq!(press(KeyCode::Char('n'), KeyModifiers::CONTROL), None);
        assert_eq!(press(KeyCode::Char('c'), plain), None);
        assert_eq!(meaning(&Event::Resize(80, 24)), Some(Key::Redraw));
    }
}
