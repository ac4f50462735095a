//! Reports skipped and failed files for the commands that take many files.

use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::{Output, error_json};
use jam_listener::print::text;
use jam_listener::songs::order::{BadSheet, Plan, Unread};
use jam_proto::error_code::ErrorCode;

/// Reports the files, folders and cue sheets that a plan leaves out.
pub(crate) fn report_skipped(options: &Options, plan: &Plan, output: Output) {
    if options.verbose || plan.skipped.len() == 1 {
        for path in &plan.skipped {
            output.remark(&format!("skipped {}: not a song", text::path(path)));
        }
    } else if !plan.skipped.is_empty() {
        let files = text::count(plan.skipped.len(), "file");
        output.remark(&format!("skipped {files} that are not songs; -v lists them"));
    }

    for Unread { folder, why } in &plan.unread {
        output.remark(&format!("skipped the folder {}: {why}", text::path(folder)));
    }
    for BadSheet { path, why } in &plan.bad_sheets {
        output.remark(&format!("skipped the cue sheet {}: {why}", text::path(path)));
    }
}

/// Reports the failure of one file, as a remark or as a line of JSON.
pub(crate) fn report_failed(path: &Path, failure: &Failure, output: Output) {
    output.remark(&format!("jam: {}: {failure}", text::path(path)));
    if output.is_json() {
        let mut line = error_json(failure);
        line["error"]["file"] = path.display().to_string().into();
        output.show(|| line, String::new);
    }
}

/// Whether the failure of one file ends the whole command: its outcome is unknown, or the other
/// files would fail in the same way.
pub(crate) fn ends_command(failure: &Failure) -> bool {
    let is_outcome_unknown = matches!(failure, Failure::Unknown { .. } | Failure::Forgotten { .. });
    is_outcome_unknown || affects_every_file(&failure.code())
}

/// Whether the failure concerns the cluster, the room or the user rather than one file.
fn affects_every_file(code: &ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NoQuorum
            | ErrorCode::NoLeader
            | ErrorCode::LevelNeeded
            | ErrorCode::SessionsFull
            | ErrorCode::SessionExpired
            | ErrorCode::Unreachable
            | ErrorCode::Unavailable
            | ErrorCode::Timeout
            | ErrorCode::UploadBroken
            | ErrorCode::Unauthenticated
            | ErrorCode::LoggedOut
            | ErrorCode::NotAllowed
            | ErrorCode::Forbidden
            | ErrorCode::RoomUnknown
            | ErrorCode::QueueFull
            | ErrorCode::SessionDamaged
    )
}
