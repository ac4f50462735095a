//! What the commands that take many files do about those that are skipped or fail.

use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::{Output, error_json};
use jam_listener::print::text;
use jam_listener::songs::order::{Plan, Unread};
use jam_proto::error_code::ErrorCode;

pub(crate) fn tell_skipped(options: &Options, plan: &Plan, output: Output) {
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
    for (path, why) in &plan.bad_sheets {
        output.remark(&format!("skipped the cue sheet {}: {why}", text::path(path)));
    }
}

pub(crate) fn tell_failed(path: &Path, failure: &Failure, output: Output) {
    output.remark(&format!("jam: {}: {failure}", text::path(path)));
    if output.is_json() {
        let mut line = error_json(failure);
        line["error"]["file"] = path.display().to_string().into();
        output.show(|| line, String::new);
    }
}

/// Failures that are not about this file.
pub(crate) fn ends_all(code: &ErrorCode) -> bool {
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
