//! The mouse: clicks on what the last frame showed, the wheel, and dragging a song within the
//! queue.

use crossterm::event::{MouseButton, MouseEvent, MouseEventKind};
use jam_listener::options::SeekTo;
use ratatui::layout::Position;

use super::{Model, Target, TargetArea};
use crate::tui::action::{Motion, View};
use crate::tui::edits::Edit;

/// How many rows one notch of the wheel scrolls, as on most desktops.
const WHEEL_ROWS: usize = 3;

impl Model {
    pub(super) fn handle_mouse(&mut self, mouse: &MouseEvent) {
        let at = Position::new(mouse.column, mouse.row);
        match mouse.kind {
            MouseEventKind::ScrollUp => self.scroll(Motion::Up),
            MouseEventKind::ScrollDown => self.scroll(Motion::Down),
            MouseEventKind::Down(MouseButton::Left) => self.click(at),
            MouseEventKind::Drag(MouseButton::Left) => self.drag(at),
            MouseEventKind::Up(MouseButton::Left) => {
                // The move is sent only now, so nobody else sees it during the drag.
                self.drop_row();
                if let Some(edit) = self.end_drag() {
                    self.submit(vec![edit]);
                }
            }
            _ => {}
        }
    }

    /// Ends a drag, and returns its move. A terminal may miss the button's release, so each key and
    /// each click end it too.
    pub(super) fn end_drag(&mut self) -> Option<Edit> {
        self.order.grabbed = None;
        self.grabbed.take()?;
        let held = self.edits.drag(None);
        self.refresh_queue();
        held
    }

    fn scroll(&mut self, motion: Motion) {
        for _ in 0..WHEEL_ROWS {
            self.go(motion);
        }
    }

    /// Closes any prompt or overlay. Without an overlay, it also acts on the button, timeline or
    /// row at this position.
    fn click(&mut self, at: Position) {
        self.end_drag();
        self.toasts.acknowledge();
        self.prompt = None;
        if self.overlay.take().is_some() {
            return;
        }

        let Some(TargetArea { area, target }) = self.target_at(at) else { return };
        match target {
            Target::Button(action) => self.act(action),
            Target::Timeline => {
                let percent = 100.0 * f64::from(at.x - area.x) / f64::from(area.width);
                self.seek(SeekTo::Percent(percent));
            }
            Target::Rows(first) => self.select(first + usize::from(at.y - area.y)),
        }
    }

    /// Selects a row of the view's list. In the Queue view, this also starts a drag.
    fn select(&mut self, row: usize) {
        match self.view {
            View::Queue if self.order.shown().is_some() => {
                self.drop_keys_for_rows();
                self.order.cursor.point_at(row, self.order.len());
                self.order.grabbed = self.order.selected_row().map(|row| row.row.clone());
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
        let Some(TargetArea { area, target: Target::Rows(first) }) = self.target_at(at) else {
            return;
        };

        // In the order, each row is a target of its own.
        if self.order.grabbed.is_some() {
            return self.order.cursor.point_at(first, self.order.len());
        }

        // The new move is relative to the queue without the previous one.
        let Some(id) = self.grabbed else { return };
        self.edits.drag(None);
        self.refresh_queue();
        self.edits.drag(self.queue.move_to(id, first + usize::from(at.y - area.y)));
    }

    fn target_at(&self, at: Position) -> Option<TargetArea> {
        self.targets.iter().copied().find(|drawn| drawn.area.contains(at))
    }
}
