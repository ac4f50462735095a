//! Pages that cover the screen: the keys, what a command has printed, and an invite.

use jam_listener::print::text;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use ratatui::layout::{Margin, Rect};
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Wrap};

use super::canvas::{Canvas, columns, take_bottom, take_left, take_top};
use crate::tui::action::{Binding, GROUPS};
use crate::tui::model::{Model, Overlay, Page};
use crate::tui::theme::Depth;

/// Columns of the help: for the keys of an action, and for those with what it does.
const KEYS_WIDTH: usize = 15;
const HELP_WIDTH: u16 = 39;

pub(super) fn draw(canvas: &mut Canvas, model: &Model, overlay: &Overlay, area: Rect) {
    let mut area = area.inner(Margin::new(u16::from(area.width > 2 * HELP_WIDTH), 0));
    let last = take_bottom(&mut area, 1);
    let is_cut = match &overlay.page {
        Page::Speakers => return super::speakers::draw(canvas, model, area, last),
        Page::Help => scrolled(canvas, overlay, help(model, area.width), area, HELP_WIDTH),
        Page::Text(lines) => {
            let broken = |line: &String| match columns(line) > area.width {
                true => text::wrap(line, area.width.into()),
                false => vec![line.clone()],
            };
            let lines = lines.iter().flat_map(broken).map(Line::from).collect();
            scrolled(canvas, overlay, vec![lines], area, area.width)
        }
        Page::Invite(printed) => {
            invite(canvas, printed.lines().next().unwrap_or_default(), area);
            if let Some(warning) = printed.lines().nth(1) {
                return canvas.text(
                    last,
                    &format!("any key closes · {warning}"),
                    model.theme.warning,
                );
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
            canvas.widget(row, line);
        }
    }
    hidden > 0
}

/// The groups of keys, in as many columns as fit.
fn help(model: &Model, width: u16) -> Vec<Vec<Line<'static>>> {
    let line = |(action, _, _, what): &Binding| {
        let keys = model.keymap.keys(*action).collect::<Vec<_>>().join(" ");
        let keys = Span::styled(text::pad(&keys, KEYS_WIDTH), model.theme.accent);
        Line::from(vec![keys, " ".into(), (*what).into()])
    };
    let group = |(heading, bindings): &(&'static str, &[Binding])| {
        let heading = Line::styled(*heading, Style::new().bold());
        [heading].into_iter().chain(bindings.iter().map(line)).collect::<Vec<_>>()
    };
    let lists = usize::from(width / HELP_WIDTH).clamp(1, GROUPS.len());
    let list = |groups: &[_]| groups.iter().map(group).collect::<Vec<_>>().join(&Line::default());
    GROUPS.chunks(GROUPS.len().div_ceil(lists)).map(list).collect()
}

fn invite(canvas: &mut Canvas, link: &str, mut area: Rect) {
    let rows = columns(link).div_ceil(area.width.max(1));
    let below = take_bottom(&mut area, rows);
    canvas.widget(below, Paragraph::new(link).wrap(Wrap { trim: true }).style(Style::new().bold()));
    let code = qr_code(link).unwrap_or_default();
    let (width, height) = (code.lines().next().map_or(0, columns), code.lines().count() as u16);
    if width > area.width || height > area.height {
        let why = "Guests join with this link. A larger window shows it as a QR code.";
        return canvas.paragraph(&mut area, why, Style::new());
    }
    let style = match canvas.theme.depth {
        Depth::None => Style::new(),
        _ => Style::new().fg(Color::White).bg(Color::Black),
    };
    let mut place = Rect { width, ..take_top(&mut area, height) };
    code.lines().for_each(|line| canvas.line(&mut place, line, style));
}

/// The blocks are the light modules, so it is right on a dark terminal without colours too.
fn qr_code(link: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(link, EcLevel::L).ok()?;
    Some(code.render().dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build())
}
