//! Keys while the live line is up.

use std::time::Duration;

use crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use jam_world::system::is_in_foreground;
use tokio::sync::mpsc;

/// How long one look at the keyboard takes at most, and so the thread's end.
const LOOK: Duration = Duration::from_millis(250);
/// How far an arrow moves within the song.
pub(crate) const STEP_SECS: i64 = 10;

/// What a key means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    /// It changes the room, for everybody.
    Room(RoomKey),
    Louder,
    Softer,
    Mute,
    /// Moves the account's sound to this device.
    Here,
    /// How well it is in time, in full, or no more.
    Detail,
    /// Which keys there are, or no more.
    Help,
    /// Back to the shell, which can go on with it later.
    Suspend,
    Quit,
    /// The window has another size.
    Redraw,
}

/// What a key changes for everybody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomKey {
    /// Pauses the music, or starts it.
    Toggle,
    /// Ends the current song.
    Skip,
    /// Goes back to the previous song.
    Back,
    /// A vote to skip the current song.
    Vote,
    /// Moves within the song, ahead or back.
    Seek {
        /// How far.
        secs: i64,
    },
}

/// What `?` shows.
pub(crate) const HELP: [&str; 2] = [
    "  for everybody: Space pause or play · n next · v vote · b back · ← → 10 s",
    "  for you: + - volume · m mute · i details · o here · Ctrl-Z suspend · q quit",
];

/// Reads keys on a thread of its own if `live`; otherwise there are none, ever. `quit` is what a
/// terminal that goes away means.
pub fn read<K: Send + 'static>(
    live: bool,
    meaning: fn(&Event) -> Option<K>,
    quit: fn() -> K,
) -> mpsc::Receiver<K> {
    let (sender, receiver) = mpsc::channel(16);
    if live {
        let reading = std::thread::Builder::new().name("jam-keys".into()).spawn(move || {
            while !sender.is_closed() {
                // Keys are for another program then, and a terminal stops whoever reads them all
                // the same.
                if !is_in_foreground() {
                    std::thread::sleep(LOOK);
                    continue;
                }
                let key = match event::poll(LOOK) {
                    Ok(false) => continue,
                    Ok(true) => event::read().ok().and_then(|event| meaning(&event)),
                    // The terminal has gone: so does the listener, as at a hang-up.
                    Err(_) => Some(quit()),
                };
                if let Some(key) = key
                    && sender.blocking_send(key).is_err()
                {
                    break;
                }
            }
        });
        // Without the thread there are no keys, and music all the same.
        drop(reading);
    }
    receiver
}

/// Whether a terminal in raw mode sent the key instead of a signal.
pub fn is_interrupt(key: &KeyEvent) -> bool {
    matches!(key.code, KeyCode::Char('c' | 'd')) && key.modifiers.contains(KeyModifiers::CONTROL)
}

/// What a key means while somebody listens.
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
