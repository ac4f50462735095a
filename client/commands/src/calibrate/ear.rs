//! Calibration by ear: the user moves the clicks until they coincide with those of another machine.

use std::io::{IsTerminal, stdin, stdout};

use crossterm::event::{Event, KeyCode, KeyEvent, KeyEventKind};
use jam_audio::{Player, TRIM_MS_MAX};
use jam_listener::error::Failure;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_screen::keys;
use jam_screen::screen::{Screen, width};

/// The action of a key press.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Key {
    /// Changes the trim by this many milliseconds.
    Move(f64),
    Save,
    Quit,
}

/// Lets the user adjust the trim with the arrow keys. Returns it in milliseconds, or `None` if the
/// user quits.
///
/// # Errors
/// Fails without a terminal, and with `--json`.
pub async fn adjust(player: &Player, from_ms: f64, output: Output) -> Result<Option<f64>, Failure> {
    if output.is_json() || !stdin().is_terminal() || !stdout().is_terminal() {
        return Err(Failure::Usage(
            "comparing by ear needs a terminal; if you know the correction, save it with --set MS"
                .to_owned(),
        ));
    }

    let screen = Screen::open(output);
    let mut keys = keys::read_if(screen.is_live(), key_action, || Key::Quit);
    let mut trim_ms = from_ms;
    loop {
        player.set_trim((trim_ms * 1e6) as i64);

        let lines = [
            "This device clicks at every whole second. Run `jam calibrate --by-ear` on a calibrated machine, too.",
            "Listen to both. If these clicks come late, press →. If they come early, press ←.",
            &format!("  this device sounds {}", text::late(trim_ms)),
            "  ← → 10 ms · ↑ ↓ 1 ms · Enter saves · q quits",
        ];
        let columns = width().saturating_sub(1);
        screen.draw(lines.into_iter().flat_map(|line| text::wrap(line, columns)).collect());

        match keys.recv().await {
            Some(Key::Move(by)) => trim_ms = (trim_ms + by).clamp(-TRIM_MS_MAX, TRIM_MS_MAX),
            Some(Key::Save) => return Ok(Some(trim_ms)),
            Some(Key::Quit) | None => return Ok(None),
        }
    }
}

fn key_action(event: &Event) -> Option<Key> {
    match event {
        Event::Key(KeyEvent { kind: KeyEventKind::Release, .. }) => None,
        Event::Key(key) if keys::is_interrupt(key) => Some(Key::Quit),
        Event::Key(KeyEvent { code, .. }) => match code {
            KeyCode::Right => Some(Key::Move(10.0)),
            KeyCode::Left => Some(Key::Move(-10.0)),
            KeyCode::Up => Some(Key::Move(1.0)),
            KeyCode::Down => Some(Key::Move(-1.0)),
            KeyCode::Enter => Some(Key::Save),
            KeyCode::Char('q' | 'Q') | KeyCode::Esc => Some(Key::Quit),
            _ => None,
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crossterm::event::KeyModifiers;

    #[test]
    fn arrows_move_and_enter_saves() {
        let press = |code| key_action(&Event::Key(KeyEvent::new(code, KeyModifiers::NONE)));
        assert_eq!(press(KeyCode::Right), Some(Key::Move(10.0)));
        assert_eq!(press(KeyCode::Down), Some(Key::Move(-1.0)));
        assert_eq!(press(KeyCode::Enter), Some(Key::Save));
        assert_eq!(press(KeyCode::Char('x')), None);
    }
}
