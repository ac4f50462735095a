//! Pages that cover the screen: the keys, what a command has printed, and an invite.

use jam_listener::print::text;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use ratatui::layout::{Margin, Rect};
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Wrap};

use super::canvas::{Canvas, columns, take_bottom, take_left, take_top};
use crate::tui::action::{Binding, GROUPS, Group};
use crate::tui::model::{Model, Overlay, Page};
use crate::tui::theme::Depth;

/// The width of an action's keys in the help.
const KEYS_WIDTH: usize = 15;
/// The width of one column of the help: an action's keys and its description.
const HELP_WIDTH: u16 = 39;

/// Draws the overlay's page, with a hint on its keys in the last line.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, overlay: &Overlay, area: Rect) {
    let margin = if area.width > 2 * HELP_WIDTH { 1 } else { 0 };
    let mut area = area.inner(Margin::new(margin, 0));
    let last = take_bottom(&mut area, 1);

    let is_cut = match &overlay.page {
        Page::Speakers => return super::speakers::draw(canvas, model, area, last),
        Page::Help => scrolled(canvas, overlay, help(model, area.width), area, HELP_WIDTH),
        Page::Text(lines) => {
            let wrap_if_long = |line: &String| {
                if columns(line) > area.width {
                    text::wrap(line, area.width.into())
                } else {
                    vec![line.clone()]
                }
            };
            let lines = lines.iter().flat_map(wrap_if_long).map(Line::from).collect();
            scrolled(canvas, overlay, vec![lines], area, area.width)
        }
        Page::Invite(printed) => {
            invite(canvas, printed.lines().next().unwrap_or_default(), area);
            if let Some(warning) = printed.lines().nth(1) {
                let hint = format!("any key closes · {warning}");
                return canvas.text(last, &hint, model.theme.warning);
            }
            false
        }
    };

    let hint = if is_cut { "↑ ↓ scroll · any other key closes" } else { "any key closes" };
    canvas.text(last, hint, model.theme.muted);
}

/// Draws lists of lines side by side. Returns whether there is more than fits.
fn scrolled(
    canvas: &mut Canvas,
    overlay: &Overlay,
    lists: Vec<Vec<Line>>,
    mut area: Rect,
    width: u16,
) -> bool {
    let hidden = lists.iter().map(Vec::len).max().unwrap_or(0).saturating_sub(area.height.into());
    overlay.top.set(overlay.top.get().min(hidden));

    for lines in lists {
        let shown = lines.into_iter().skip(overlay.top.get());
        for (line, row) in shown.zip(take_left(&mut area, width).rows()) {
            canvas.spans(row, &line);
        }
    }
    hidden > 0
}

/// The groups of keys, in as many columns as fit.
fn help(model: &Model, width: u16) -> Vec<Vec<Line<'static>>> {
    let binding_line = |binding: &Binding| {
        let keys = model.keymap.keys(binding.action).collect::<Vec<_>>().join(" ");
        let keys = Span::styled(text::pad(&keys, KEYS_WIDTH), model.theme.accent);
        Line::from(vec![keys, " ".into(), binding.help.into()])
    };
    let group_lines = |group: &Group| {
        let heading = Line::styled(group.heading, Style::new().bold());
        [heading].into_iter().chain(group.bindings.iter().map(binding_line)).collect::<Vec<_>>()
    };
    let column_lines = |groups: &[Group]| {
        groups.iter().map(group_lines).collect::<Vec<_>>().join(&Line::default())
    };

    let column_count = usize::from(width / HELP_WIDTH).clamp(1, GROUPS.len());
    GROUPS.chunks(GROUPS.len().div_ceil(column_count)).map(column_lines).collect()
}

/// Draws an invite link at the bottom, and its QR code above it if that fits.
fn invite(canvas: &mut Canvas, link: &str, mut area: Rect) {
    let rows = columns(link).div_ceil(area.width.max(1));
    let below = take_bottom(&mut area, rows);
    canvas.widget(below, Paragraph::new(link).wrap(Wrap { trim: true }).style(Style::new().bold()));

    let code = qr_code(link).unwrap_or_default();
    let width = code.lines().next().map_or(0, columns);
    let height = code.lines().count() as u16;
    if width > area.width || height > area.height {
        let why = "Guests join with this link. A larger window shows it as a QR code.";
        return canvas.paragraph(&mut area, why, Style::new());
    }

    let style = match canvas.theme.depth {
        Depth::None => Style::new(),
        _ => Style::new().fg(Color::White).bg(Color::Black),
    };
    let mut code_area = Rect { width, ..take_top(&mut area, height) };
    for line in code.lines() {
        canvas.line(&mut code_area, line, style);
    }
}

/// Draws the light modules as blocks, so that the code is also correct on a dark terminal without
/// colours. Returns `None` if the link is too long for a code.
fn qr_code(link: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(link, EcLevel::L).ok()?;
    Some(code.render().dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build())
}
