//! `jam cluster backup FILE --encrypt-to KEY`. No plaintext reaches the disk, so an interrupted
//! backup cannot be resumed.

use std::io;
use std::path::Path;

use jam_backup::{Contents, SequentialWriter, State};
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_world::system;

use super::args::BackupPlace;
use super::attachments::count_required;
use super::encryption::{PublicKey, STORE_REFUSAL, file_error};
use super::expect_none_lacking;
use crate::cluster::download;

/// Fails unless `to` names a file that does not exist yet.
pub(super) fn expect_new_file(to: &BackupPlace) -> Result<(), Failure> {
    let BackupPlace::Path(path) = to else { return Err(Failure::Usage(STORE_REFUSAL.to_owned())) };
    if path.is_dir() || path.to_string_lossy().ends_with(std::path::is_separator) {
        let why = "--encrypt-to needs a file, because each backup into a folder reads the songs of the last; give a file name";
        return Err(Failure::Usage(why.to_owned()));
    }

    if path.exists() {
        let why = format!(
            "{} exists. An encrypted backup replaces no file, because Jam can't read which cluster an earlier one is of; give it \
             another name, such as one with the date",
            text::path(path)
        );
        return Err(Failure::refused(ErrorCode::Local, why));
    }
    Ok(())
}

/// Writes an encrypted backup to a temporary file beside `path`, and renames it once it is complete
/// and durable. It never replaces a file.
pub(super) async fn write(
    options: &Options,
    cluster: &mut ClusterConnection,
    state: State,
    with_songs: bool,
    key: &PublicKey,
    path: &Path,
) -> Result<Contents, Failure> {
    let failed = |error: io::Error| file_error(path, error);
    let folder =
        path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let part = tempfile::Builder::new().prefix("jam-backup-").suffix(".part").tempfile_in(folder);
    let mut cipher = key.encrypt(part.map_err(failed)?).map_err(failed)?;

    let mut writer = SequentialWriter::new(&mut cipher, path)?;
    if with_songs {
        let lacking = writer.lacking(&state);
        download::fetch(options, cluster, &lacking, async |piece| writer.add(piece)).await?;
        expect_none_lacking(count_required(&state, &writer.lacking(&state)))?;
    }

    let contents = writer.finish(state)?;
    let part = cipher.finish().map_err(failed)?;
    part.as_file().sync_all().map_err(failed)?;
    part.persist_noclobber(path).map_err(|refused| failed(refused.error))?;
    system::sync_path(folder).map_err(failed)?;
    Ok(contents)
}
