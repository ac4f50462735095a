//! Distinguishes one bad file from a server whose music disk is unmounted. Such a server still
//! answers all other calls from its database.

use jam_proto::library::{Library, SourceId};
use jam_subsonic::client::{Client, Error};

use crate::changes::Changes;

pub(super) const PROBLEM: &str = "the Subsonic server lists its songs but can't read their files; check that its music disk is mounted";
/// With a tenth of all files bad, one check in 100,000 sees an outage, and the next one ends it.
const SAMPLES: usize = 5;

/// Whether the account lacks the permission, which is Subsonic's error code 50.
pub(super) fn is_forbidden(error: &Error) -> bool {
    matches!(error, Error::Refused { code: 50, .. })
}

/// Whether the server failed to read a file.
pub(super) fn is_unreadable(error: &Error) -> bool {
    !is_forbidden(error)
        && matches!(error, Error::NotFound | Error::Refused { .. } | Error::Status(404 | 500))
}

/// Whether the server knows several random songs, and can read none of them.
pub(super) async fn is_disk_away(
    changes: &Changes,
    server: &Client,
    source: Option<SourceId>,
) -> bool {
    let Some(source) = source else { return false };
    let library = changes.group.read(|state| state.library().clone());
    // Without a sample, no outage is assumed.
    let ids = changes.compute(move || sample(&library, source)).await.unwrap_or_default();

    let mut unreadable = 0;
    for id in ids {
        if !server.file(&id).await.is_err_and(|error| is_unreadable(&error)) {
            return false;
        }
        // A song that the server has dropped needs a scan, which an offline source does not get.
        if server.song(&id).await.is_ok() {
            unreadable += 1;
        }
    }
    unreadable > 1
}

/// The remote ids of a few random songs of a source.
fn sample(library: &Library, source: SourceId) -> Vec<String> {
    let items = library.items().filter(|item| item.source == Some(source) && !item.is_missing);
    let mut items: Vec<_> = items.collect();
    let drawn = std::iter::from_fn(|| {
        let at = rand::random::<u64>().checked_rem(items.len() as u64)?;
        Some(items.swap_remove(at as usize))
    });
    drawn.filter_map(|item| Some(item.details().file?.remote_id)).take(SAMPLES).collect()
}
