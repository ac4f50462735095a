//! `jam report plays`: a set list or the split of a pool, as a table, JSON or CSV.

use jam_proto::wire::v1::{self as wire, PlayLine, PoolShare};
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::history::{NO_PLAYS, connect, remark_months, show_rows, with_months};
use crate::cli::{Options, ReportArgs};
use crate::error::Failure;
use crate::print::{dates, text};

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
/// What spreadsheets take for the start of a formula.
const FORMULA_MARKS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

pub(super) async fn plays(options: &Options, args: ReportArgs) -> Result<(), Failure> {
    let output = options.output();
    let period = args.period.read(!output.is_json() && !args.csv && args.pool.is_none());
    let (mut cluster, room) = connect(options, args.room).await?;
    let asked = wire::PlayReportRequest {
        room,
        from_unix: period.from_unix,
        to_unix: period.to_unix,
        pool_cents: args.pool,
        user: options.user()?,
    };
    let wire::PlayReport { lines, shares, months } =
        cluster.ask("the report", async |node, _| node.plays().report(asked.clone()).await).await?;
    if args.csv {
        output.remark(&period.to_string());
    } else if !output.is_json() {
        output.line(period.to_string());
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
                |it| with_months(share_json(it), &months),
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

fn line_json(line: &PlayLine) -> Value {
    let mut object = json!(line);
    object["type"] = "song".into();
    object
}

fn line_cells(line: &PlayLine, zone: Option<&TimeZone>) -> Vec<String> {
    let (played, kind) = match line.month.is_empty() {
        true => (dates::timestamp(line.played_unix, zone), "play"),
        false => (line.month.clone(), "monthly count"),
    };
    let texts =
        [&played, &line.room_name, &line.title, &line.artist, &line.album, &line.isrc, &line.label];
    let numbers =
        [line.seconds, line.listeners.into(), line.listener_seconds].map(|it| it.to_string());
    texts.into_iter().cloned().chain(numbers).chain([kind.to_owned()]).collect()
}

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

/// Without the last line's end. Excel needs a byte order mark to read more than ASCII as UTF-8.
fn to_csv(columns: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Result<String, Failure> {
    let write = || -> std::io::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(columns)?;
        for row in rows {
            writer.write_record(row.iter().map(|cell| as_text(cell)))?;
        }
        writer.into_inner().map_err(|error| error.into_error())
    };
    let bytes = write().map_err(|error| Failure::local("can't write CSV", error))?;
    let mark = if bytes.is_ascii() { "" } else { "\u{feff}" };
    Ok(format!("{mark}{}", String::from_utf8_lossy(&bytes).trim_end_matches('\n')))
}

/// Puts an apostrophe before what would be a formula, also where a spreadsheet splits cells at semicolons.
fn as_text(cell: &str) -> String {
    let guard = |part: &str| {
        let start = part.trim_start_matches(|it: char| it.is_whitespace() || it == '"');
        format!("{}{part}", if start.starts_with(FORMULA_MARKS) { "'" } else { "" })
    };
    text::clean(cell).split(';').map(guard).collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_stay_text_in_a_spreadsheet() {
        let titles = ["=1+1", " @x", "-é", "a;=b", "a, \"b\"", "1+1=2"];
        let csv = to_csv(&["title"], titles.iter().map(|it| vec![it.to_string()])).expect("CSV");
        assert_eq!(csv, "\u{feff}title\n'=1+1\n'@x\n'-é\na;'=b\n\"a, \"\"b\"\"\"\n1+1=2");
    }
}
