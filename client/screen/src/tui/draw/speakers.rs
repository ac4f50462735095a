//! The speaker picker.

use std::collections::BTreeMap;

use jam_listener::print::speakers;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, joined};
use super::table::{Column, Table};
use crate::tui::action::Action;
use crate::tui::model::Model;

const COLUMNS: [Column; 3] =
    [Column::shares("name", 1), Column::shares("state", 1), Column::fixed("volume", 6).right()];
const KEYS: [(Action, &str); 6] = [
    (Action::Choose, "play there"),
    (Action::Add, "add"),
    (Action::Remove, "silence"),
    (Action::Louder, "louder"),
    (Action::Softer, "softer"),
    (Action::Cancel, "close"),
];

/// `last` is the row for the keys.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, mut area: Rect, last: Rect) {
    let picker = &model.speakers;
    let room = model.room().map_or("", |room| room.code().as_str());
    // Drawing reads no files.
    let no_names = BTreeMap::new();

    canvas.line(&mut area, "Your speakers", Style::new().bold());
    Table::new(COLUMNS, area.width).list(canvas, area, &picker.cursor, picker.rows.len(), |row| {
        let speaker = picker.rows.get(row)?;
        let [name, state, volume] = speakers::cells(speaker, &picker.house, room, &no_names);
        let name = if speaker.id == picker.own { format!("{name} (this one)") } else { name };
        let style = if speaker.sounds { Style::new() } else { model.theme.muted };
        Some(([name, state, volume], style))
    });

    let hints = KEYS.iter().filter_map(|(action, label)| model.keymap.hint(*action, label));
    canvas.text(last, &joined(hints), model.theme.muted);
}
