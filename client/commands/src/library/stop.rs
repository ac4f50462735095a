//! `jam library stop`

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::ChangeRoomRequest;
use serde_json::json;

use crate::common::room_library::{change, read};

/// Stops the cursor with this number, or all cursors of the room. A cursor keeps adding the songs
/// of an album, a playlist or the library.
pub(crate) async fn stop(
    options: &Options,
    number: Option<u64>,
    output: Output,
) -> Result<(), Failure> {
    let mut target = Target::find(options, None).await?;
    let mut cursors = read(&mut target).await?.cursors;
    cursors.retain(|cursor| number.is_none_or(|number| cursor.cursor == number));

    if cursors.is_empty() {
        if let Some(number) = number {
            let message = format!(
                "nothing with the number {number} is being added; see `jam queue --verbose`"
            );
            return Err(Failure::refused(ErrorCode::ItemUnknown, message));
        }
        output.remark("nothing is being added to this room");
    }

    for cursor in cursors {
        let request = ChangeRoomRequest { stop_cursor: cursor.cursor, ..Default::default() };
        change(options, &mut target, request).await?;
        output.show(|| json!(cursor), || format!("stopped adding {}", text::clean(&cursor.title)));
    }
    Ok(())
}
