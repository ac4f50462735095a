//! Draws the model: the tabs, one view, and the footer. In a small window, the least important
//! parts are left out.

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
use super::model::{Model, Target, TargetArea};

use canvas::{Canvas, columns, take_left, take_top};

/// A window of at least this size has space between its parts.
const ROOMY_WIDTH: u16 = 60;
const ROOMY_HEIGHT: u16 = 16;

/// The results of drawing other than the cells.
pub(super) struct Drawn {
    /// The cursor's position while text is being typed.
    pub cursor: Option<Position>,
    /// The areas that respond to the mouse.
    pub targets: Vec<TargetArea>,
}

/// Draws one frame into `cells`.
pub(super) fn draw(model: &Model, cells: &mut Buffer) -> Drawn {
    let mut area = cells.area;
    let mut canvas = Canvas::new(cells, model.theme);
    if let Some(overlay) = &model.overlay {
        overlay::draw(&mut canvas, model, overlay, area);
        return canvas.finish();
    }

    let is_roomy = area.width >= ROOMY_WIDTH && area.height >= ROOMY_HEIGHT;
    let spacing = if is_roomy { 1 } else { 0 };
    tabs(&mut canvas, model, take_top(&mut area, 1 + spacing));
    area = area.inner(Margin::new(spacing, 0));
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

/// Draws a clickable tab for each view. A wide screen also shows their keys and the room's name.
fn tabs(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    area.height = area.height.min(1);
    let is_wide = area.width >= ROOMY_WIDTH;

    for view in View::ALL {
        let action = Action::Show(view);
        let with_key = if is_wide { model.keymap.hint(action, view.name()) } else { None };
        let label = format!(" {} ", with_key.as_deref().unwrap_or(view.name()));
        let tab = take_left(&mut area, columns(&label));
        let style = if view == model.view {
            model.theme.accent.reversed().bold()
        } else {
            model.theme.muted
        };
        canvas.text(tab, &label, style);
        canvas.target(tab, Target::Button(action));
    }

    if is_wide && let Some(room) = model.room() {
        area = area.inner(Margin::new(1, 0));
        canvas.right(&mut area, &text::clean(room.name()), model.theme.accent.bold());
    }
}
