//! `jam repeat` without a mode.

use serde_json::json;

use crate::commands::View;
use crate::error::Failure;
use crate::options::Options;
use crate::options::target::Target;
use crate::print::fields::repeat_name;
use crate::print::output::Output;
use crate::print::text;

pub(crate) async fn show(options: &Options, output: Output) -> Result<(), Failure> {
    let mut target = Target::find(options, None).await?;
    let repeat = View::of(&mut target).await?.room.repeat();
    let mode = repeat_name(repeat);
    let meaning = text::repeated(repeat).unwrap_or("nothing is repeated");
    output.show(
        || json!({"room": target.room.as_str(), "repeat": mode}),
        || format!("repeat is {mode}: {meaning}"),
    );
    Ok(())
}
