//! The Library view: songs that the cluster has, or files of this machine.

use jam_listener::print::text;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, joined, take_top};
use super::table::{Column, Table};
use crate::tui::action::Action;
use crate::tui::library::{Content, Picker};
use crate::tui::model::Model;

const SONGS: [Column; 4] = [
    Column::fixed("", 1),
    Column::shares("song", 2),
    Column::shares("album", 1).from(60),
    Column::fixed("length", 8).right(),
];
const FILES: [Column; 4] = [
    Column::fixed("", 1),
    Column::shares("name", 1),
    Column::fixed("", 0),
    Column::fixed("size", 8).right(),
];

/// Draws the library's rows or a folder's files, under a line with their source and the cursor's
/// position.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    let library = &model.library;
    let picker = library.picker();

    let mut first = take_top(&mut area, 1);
    let position = format!(" {} of {}", (picker.cursor.at() + 1).min(picker.len()), picker.len());
    canvas.right(&mut first, &position, model.theme.muted);
    let source = if library.shows_files {
        text::clean(&library.folder.to_string_lossy())
    } else if model.is_offline {
        "downloaded songs".to_owned()
    } else {
        text::clean(library.path().as_deref().unwrap_or("songs of your rooms"))
    };
    let parts = [
        (!picker.query().is_empty()).then(|| format!("/{}", picker.query())),
        (!picker.marked().is_empty()).then(|| format!("{} marked", picker.marked().len())),
        Some(source),
    ];
    canvas.text(first, &joined(parts.into_iter().flatten()), Style::new());

    if picker.len() == 0 {
        return canvas.paragraph(&mut area, &why_empty(model, picker), model.theme.muted);
    }

    let table = Table::new(if library.shows_files { FILES } else { SONGS }, area.width);
    table.list(canvas, area, &picker.cursor, picker.len(), |row| {
        let Some(item) = picker.row(row) else {
            return Some((["", "…", "", ""].map(str::to_owned), model.theme.muted));
        };

        let is_marked = picker.marked().contains(&item.content);
        let is_folder = match &item.content {
            Content::Row(row) => row.r#type != "song",
            content => matches!(content, Content::Folder(_) | Content::Shelf(_)),
        };
        let style = if is_folder { model.theme.accent } else { Style::new() };
        let cells = [if is_marked { "●" } else { "" }, &item.name, &item.album, &item.size];
        Some((cells.map(str::to_owned), if is_marked { style.bold() } else { style }))
    });
}

fn why_empty(model: &Model, picker: &Picker) -> String {
    if !picker.is_filled() || model.library.is_opening() {
        return "looking…".to_owned();
    }

    let (why, hint) = if !picker.query().is_empty() {
        ("no matches", model.keymap.hint(Action::Cancel, "ends the search"))
    } else if model.library.collection().is_some() {
        ("nothing here yet", model.keymap.hint(Action::Parent, "goes back"))
    } else if model.library.shows_files {
        ("this folder is empty", model.keymap.hint(Action::Parent, "goes up"))
    } else {
        ("no songs yet", model.keymap.hint(Action::Files, "shows your files"))
    };
    joined([why.to_owned()].into_iter().chain(hint))
}
