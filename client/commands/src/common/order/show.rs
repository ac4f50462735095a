//! A room's order as text and as JSON.

use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::fields::EntryField;
use jam_listener::print::output::{Capture, Output};
use jam_listener::print::playing::queue_waits_for;
use jam_listener::print::{rows, text};
use jam_proto::crossfade::starts_in;
use jam_proto::event::{Entry, Repeat};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::{OrderPage, OrderRow, Row};
use serde_json::{Value, json};

use super::read;
use crate::common::remarks::Remarks;
use crate::common::view::View;

const NAME_COLUMNS_MAX: usize = 56;
/// The section of the current song, which has no heading.
const CURRENT: &str = "";

/// Formats the order of a room.
pub(crate) struct OrderPrinter<'a> {
    view: &'a View,
    order: &'a OrderPage,
    remarks: Remarks<'a>,
}

/// One line of the table, and the section that it is listed under.
struct Line<'a> {
    section: &'a str,
    cells: Vec<String>,
}

/// How much of the order a table lists.
enum Extent {
    Whole,
    Partial,
}

impl<'a> OrderPrinter<'a> {
    pub fn new(view: &'a View, order: &'a OrderPage) -> Self {
        Self { view, order, remarks: Remarks::of(view, Some(order)) }
    }

    /// Returns `None` if all songs are queued requests, which need no headings.
    pub fn with_sections(view: &'a View, order: Option<&'a OrderPage>) -> Option<Self> {
        let is_plain = |order: &OrderPage| {
            source(order).is_none() && order.picks == 0 && read::is_all_queued(order)
        };
        order.filter(|order| !is_plain(order)).map(|order| Self::new(view, order))
    }

    /// A table of every row, with its waiting time.
    pub fn all(&self) -> String {
        let current = self.order.current.iter().map(|row| (CURRENT, row));
        let rows = current.chain(self.order.rows.iter().map(|row| (row.section.as_str(), row)));

        let lines = rows.map(|(section, row)| {
            let wait = match self.wait_ms(row) {
                Some(ms) => format!("in {}", text::clock(Flicks::from_millis(ms as i64))),
                None if section == CURRENT && row.entry == 0 => "copying".to_owned(),
                None => String::new(),
            };
            let cells = vec![
                format!("{} {:>5}", self.mark(section), id(row)),
                text::fit(&row_name(row), NAME_COLUMNS_MAX),
                rows::length(&song_of(row)),
                wait,
                self.remarks.origin(Some(row), &row.by),
                self.remarks.row_text(row),
            ];
            Line { section, cells }
        });
        self.table(lines.collect(), Extent::Whole)
    }

    /// A table of these queue entries, which also says how many more songs each section has.
    pub fn entries(&self, entries: &[Entry]) -> String {
        let current = self.view.room.at(self.view.settled()).entry.map(|entry| entry.id);

        let lines = entries.iter().map(|entry| {
            let row = self.remarks.row(entry.id);
            let section = match row {
                _ if Some(entry.id) == current => CURRENT,
                Some(row) => row.section.as_str(),
                None if entry.added_by.is_automatic() => "pick",
                None if self.order.list.is_some() => "list",
                None => "request",
            };

            let cells = vec![
                format!("{} {:>3}", self.mark(section), entry.id.0),
                text::fit(&text::entry_song(entry), NAME_COLUMNS_MAX),
                text::clock(entry.length()),
                self.remarks.origin(row, &entry.added_by),
                self.remarks.text(entry.id),
            ];
            Line { section, cells }
        });
        self.table(lines.collect(), Extent::Partial)
    }

    pub fn json(&self, row: &OrderRow, is_current: bool) -> Value {
        let mut object = rows::json(&song_of(row));
        self.remarks.add_row(&mut object, row);
        object["entry"] = json!((row.entry != 0).then_some(row.entry));
        object["added_by"] = json!(row.by);
        object["current"] = is_current.into();
        object["wait_ms"] = json!(self.wait_ms(row));
        object
    }

    /// The playing time until a row begins. It is unknown behind live sound, which has no known
    /// end, and behind a song that repeats.
    fn wait_ms(&self, row: &OrderRow) -> Option<u64> {
        let view = self.view;
        if view.playing().holds_queue() || view.room.repeat() == Repeat::One {
            return None;
        }

        let after_ms = row.after_ms?;
        match (&self.order.current, view.room.at(view.settled()).entry) {
            (Some(current), Some(entry)) if current.entry == entry.id.0 => {
                let after = Flicks::from_millis(after_ms as i64);
                let wait = starts_in(&view.room, &view.reply.listeners, view.now(), after);
                Some((wait.as_nanos() / 1_000_000) as u64)
            }
            // A song that has not begun counts in full.
            (current, _) => Some(current.as_ref().map_or(0, |it| song_of(it).length_ms) + after_ms),
        }
    }

    /// The symbol in front of a line, which marks the current song.
    fn mark(&self, section: &str) -> char {
        match section {
            CURRENT if self.view.room.at(self.view.settled()).playing => '▶',
            CURRENT => '⏸',
            _ => ' ',
        }
    }

    /// Lays out all lines as one table, so that the columns of all sections line up, and puts the
    /// headings between them. It also counts the songs that a partial table leaves out.
    fn table(&self, lines: Vec<Line<'_>>, extent: Extent) -> String {
        let is_partial = matches!(extent, Extent::Partial);
        let order = self.order;
        let (sections, cells): (Vec<&str>, Vec<Vec<String>>) =
            lines.into_iter().map(|line| (line.section, line.cells)).unzip();
        let table = text::table(&cells);
        let lines_of = |wanted: &str| -> Vec<String> {
            let lines =
                sections.iter().zip(table.lines()).filter(|(section, _)| **section == wanted);
            lines.map(|(_, line)| line.to_owned()).collect()
        };

        let mut out = lines_of(CURRENT);
        if is_partial && let Some(song) = awaited(order) {
            out.push(format!("  {song} starts as soon as it is copied"));
        }

        let counts =
            [("request", order.requests), ("list", order.from_list), ("pick", order.picks)];
        for (section, count) in counts {
            let listed = lines_of(section);
            let more = if is_partial { (count as usize).saturating_sub(listed.len()) } else { 0 };
            let total = listed.len() + more;
            let has_offline = order.list.as_ref().is_some_and(|list| list.unavailable > 0);
            if total > 0 || (section == "list" && has_offline) {
                out.push(format!("\n{}", heading(order, section, total)));
                out.extend(listed);
            }
            if more > 0 {
                out.push(format!("  {more} more to follow; `jam queue --all` lists everything"));
            }
        }
        out.join("\n").trim_start_matches('\n').to_owned()
    }
}

/// The queue's entries for a table, from the current song on. A short list on repeat is queued many
/// times over, and a table shows it once.
pub(crate) fn one_round(view: &View, order: Option<&OrderPage>) -> Vec<Entry> {
    let mut entries = view.room.queue_at(view.settled());
    if let Some(order) = order
        && order.list.is_some()
        && view.room.repeat() == Repeat::All
    {
        entries.truncate(1 + read::total(order));
    }
    entries
}

fn heading(order: &OrderPage, section: &str, count: usize) -> String {
    let mut facts = vec![text::count(count, "song")];
    let name = match (section, &order.list) {
        ("request", _) => "Requests".to_owned(),
        ("list", Some(list)) => {
            facts.push(format!("shuffle {}", if list.shuffle { "on" } else { "off" }));
            if list.unavailable > 0 {
                facts.push(format!("{} more offline", list.unavailable));
            }
            format!("Next from {}", text::clean(&list.title))
        }
        _ => format!("Next from {}", radio(order).as_deref().unwrap_or("autoplay")),
    };
    format!("{name} ({}):", facts.join(", "))
}

/// Tells the user when a new request will play, except on the full screen, which shows that itself.
/// This is only a remark, so if the room can't be read it prints nothing and returns `None`.
pub async fn report_wait(
    options: &Options,
    target: &mut Target,
    entry: u64,
    output: Output,
) -> Option<()> {
    if !output.is_text() || options.quiet || Capture::current().is_some() {
        return None;
    }

    let position = |order: &OrderPage| order.rows.iter().position(|row| row.entry == entry);
    let is_enough =
        |order: &OrderPage| position(order).is_some() || order.rows.len() > order.requests as usize;
    let order = read::until(options, target, is_enough).await.ok()?;
    let ahead = position(&order)?;
    let view = View::of(target).await.ok()?;

    let when = match ahead {
        0 => "next".to_owned(),
        _ => format!("after {}", text::count(ahead, "more song")),
    };
    let playing = view.playing();
    let wait_ms = OrderPrinter::new(&view, &order).wait_ms(&order.rows[ahead]);
    let wait = match (queue_waits_for(&playing.sound), wait_ms) {
        (Some(sound), _) => format!(", after {sound}"),
        _ if !playing.is_playing => "; the room is paused".to_owned(),
        (None, Some(ms)) => format!(", in {}", text::clock(Flicks::from_millis(ms as i64))),
        (None, None) => String::new(),
    };
    output.remark(&format!("{} plays {when}{wait}", row_name(&order.rows[ahead])));
    Some(())
}

/// The name of the room's list or radio.
pub fn source(order: &OrderPage) -> Option<String> {
    order.list.as_ref().map(|list| text::clean(&list.title)).or_else(|| radio(order))
}

/// The song that becomes current once it is copied.
pub fn awaited(order: &OrderPage) -> Option<String> {
    order.current.as_ref().filter(|row| row.entry == 0).map(row_name)
}

/// The value of a `--format` field for a row.
pub fn field(row: &OrderRow, field: EntryField) -> String {
    let song = song_of(row);
    text::clean(&match field {
        EntryField::Entry => id(row),
        EntryField::Song => song_name(&song),
        EntryField::Title => song.title,
        EntryField::Artist => song.artist,
        EntryField::Album => song.album,
        EntryField::Length => text::clock(Flicks::from_millis(song.length_ms as i64)),
        EntryField::Seconds => format!("{:.0}", song.length_ms as f64 / 1e3),
        EntryField::AddedBy => row.by.clone(),
        EntryField::Track => song.track,
    })
}

pub fn row_name(row: &OrderRow) -> String {
    song_name(&song_of(row))
}

pub fn song_name(song: &Row) -> String {
    if song.title.is_empty() { "a song that you may not see".to_owned() } else { rows::name(song) }
}

fn radio(order: &OrderPage) -> Option<String> {
    (!order.radio.is_empty()).then(|| format!("{} radio", text::clean(&order.radio)))
}

fn song_of(row: &OrderRow) -> Row {
    row.song.clone().unwrap_or_default()
}

/// The id that commands accept for a row: its entry number, or its row id if it is not queued.
fn id(row: &OrderRow) -> String {
    if row.entry == 0 { text::clean(&row.row) } else { row.entry.to_string() }
}
