//! The exit codes by which `jam host` learns why its node has stopped.

use std::error::Error;
use std::io;

use jam_api::config::node_file::LostFile;
use jam_cli::{DATA_LOST_EXIT_CODE, REMOVED_EXIT_CODE};
use jam_engine::disk::identity::FolderError;
use jam_engine::group::formation::StartError;
use jam_engine::group::unique::evidence::Unfit;
use jam_engine::raft::store::StoreError;

/// Returns `None` for a failure that has no code of its own.
pub fn detailed(error: &anyhow::Error) -> Option<u8> {
    error.chain().find_map(of_cause)
}

fn of_cause(cause: &(dyn Error + 'static)) -> Option<u8> {
    // These wrappers do not name what they wrap as their source.
    match cause.downcast_ref() {
        Some(StartError::Folder(inner)) => return of_cause(inner),
        Some(StartError::Store(inner)) => return of_cause(inner),
        Some(StartError::Unfit(inner)) => return of_cause(inner),
        _ => {}
    }
    if let Some(error) = cause.downcast_ref::<io::Error>() {
        return of_cause(error.get_ref()?);
    }

    if let Some(Unfit::RemovedMachine { .. }) = cause.downcast_ref() {
        return Some(REMOVED_EXIT_CODE);
    }
    let is_lost = cause.is::<LostFile>()
        || cause.downcast_ref().is_some_and(StoreError::is_data_lost)
        || matches!(cause.downcast_ref(), Some(FolderError::Lost { .. }));
    is_lost.then_some(DATA_LOST_EXIT_CODE)
}
