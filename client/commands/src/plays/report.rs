//! `jam report plays`: a set list or the split of a pool, as a table, JSON or CSV.

pub mod args;
mod royalties;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_files::shares::Shares;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{dates, text};
use jam_proto::wire::v1::{self as wire, CountedSong, PlayLine, PoolShare};
use jam_screen::commands::JobKind;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use self::args::{PlaysArgs, ReportArgs, ReportVerb};
use self::royalties::Payout;
use super::{NO_PLAYS, connect, remark_months, with_months};
use crate::common::run::{Context, Run};
use crate::common::table::show_rows;

const LINE_COLUMNS: [&str; 11] = [
    "played",
    "room",
    "title",
    "artist",
    "album",
    "isrc",
    "label",
    "seconds",
    "listeners",
    "listener_seconds",
    "kind",
];

const TABLE_COLUMNS: [&str; 6] = ["played", "room", "song", "ISRC", "seconds", "listeners"];
const SHARE_COLUMNS: [&str; 3] = ["holder", "plays", "amount"];
const PAYOUT_COLUMNS: [&str; 4] = ["holder", "plays", "left_out", "amount"];
const SONG_COLUMNS: [&str; 5] = ["title", "artist", "isrc", "plays", "left_out"];
/// The characters that spreadsheets take for the start of a formula.
const FORMULA_MARKS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

impl Run for ReportArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let ReportVerb::Plays(args) = self.verb;
        report_plays(options, args).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Prints the plays of a period, or the shares of a pool of money, as a table, CSV or JSON.
async fn report_plays(options: &Options, args: PlaysArgs) -> Result<(), Failure> {
    let output = options.output();
    let is_for_payment = args.pool.is_some() || args.royalties.is_given();
    // Reports for programs and for payments use UTC, so that every machine gets the same result.
    let is_local = !output.is_json() && !args.csv && !is_for_payment;
    let period = args.period.read(is_local);
    let table = args.royalties.shares.as_deref().map(royalties::read_shares).transpose()?;
    let counting = args.royalties.is_given().then(|| wire::PlayCounting {
        daily_cap: args.royalties.daily_cap.unwrap_or(0),
        per_listener: args.royalties.per_listener,
        utc_offsets: royalties::utc_offsets(&period),
    });

    let (mut cluster, room) = connect(options, args.room.clone()).await?;
    let request = wire::PlayReportRequest {
        room,
        from_unix: period.from_unix,
        to_unix: period.to_unix,
        pool_cents: args.pool,
        user: options.user()?,
        counting,
    };
    let wire::PlayReport { mut lines, shares, months, counted } = cluster
        .ask("the report", async |node, _| node.plays().report(request.clone()).await)
        .await?;

    if args.csv {
        output.remark(&period.to_string());
    } else if !output.is_json() {
        output.line(period.to_string());
    }
    if let Some(counted) = counted {
        return show_counted(output, &args, counted.songs, &table.unwrap_or_default(), &months);
    }

    if !output.is_json() || args.csv {
        number_namesakes(&mut lines);
    }
    let line_cells = |line| line_cells(line, args.period.time_zone.as_ref());
    let table_cells = |line: &PlayLine| table_cells(line, &period.zone);
    match (args.csv, args.pool) {
        (true, None) => output.line(to_csv(&LINE_COLUMNS, lines.iter().map(line_cells))?),
        (true, Some(_)) => output.line(to_csv(&SHARE_COLUMNS, shares.iter().map(share_cells))?),
        (false, None) => show_rows(output, &TABLE_COLUMNS, &lines, line_json, table_cells),
        (false, Some(_)) => {
            show_rows(
                output,
                &SHARE_COLUMNS,
                &shares,
                |share| with_months(share_json(share), &months),
                share_cells,
            );
        }
    }

    if lines.is_empty() && shares.is_empty() {
        output.remark(NO_PLAYS);
    }
    remark_months(output, &months);
    Ok(())
}

/// Numbers rooms that have the same name, such as personal rooms. Their codes are not used for
/// this, since a code would let the report's readers into the room.
fn number_namesakes(lines: &mut [PlayLine]) {
    let mut rooms_by_name = BTreeMap::<String, Vec<String>>::new();
    for line in lines {
        let rooms = rooms_by_name.entry(line.room_name.clone()).or_default();
        let index = rooms.iter().position(|room| *room == line.room).unwrap_or(rooms.len());
        if index == rooms.len() {
            rooms.push(line.room.clone());
        }
        if index > 0 {
            line.room_name = format!("{} ({})", line.room_name, index + 1);
        }
    }
}

/// Prints a report with royalty options. With a pool, it lists the holders and then the songs that
/// lost plays to the cap. Without one, it lists all songs.
fn show_counted(
    output: Output,
    args: &PlaysArgs,
    mut songs: Vec<CountedSong>,
    table: &Shares,
    months: &[String],
) -> Result<(), Failure> {
    let payouts = args.pool.map(|cents| royalties::payouts(&songs, table, cents));
    songs.sort_by_key(|song| Reverse((song.left_out, song.plays)));
    let capped = &songs[..songs.partition_point(|song| song.left_out > 0)];

    let song_object = |song: &CountedSong| with_months(song_json(song), months);
    match (args.csv, &payouts) {
        (true, None) => output.line(to_csv(&SONG_COLUMNS, songs.iter().map(song_cells))?),
        (true, Some(all)) => output.line(to_csv(&PAYOUT_COLUMNS, all.iter().map(payout_cells))?),
        (false, None) => show_rows(output, &SONG_COLUMNS, &songs, song_object, song_cells),
        (false, Some(all)) => {
            let object = |payout: &Payout| with_months(payout_json(payout), months);
            show_rows(output, &PAYOUT_COLUMNS, all, object, payout_cells);
            if !capped.is_empty() && !output.is_json() {
                output.line("\nSongs with plays above the cap".to_owned());
            }
            show_rows(output, &SONG_COLUMNS, capped, song_object, song_cells);
        }
    }

    remark_on_counts(output, args, &songs, table);
    remark_months(output, months);
    Ok(())
}

/// Tells the user how many plays the cap has left out, and how many songs lack shares.
fn remark_on_counts(output: Output, args: &PlaysArgs, songs: &[CountedSong], table: &Shares) {
    if songs.is_empty() {
        return output.remark(NO_PLAYS);
    }

    if let Some(cap) = args.royalties.daily_cap {
        let left_out: u64 = songs.iter().map(|song| song.left_out).sum();
        let all: u64 = songs.iter().map(|song| song.plays + song.left_out).sum();
        let all = text::count(all as usize, "play");
        output.remark(&format!("the daily cap of {cap} left out {left_out} of {all}"));

        let late: u64 = songs.iter().map(|song| song.left_out_late).sum();
        if late > 0 {
            output.remark(&format!(
                "for {late} of those, the cap was reached on the day they were reported; they are offline or back-dated plays"
            ));
        }
    }

    let unlisted = songs.iter().filter(|song| royalties::shares_of(song, table).is_none()).count();
    if args.royalties.shares.is_some() && unlisted > 0 {
        let all = text::count(songs.len(), "song");
        output.warn(&format!(
            "the file has no shares for {unlisted} of {all}; the label or artist is paid for those"
        ));
    }
}

fn song_json(song: &CountedSong) -> Value {
    let CountedSong { id, title, artist, isrc, plays, left_out, left_out_late, .. } = song;
    json!({"type": "song", "id": id, "title": title, "artist": artist, "isrc": isrc, "plays": plays, "left_out": left_out, "left_out_late": left_out_late})
}

fn song_cells(song: &CountedSong) -> Vec<String> {
    let CountedSong { title, artist, isrc, plays, left_out, .. } = song;
    vec![title.clone(), artist.clone(), isrc.clone(), plays.to_string(), left_out.to_string()]
}

fn payout_json(payout: &Payout) -> Value {
    let holder = payout.holder.clone();
    let mut object = share_json(&PoolShare { holder, plays: payout.plays, cents: payout.cents });
    object["left_out"] = payout.left_out.into();
    object
}

fn payout_cells(payout: &Payout) -> Vec<String> {
    let Payout { holder, plays, left_out, cents, .. } = payout;
    vec![holder.clone(), plays.to_string(), left_out.to_string(), amount(*cents)]
}

fn line_json(line: &PlayLine) -> Value {
    let mut object = json!(line);
    object["type"] = "song".into();
    object
}

/// The cells for [`LINE_COLUMNS`]. A line is either one play or the count of a month.
fn line_cells(line: &PlayLine, zone: Option<&TimeZone>) -> Vec<String> {
    let is_play = line.month.is_empty();
    let played =
        if is_play { dates::timestamp(line.played_unix, zone) } else { line.month.clone() };
    let kind = if is_play { "play" } else { "monthly count" };

    vec![
        played,
        line.room_name.clone(),
        line.title.clone(),
        line.artist.clone(),
        line.album.clone(),
        line.isrc.clone(),
        line.label.clone(),
        line.seconds.to_string(),
        line.listeners.to_string(),
        line.listener_seconds.to_string(),
        kind.to_owned(),
    ]
}

/// The cells for [`TABLE_COLUMNS`].
fn table_cells(line: &PlayLine, zone: &TimeZone) -> Vec<String> {
    vec![
        if line.month.is_empty() {
            dates::minute_in(line.played_unix, zone)
        } else {
            line.month.clone()
        },
        line.room_name.clone(),
        text::song(&line.title, &line.artist),
        line.isrc.clone(),
        line.seconds.to_string(),
        line.listeners.to_string(),
    ]
}

fn share_json(share: &PoolShare) -> Value {
    let PoolShare { holder, plays, cents } = share;
    json!({"type": "share", "id": holder, "title": holder, "holder": holder, "plays": plays, "cents": cents, "amount": amount(*cents)})
}

fn share_cells(share: &PoolShare) -> Vec<String> {
    vec![share.holder.clone(), share.plays.to_string(), amount(share.cents)]
}

fn amount(cents: u64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

/// Formats rows as CSV, without a final line break. Text that is not ASCII gets a byte order mark,
/// which Excel needs to read it as UTF-8.
fn to_csv(columns: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Result<String, Failure> {
    let write = || -> std::io::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(columns)?;
        for row in rows {
            writer.write_record(row.iter().map(|cell| escape_formulas(cell)))?;
        }
        writer.into_inner().map_err(|error| error.into_error())
    };
    let bytes = write().map_err(|error| Failure::local("can't write CSV", error))?;

    let mark = if bytes.is_ascii() { "" } else { "\u{feff}" };
    Ok(format!("{mark}{}", String::from_utf8_lossy(&bytes).trim_end_matches('\n')))
}

/// Puts an apostrophe before text that would be a formula. It does so after each semicolon too,
/// since some spreadsheets split cells there.
fn escape_formulas(cell: &str) -> String {
    let guard = |part: &str| {
        let start = part.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '"');
        format!("{}{part}", if start.starts_with(FORMULA_MARKS) { "'" } else { "" })
    };
    text::clean(cell).split(';').map(guard).collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rooms_with_one_name_are_numbered() {
        let rooms = [("A", "My music"), ("B", "Bar"), ("C", "My music"), ("A", "My music")];
        let mut lines = rooms.map(|(room, name)| PlayLine {
            room: room.into(),
            room_name: name.into(),
            ..Default::default()
        });
        number_namesakes(&mut lines);
        assert_eq!(lines.map(|it| it.room_name), ["My music", "Bar", "My music (2)", "My music"]);
    }

    #[test]
    fn titles_stay_text_in_a_spreadsheet() {
        let titles = ["=1+1", " @x", "-é", "a;=b", "a, \"b\"", "1+1=2"];
        let csv = to_csv(&["title"], titles.iter().map(|it| vec![it.to_string()])).expect("CSV");
        assert_eq!(csv, "\u{feff}title\n'=1+1\n'@x\n'-é\na;'=b\n\"a, \"\"b\"\"\"\n1+1=2");
    }
}
