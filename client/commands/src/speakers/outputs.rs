//! `jam outputs`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::run::{Context, Run};

const ID_COLUMNS: usize = 32;

/// List the audio devices for `jam join --output`
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam outputs")]
pub struct OutputsArgs {
    /// The audio backend: alsa, or pulseaudio (also for PipeWire)
    #[arg(long)]
    pub host: Option<String>,
}

impl Run for OutputsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let trims = options.trims()?;
        let found = jam_audio::list_outputs(self.host.as_deref())
            .map_err(|error| Failure::refused(ErrorCode::Audio, error.to_string()))?;
        if found.is_empty() {
            output
                .remark("no audio device was found; `jam join --output virtual` plays without one");
        }

        for device in found {
            let default = if device.default { "  (default)" } else { "" };
            let trim_ms = trims.ms(&device.id);
            let trim = trim_ms.map_or_else(String::new, |ms| format!("  {}", text::late(ms)));
            output.show(
                || json!({"id": device.id, "name": device.name, "default": device.default, "trim_ms": trim_ms}),
                || format!("{}  {}{default}{trim}", text::pad(&device.id, ID_COLUMNS), text::clean(&device.name)),
            );
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
