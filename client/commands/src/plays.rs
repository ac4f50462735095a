//! The commands that show what people have heard, and the plays in `jam me export`.

pub mod friends;
mod period;
pub mod privacy;
pub mod recent;
pub mod report;
pub mod stats;

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::{speakers, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, Row};
use serde_json::{Value, json};

pub(crate) const NO_PLAYS: &str = "there are no plays; a song counts once it was heard for 30 s";

/// Adds the privacy settings, the speakers and the plays to `jam me export`. An older cluster has
/// none of them.
pub(crate) async fn export(options: &Options, all: &mut Value) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let user = options.user()?;

    let request = wire::PrivacyRequest { user: user.clone(), ..Default::default() };
    let settings = cluster
        .ask("the export", async |node, _| node.plays().privacy(request.clone()).await)
        .await;
    all["privacy"] = match settings {
        Err(failure) if failure.code() == ErrorCode::Unimplemented => return Ok(()),
        settings => json!(settings?),
    };

    if all["kind"] == "account" || all["kind"] == "operator" {
        let list = cluster
            .ask("the export", async |node, _| {
                node.speakers().list(wire::ListSpeakersRequest {}).await
            })
            .await?;
        all["speakers"] =
            list.speakers.iter().map(|speaker| speakers::json(speaker, &list.house)).collect();
    }

    let mut lines = Vec::new();
    loop {
        let request = wire::ExportPlaysRequest { offset: lines.len() as u32, user: user.clone() };
        cluster.extend(options.deadline);
        let page = cluster
            .ask("the export", async |node, _| node.plays().export(request.clone()).await)
            .await?;
        if page.lines.is_empty() {
            all["plays"] = json!(lines);
            return Ok(());
        }
        lines.extend(page.lines);
    }
}

/// Connects, and also returns the code of the room that the command line names. The code is empty
/// if it names none.
pub(crate) async fn connect(
    options: &Options,
    room: Option<String>,
) -> Result<(ClusterConnection, String), Failure> {
    if room.is_none() && !options.is_room_typed {
        return Ok((options.find().await?, String::new()));
    }
    let target = Target::find(options, room.as_deref()).await?;
    Ok((target.cluster, target.room.to_string()))
}

/// Tells the user which months are kept only as monthly counts.
pub(crate) fn remark_months(output: Output, months: &[String]) {
    if !months.is_empty() {
        let months = text::clean(&months.join(", "));
        output.remark(&format!(
            "plays of {months} are kept as monthly counts, which are included whole"
        ));
    }
}

/// Adds to a JSON result which months are kept only as monthly counts.
pub(crate) fn with_months(mut object: Value, months: &[String]) -> Value {
    object["monthly_counts"] = json!(months);
    object
}

/// The title and artist of a song, or an empty text without one.
fn title(row: &Option<Row>) -> String {
    row.as_ref().map(|row| text::song(&row.title, &row.artist)).unwrap_or_default()
}

/// Moves the fields of the object under the key `inner` to the top level.
fn flat(mut object: Value, inner: &str) -> Value {
    if let Some(outer) = object.as_object_mut()
        && let Some(Value::Object(fields)) = outer.remove(inner)
    {
        outer.extend(fields);
    }
    object
}
