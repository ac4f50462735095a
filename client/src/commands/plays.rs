//! `jam recent`, `jam stats`, `jam friends`, `jam privacy`, and the history's part of `jam me export`.

pub(super) mod report;

use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, Row};
use serde_json::{Value, json};

use crate::error::Failure;
use crate::net::connection::ClusterConnection;
use crate::options::Options;
use crate::options::target::Target;
use crate::print::output::Output;
use crate::print::{dates, speakers, text};

pub(super) async fn recent(
    options: &Options,
    room: Option<String>,
    limit: usize,
) -> Result<(), Failure> {
    let (mut cluster, room) = connect(options, room).await?;
    let mut asked = wire::RecentPlaysRequest { room, user: options.user()?, ..Default::default() };
    let mut plays = Vec::new();
    while plays.len() < limit {
        asked.offset = plays.len() as u32;
        asked.limit = u32::try_from(limit - plays.len()).unwrap_or(u32::MAX);
        cluster.extend(options.deadline);
        let page = cluster
            .ask("the history", async |node, _| node.plays().recent(asked.clone()).await)
            .await?;
        let is_last =
            page.plays.is_empty() || plays.len() + page.plays.len() >= page.total as usize;
        plays.extend(page.plays);
        if is_last {
            break;
        }
    }
    show_rows(
        options.output(),
        &[],
        &plays,
        |play| flat(json!(play), "song"),
        |play| {
            let place = match asked.room.is_empty() {
                true => play.room_name.clone(),
                false => text::count(play.listeners as usize, "listener"),
            };
            vec![dates::minute(play.played_unix), title(&play.song), place]
        },
    );
    if plays.is_empty() {
        options.output().remark(NO_PLAYS);
    }
    Ok(())
}

pub(super) const NO_PLAYS: &str = "there are no plays; a song counts once it was heard for 30 s";

pub(super) async fn stats(
    options: &Options,
    period: dates::Period,
    limit: u32,
) -> Result<(), Failure> {
    let dates::Period { from_unix, to_unix, .. } = period;
    let asked = wire::PlayStatsRequest { from_unix, to_unix, limit, user: options.user()? };
    let (mut cluster, output) = (options.find().await?, options.output());
    let stats = cluster
        .ask("the statistics", async |node, _| node.plays().stats(asked.clone()).await)
        .await?;
    let count = |plays: u64| text::count(plays as usize, "play");
    if stats.plays == 0 {
        output.remark(&format!("{period}: {NO_PLAYS}"));
    } else if !output.is_json() {
        let time = humantime::format_duration(Duration::from_secs(stats.seconds));
        output.line(format!("{period}: {}, {time}", count(stats.plays)));
    }
    for (heading, top) in
        [("songs", stats.songs), ("artists", stats.artists), ("genres", stats.genres)]
    {
        if !top.is_empty() && !output.is_json() {
            output.line(format!("\nTop {heading}"));
        }
        let object = |it: &wire::TopRow| with_months(flat(json!(it), "row"), &stats.months);
        show_rows(output, &[], &top, object, |it| vec![count(it.plays), title(&it.row)]);
    }
    remark_months(output, &stats.months);
    Ok(())
}

pub(super) async fn friends(options: &Options) -> Result<(), Failure> {
    let (mut cluster, asked) = (options.find().await?, wire::ListeningNowRequest {});
    let now = cluster
        .ask("the listeners", async |node, _| node.plays().listening_now(asked).await)
        .await?;
    let row = |it: &wire::ListeningPerson| vec![it.name.clone(), title(&it.song)];
    show_rows(options.output(), &[], &now.people, |it| flat(json!(it), "song"), row);
    if now.people.is_empty() {
        options.output().remark(
            "nobody who shares it is listening; `jam privacy listening-now on` shares yours",
        );
    }
    Ok(())
}

pub(super) async fn privacy(
    options: &Options,
    change: Option<(String, String)>,
) -> Result<(), Failure> {
    let new = |name: &str| change.as_ref().filter(|it| it.0 == name).map(|it| it.1 == "on");
    let asked = wire::PrivacyRequest {
        history: new("history"),
        listening_now: new("listening-now"),
        user: options.user()?,
    };
    let mut cluster = options.find().await?;
    let now = cluster
        .edit("the settings", &mut false, async |node, _| node.plays().privacy(asked.clone()).await)
        .await?;
    let row = |name, is_on, if_on, if_off| {
        let cells = if is_on { [name, "on", if_on] } else { [name, "off", if_off] };
        cells.map(str::to_owned).to_vec()
    };
    let rows = [
        row(
            "history",
            now.history,
            "the cluster records your plays",
            "the cluster does not record your plays",
        ),
        row(
            "listening-now",
            now.listening_now,
            "other accounts see the song that you hear, and your plays count in Popular",
            "other accounts do not see the song that you hear, and your plays do not count in Popular",
        ),
    ];
    options.output().show(|| json!(now), || text::table(&rows));
    Ok(())
}

/// Adds the settings, the plays and the speakers. An older cluster has none.
pub(in crate::commands) async fn export(options: &Options, all: &mut Value) -> Result<(), Failure> {
    let (mut cluster, user) = (options.find().await?, options.user()?);
    let asked = wire::PrivacyRequest { user: user.clone(), ..Default::default() };
    all["privacy"] = match cluster
        .ask("the export", async |node, _| node.plays().privacy(asked.clone()).await)
        .await
    {
        Err(failure) if failure.code() == ErrorCode::Unimplemented => return Ok(()),
        settings => json!(settings?),
    };
    if all["kind"] == "account" || all["kind"] == "operator" {
        let list = cluster
            .ask("the export", async |node, _| {
                node.speakers().list(wire::ListSpeakersRequest {}).await
            })
            .await?;
        all["speakers"] = list.speakers.iter().map(|it| speakers::json(it, &list.house)).collect();
    }
    let mut lines = Vec::new();
    loop {
        let asked = wire::ExportPlaysRequest { offset: lines.len() as u32, user: user.clone() };
        cluster.extend(options.deadline);
        let page = cluster
            .ask("the export", async |node, _| node.plays().export(asked.clone()).await)
            .await?;
        if page.lines.is_empty() {
            all["plays"] = json!(lines);
            return Ok(());
        }
        lines.extend(page.lines);
    }
}

/// With the code of the room that the command line names; empty if it names none.
pub(super) async fn connect(
    options: &Options,
    room: Option<String>,
) -> Result<(ClusterConnection, String), Failure> {
    if room.is_none() && !options.is_room_typed {
        return Ok((options.find().await?, String::new()));
    }
    let target = Target::find(options, room.as_deref()).await?;
    Ok((target.cluster, target.room.to_string()))
}

/// A line of JSON for each, or one table.
pub(super) fn show_rows<T>(
    output: Output,
    headings: &[&str],
    all: &[T],
    object: impl Fn(&T) -> Value,
    row: impl Fn(&T) -> Vec<String>,
) {
    if output.is_json() {
        all.iter().for_each(|one| output.show(|| object(one), String::new));
    } else if !all.is_empty() {
        let headings =
            (!headings.is_empty()).then(|| headings.iter().map(|it| it.to_string()).collect());
        let rows = all.iter().map(|one| row(one).iter().map(|cell| text::clean(cell)).collect());
        output.line(text::table(&headings.into_iter().chain(rows).collect::<Vec<_>>()));
    }
}

pub(super) fn remark_months(output: Output, months: &[String]) {
    if !months.is_empty() {
        let months = text::clean(&months.join(", "));
        output.remark(&format!(
            "plays of {months} are kept as monthly counts, which are included whole"
        ));
    }
}

pub(super) fn with_months(mut object: Value, months: &[String]) -> Value {
    object["monthly_counts"] = json!(months);
    object
}

fn title(row: &Option<Row>) -> String {
    row.as_ref().map(|row| text::song(&row.title, &row.artist)).unwrap_or_default()
}

/// Moves the fields of an inner object to the top.
fn flat(mut object: Value, inner: &str) -> Value {
    if let Some(outer) = object.as_object_mut()
        && let Some(Value::Object(fields)) = outer.remove(inner)
    {
        outer.extend(fields);
    }
    object
}
