//! The commands that show what people have heard.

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
use jam_listener::print::text;
use jam_proto::wire::v1::Row;
use serde_json::{Value, json};

pub(crate) const NO_PLAYS: &str = "there are no plays; a song counts once it was heard for 30 s";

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
