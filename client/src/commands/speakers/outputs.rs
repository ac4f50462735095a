//! `jam outputs`

use jam_proto::error_code::ErrorCode;
use serde_json::json;

use crate::audio;
use crate::error::Failure;
use crate::options::Options;
use crate::print::output::Output;
use crate::print::text;

/// Lists the devices that `--output` takes.
pub fn outputs(options: &Options, host: Option<&str>, output: Output) -> Result<(), Failure> {
    let trims = options.trims()?;
    let found = audio::list_outputs(host)
        .map_err(|error| Failure::refused(ErrorCode::Audio, error.to_string()))?;
    if found.is_empty() {
        output.remark("no audio device was found; `jam join --output virtual` plays without one");
    }
    for device in found {
        let default = if device.default { "  (default)" } else { "" };
        let trim_ms = trims.ms(&device.id);
        let trim = trim_ms.map_or_else(String::new, |ms| format!("  {}", text::late(ms)));
        output.show(
            || json!({"id": device.id, "name": device.name, "default": device.default, "trim_ms": trim_ms}),
            || format!("{}  {}{default}{trim}", text::pad(&device.id, 32), text::clean(&device.name)),
        );
    }
    Ok(())
}
