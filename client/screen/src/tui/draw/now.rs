//! The Now view: the current song with its cover and its waveform, what comes next, and what
//! happened lately.

use jam_audio::PlayerState;
use jam_listener::print::live::{LiveStatus, upgrade_advice, what_follows};
use jam_listener::print::playing::Caption;
use jam_listener::print::{episodes, text};
use jam_proto::event::Entry;
use jam_proto::live::Live;
use jam_proto::playing::Sound;
use jam_proto::room::{Room, Sounding};
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::widgets::{Sparkline, SparklineBar};

use super::canvas::{Canvas, joined, take_left, take_right, take_top};
use super::cover;
use super::table::{Column, Table};
use crate::tui::model::{Model, Target};

/// The minimum size of a view that has a cover, and space between its parts.
const ROOMY_WIDTH: u16 = 56;
const ROOMY_HEIGHT: u16 = 14;
/// The height of a song's full description, and that of its short one.
const SONG_ROWS: u16 = 7;
const SONG_ROWS_MIN: u16 = 3;
const COVER_ROWS_MAX: u16 = 18;
const WAVEFORM_ROWS_MAX: u16 = 8;
/// The minimum widths for a second list and for a third one.
const WITH_LATELY: u16 = 76;
const WITH_PEOPLE: u16 = 136;
const HERE_COLUMNS_MIN: u16 = 32;
const LYRICS_COLUMNS_MAX: u16 = 70;
const GAP: u16 = 3;

const NEXT: [Column; 3] =
    [Column::shares("", 1), Column::fixed("", 10).from(56), Column::fixed("", 7).right()];
const HERE: [Column; 3] =
    [Column::shares("", 1), Column::fixed("", 8), Column::fixed("", 11).right()];

/// Draws the current song or live sound, and below it the lists and any lyrics.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, room: &Room, mut area: Rect) {
    let is_roomy = area.width >= ROOMY_WIDTH && area.height >= ROOMY_HEIGHT;
    let playing = model.playing();
    let sounding = match playing.sound {
        Sound::Nothing | Sound::Entry(_) => playing.queue,
        Sound::Live(live) => {
            live_sound(canvas, model, room, live, &mut area);
            if is_roomy {
                take_top(&mut area, 1);
            }
            return lists(canvas, model, room, area);
        }
    };
    current_song(canvas, model, room, &sounding, is_roomy, &mut area);

    // Lyrics go beside the lists, or replace them in a narrow view.
    if model.lyrics.of(&sounding).is_some_and(|lyrics| !lyrics.lines.is_empty()) {
        if area.width < WITH_LATELY {
            return super::lyrics::draw(canvas, model, area);
        }
        let width = (area.width / 5 * 3).min(LYRICS_COLUMNS_MAX);
        super::lyrics::draw(canvas, model, take_left(&mut area, width));
        take_left(&mut area, GAP);
    }
    lists(canvas, model, room, area);
}

/// Draws the cover, the description and the waveform, and takes their rows off the top.
fn current_song(
    canvas: &mut Canvas,
    model: &Model,
    room: &Room,
    sounding: &Sounding,
    is_roomy: bool,
    area: &mut Rect,
) {
    let pixels =
        if is_roomy { model.details().and_then(|details| details.cover.as_deref()) } else { None };
    let rows = match pixels {
        Some(_) => (area.height * 2 / 5).clamp(SONG_ROWS, COVER_ROWS_MAX),
        None if is_roomy => SONG_ROWS,
        None => SONG_ROWS_MIN,
    };
    let waveform_rows = (area.height / 6).clamp(1, WAVEFORM_ROWS_MAX);
    let spacing = if is_roomy { 1 } else { 0 };

    let mut top = take_top(area, rows);
    let silence = why_silent(model, room, sounding);
    let Some(entry) = &sounding.entry else {
        return canvas.paragraph(&mut top, &silence.unwrap_or_default(), model.theme.muted);
    };
    if let Some(pixels) = pixels {
        // A cell is about twice as high as it is wide.
        cover::draw(canvas, pixels, take_left(&mut top, 2 * rows));
        take_left(&mut top, GAP);
    }
    description(canvas, model, room, entry, silence, top);
    take_top(area, spacing);

    let share = sounding.position.as_secs_f64() / entry.length().as_secs_f64();
    let peaks = model.details().map_or(&[][..], |details| &details.waveform);
    waveform(canvas, peaks, share, take_top(area, waveform_rows));

    let below = take_top(area, spacing);
    if is_roomy && area.width < WITH_PEOPLE {
        canvas.text(below, &listeners(model), model.theme.muted);
    }
}

/// Draws the description of live sound, and takes its rows off the top.
fn live_sound(canvas: &mut Canvas, model: &Model, room: &Room, live: &Live, area: &mut Rect) {
    let theme = model.theme;
    let caption = Caption::of_live(live, &model.live_details);
    let status = LiveStatus::of(room, live, &model.live_details);
    let votes = room.votes(live.stream);
    let tally = format!("{} to skip", text::tally(votes.voters.len(), votes.needed));
    let warnings = [
        status.silence_here(model.snapshot.status.state == PlayerState::Playing),
        (!votes.voters.is_empty()).then_some(tally),
        upgrade_advice(&model.here),
    ];

    canvas.line(area, &caption.title, theme.accent.bold());
    canvas.line(area, &joined([caption.artist, status.origin]), Style::new());
    for warning in warnings.into_iter().flatten() {
        canvas.paragraph(area, &warning, theme.warning);
    }
    canvas.line(area, &what_follows(room, model.at()), theme.muted);
}

/// Who is listening, for a view that is too narrow for their list.
fn listeners(model: &Model) -> String {
    let present = model.people().into_iter().filter(|person| person.device.is_some());
    let mut names: Vec<String> = present.map(|person| text::clean(person.name)).collect();
    names.dedup();
    match names.len() + model.unlisted {
        0 => String::new(),
        count => format!("{count} listening: {}", names.join(", ")),
    }
}

/// Why the room or this listener is silent, if it is.
fn why_silent(model: &Model, room: &Room, sounding: &Sounding) -> Option<String> {
    let own = match model.snapshot.status.state {
        _ if model.snapshot.now.is_none() => Some("waiting for the leader's clock"),
        PlayerState::Starved if !model.snapshot.song_here => Some("the song is still downloading"),
        _ => None,
    };
    let of_room = text::silence(sounding.playing, sounding.entry.is_some(), room.stopped());
    let first_page = model.order.window.as_deref().map(|window| &window.head);
    let ended = text::ran_out(first_page, sounding.playing);
    ended.or(of_room).or(own.map(str::to_owned))
}

/// Draws a song's tags and state, in fewer rows if the area is low.
fn description(
    canvas: &mut Canvas,
    model: &Model,
    room: &Room,
    entry: &Entry,
    silence: Option<String>,
    mut area: Rect,
) {
    let theme = model.theme;
    let votes = room.votes(entry.id);
    let tally = format!("{} to skip", text::tally(votes.voters.len(), votes.needed));
    let state = joined(silence.into_iter().chain((!votes.voters.is_empty()).then_some(tally)));
    let added = model.origin().unwrap_or_default();
    let note = room.note(entry.id).map(|note| format!("“{}”", text::clean(note)));
    let artist = text::clean(&entry.artist);
    let album = joined([text::clean(&entry.album)].into_iter().chain(chapter(model)));

    let is_short = area.height < SONG_ROWS;
    canvas.line(&mut area, &text::clean(&entry.title), theme.accent.bold());
    if is_short {
        canvas.line(&mut area, &joined([artist, album]), Style::new());
        let style = if state.is_empty() { theme.muted } else { theme.warning };
        return canvas.line(&mut area, &joined([state, added]), style);
    }

    canvas.line(&mut area, &artist, Style::new());
    canvas.line(&mut area, &album, theme.muted);
    canvas.line(&mut area, &state, theme.warning);
    canvas.line(&mut area, &joined([added].into_iter().chain(note)), Style::new());
    for line in audio_details(model, entry) {
        canvas.line(&mut area, &line, theme.muted);
    }
}

fn chapter(model: &Model) -> Option<String> {
    let chapters = &model.details()?.chapters;
    let index = episodes::chapter_at(chapters, model.sounding().position)?;
    Some(format!("{}/{} {}", index + 1, chapters.len(), text::clean(&chapters[index].title)))
}

/// Two lines: the format and the quality that is playing, and the loudness and the normalisation
/// gain.
fn audio_details(model: &Model, entry: &Entry) -> [String; 2] {
    let track = model.details().map(|details| &details.track);
    let decibels =
        |hundredths: i32| format!("{:+.1}", f64::from(hundredths) / 100.0).replace('-', "−");

    let format = [
        track.map(|track| text::clean(&track.codec)),
        Some(format!("{} kHz", f64::from(entry.sample_rate) / 1000.0)),
        model.snapshot.status.quality.map(|quality| format!("you hear {quality}")),
    ];
    let loudness = track.and_then(|track| track.loudness).map(|loudness| {
        let level = decibels(loudness.integrated);
        let peak = decibels(loudness.true_peak);
        format!("{level} LUFS · peak {peak} dBTP · gain {} dB", decibels(entry.gain.0))
    });
    [joined(format.into_iter().flatten()), loudness.unwrap_or_default()]
}

/// Draws the waveform with a playhead. `share` is the fraction of the song that has been played.
fn waveform(canvas: &mut Canvas, peaks: &[u8], share: f64, area: Rect) {
    let theme = canvas.theme;
    let width = usize::from(area.width);
    let playhead = ((share * width as f64) as usize).min(width.saturating_sub(1));

    let bar = |column: usize| {
        let from = column * peaks.len() / width;
        let to = ((column + 1) * peaks.len() / width).max(from + 1);
        let points = peaks.get(from..to).unwrap_or(&[0]);
        // A bar is the mean of its peaks. Their maximum would be near full scale all through a
        // song.
        points.iter().map(|peak| u64::from(*peak)).sum::<u64>() / points.len() as u64
    };
    let bars: Vec<u64> = (0..width).map(bar).collect();

    // A cell can show a bar in steps of an eighth.
    let eighths = 8 * u64::from(area.height);
    let highest = bars.iter().copied().max().unwrap_or(0);
    let bars = bars.iter().enumerate().map(|(column, bar)| {
        let style = if column < playhead { theme.accent } else { theme.muted };
        SparklineBar::from((bar * eighths / highest.max(1)).max(1)).style(style)
    });
    canvas.widget(area, Sparkline::default().data(bars).max(eighths));

    for row in area.rows().filter(|row| !row.is_empty()) {
        canvas.cell(Position::new(row.x + playhead as u16, row.y), '┃', Style::reset().bold());
    }
    canvas.target(area, Target::Timeline);
}

/// Draws the next songs, and beside them the recent events and the listeners if there is space.
fn lists(canvas: &mut Canvas, model: &Model, room: &Room, mut area: Rect) {
    let width = area.width;
    if width >= WITH_PEOPLE {
        here(canvas, model, take_right(&mut area, (width / 5).max(HERE_COLUMNS_MIN)));
        take_right(&mut area, GAP);
    }
    if width >= WITH_LATELY && !model.room_log.lines.is_empty() {
        let half = (area.width - GAP) / 2;
        let mut lately = take_right(&mut area, half);
        take_right(&mut area, GAP);
        canvas.heading(&mut lately, "Lately");
        canvas.log(lately, &model.room_log, model.snapshot.raw_ns);
    }

    let table = Table::new(NEXT, area.width);
    if let Some(window) = model.order.shown()
        && window.len() > window.first_waiting()
    {
        return super::order::next(canvas, window, &table, area);
    }

    canvas.heading(&mut area, "Next");
    let next = room.next_after(model.at(), area.height.into());
    if next.is_empty() {
        canvas.text(area, "nothing yet", model.theme.muted);
    }
    for (_, entry) in next {
        let cells =
            [text::entry_song(&entry), text::clean(&entry.added_by), text::clock(entry.length())];
        table.row(canvas, &mut area, &cells, Style::new());
    }
}

fn here(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    canvas.heading(&mut area, "Here");
    let table = Table::new(HERE, area.width);
    for person in model.people().iter().take(area.height.into()) {
        // The people who are away come last.
        let Some(device) = person.device else { break };
        let role = person.role.as_str().to_owned();
        let cells = [text::clean(person.name), role, text::error(device.offset_error_ns)];
        table.row(canvas, &mut area, &cells, Style::new());
    }
}
