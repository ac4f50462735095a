//! Draws the model: the tabs, one view, and the footer. Where space is short, what matters least is
//! left out.

mod canvas;
mod cover;
mod footer;
mod health;
mod library;
mod lyrics;
mod now;
mod order;
mod overlay;
mod people;
mod queue;
mod speakers;
mod table;

use jam_listener::print::text;
use jam_proto::playing::Ability;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Position, Rect};

use super::action::{Action, View};
use super::model::{Model, Target};

use canvas::{Canvas, columns, take_left, take_top};

/// A window of this size has space between its parts.
const ROOMY: (u16, u16) = (60, 16);

/// Fills the cells. Returns where text is typed, and what the mouse finds where.
pub(super) fn draw(model: &Model, cells: &mut Buffer) -> (Option<Position>, Vec<(Rect, Target)>) {
    let mut area = cells.area;
    let mut canvas = Canvas::new(cells, model.theme);
    let is_roomy = area.width >= ROOMY.0 && area.height >= ROOMY.1;
    if let Some(overlay) = &model.overlay {
        overlay::draw(&mut canvas, model, overlay, area);
        return canvas.finish();
    }
    tabs(&mut canvas, model, take_top(&mut area, 1 + u16::from(is_roomy)));
    area = area.inner(Margin::new(u16::from(is_roomy), 0));
    footer::draw(&mut canvas, model, &mut area, is_roomy);
    match (model.view, model.room()) {
        (View::Health, _) => health::draw(&mut canvas, model, area),
        (View::Library, _) => library::draw(&mut canvas, model, area),
        (_, None) => canvas.text(area, "joining: waiting for the room", model.theme.muted),
        (View::Now, _) if model.lyrics.is_enlarged && !model.playing().forbids(Ability::Lyrics) => {
            lyrics::draw(&mut canvas, model, area)
        }
        (View::Now, Some(room)) => now::draw(&mut canvas, model, room, area),
        (View::Queue, Some(room)) => match model.order.shown() {
            Some(window) => order::draw(&mut canvas, model, room, window, area),
            None => queue::draw(&mut canvas, model, room, area),
        },
        (View::People, Some(room)) => people::draw(&mut canvas, model, room, area),
    }
    canvas.finish()
}

fn tabs(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    area.height = area.height.min(1);
    let with_keys = area.width >= ROOMY.0;
    for view in View::ALL {
        let action = Action::Show(view);
        let label = model.keymap.hint(action, view.name()).filter(|_| with_keys);
        let label = format!(" {} ", label.as_deref().unwrap_or(view.name()));
        let tab = take_left(&mut area, columns(&label));
        let style = match view == model.view {
            true => model.theme.accent.reversed().bold(),
            false => model.theme.muted,
        };
        canvas.text(tab, &label, style);
        canvas.target(tab, Target::Button(action));
    }
    if let Some(room) = model.room().filter(|_| with_keys) {
        area = area.inner(Margin::new(1, 0));
        canvas.right(&mut area, &text::clean(room.name()), model.theme.accent.bold());
    }
}
