//! The mouse: clicks on what the last frame showed, the wheel, and dragging a song within the
//! queue.

use crossterm::event::{MouseButton, MouseEvent, MouseEventKind};
use jam_listener::options::SeekTo;
use ratatui::layout::{Position, Rect};

use super::{Model, Target};
use crate::tui::action::{Motion, View};
use crate::tui::edits::Edit;

/// Rows for one notch of the wheel, as most desktops have it.
const WHEEL_ROWS: usize = 3;

impl Model {
    pub(super) fn point(&mut self, mouse: &MouseEvent) {
        let at = Position::new(mouse.column, mouse.row);
        match mouse.kind {
            MouseEventKind::ScrollUp => (0..WHEEL_ROWS).for_each(|_| self.go(Motion::Up)),
            MouseEventKind::ScrollDown => (0..WHEEL_ROWS).for_each(|_| self.go(Motion::Down)),
            MouseEventKind::Down(MouseButton::Left) => self.click(at),
            MouseEventKind::Drag(MouseButton::Left) => self.drag(at),
            MouseEventKind::Up(MouseButton::Left) => {
                // Nobody else sees the song move before it is let go.
                self.drop_row();
                if let Some(edit) = self.let_go() {
                    self.submit(vec![edit]);
                }
            }
            _ => {}
        }
    }

    /// Ends a drag, and returns its move. A terminal may miss the button's release, so each key and
    /// each click end it too.
    pub(super) fn let_go(&mut self) -> Option<Edit> {
        self.order.grabbed = None;
        self.grabbed.take()?;
        let held = self.edits.drag(None);
        self.refresh_queue();
        held
    }

    fn click(&mut self, at: Position) {
        self.let_go();
        self.toasts.acknowledge();
        self.prompt = None;
        if self.overlay.take().is_some() {
            return;
        }
        match self.target_at(at) {
            Some((_, Target::Button(action))) => self.act(action),
            Some((area, Target::Timeline)) => {
                self.seek(SeekTo::Percent(
                    100.0 * f64::from(at.x - area.x) / f64::from(area.width),
                ));
            }
            Some((area, Target::Rows(first))) => self.select(first + usize::from(at.y - area.y)),
            None => {}
        }
    }

    fn select(&mut self, row: usize) {
        match self.view {
            View::Queue if self.order.shown().is_some() => {
                self.drop_keys_for_rows();
                self.order.cursor.point_at(row, self.order.len());
                self.order.grabbed = self.order.selected().map(|(_, row)| row.row.clone());
            }
            View::Queue => {
                self.queue.cursor.point_at(row, self.queue.len());
                self.grabbed = self.queue.selected().map(|entry| entry.id);
            }
            View::Library => {
                let picker = self.library.picker_mut();
                picker.cursor.point_at(row, picker.len());
            }
            _ => self.people_cursor.point_at(row, self.people().len()),
        }
    }

    fn drag(&mut self, at: Position) {
        if let (Some(_), Some((_, Target::Rows(line)))) = (&self.order.grabbed, self.target_at(at))
        {
            return self.order.cursor.point_at(line, self.order.len());
        }
        let (Some(id), Some((area, Target::Rows(first)))) = (self.grabbed, self.target_at(at))
        else {
            return;
        };
        self.edits.drag(None);
        self.refresh_queue();
        self.edits.drag(self.queue.move_to(id, first + usize::from(at.y - area.y)));
    }

    fn target_at(&self, at: Position) -> Option<(Rect, Target)> {
        self.targets.iter().copied().find(|(area, _)| area.contains(at))
    }
}
