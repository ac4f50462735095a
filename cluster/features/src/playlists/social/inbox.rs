//! An account's inbox: invitations, others' edits of its playlists, and new songs.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use jam_proto::ids::RoomCode;
use jam_proto::library::Selection;
use jam_proto::playlists::{INBOX_SECS, Mark, Playlist, User};
use jam_proto::wire::log::v1::{EditRun, StoredInbox, StoredInvitation};
use jam_proto::wire::v1::{InboxItem, InboxPage, InboxPosition, Row};

use super::{arrivals, link};
use crate::playlists::reader::Reader;

const EDITED_MAX: usize = 50;
/// An owner can make anybody an editor of any number of playlists.
const EDITED_OF_ONE_OWNER_MAX: usize = 5;
/// A change that raises no revision, such as a new name or an item's expiry, shows after this long.
const VERSION_SECS: i64 = 600;

/// A playlist with the edits that others have made.
struct EditedList<'a> {
    list: &'a Arc<Playlist>,
    /// The newest comes first.
    runs: Vec<&'a EditRun>,
}

/// The caller's inbox. The page has no items if its version is the `known` one.
pub(super) fn page(reader: &Reader, known: &str, now_unix: i64) -> InboxPage {
    let state = &reader.state;
    let inbox = state.playlists().inbox(&reader.user);
    let open = inbox.invitations.iter().filter(|stored| {
        inbox.dismissed_up_to(&stored.id()) == 0
            && state.playlists().is_invitation_open(state.view(), &reader.user, stored, now_unix)
    });
    let mut items: Vec<_> = open.filter_map(|stored| invitation(reader, stored)).collect();

    let revision = state.playlists().revision();
    let library = state.library();
    let version =
        format!("{revision}.{}.{}.{}", library.revision(), items.len(), now_unix / VERSION_SECS);
    if version == known {
        return InboxPage { version, ..InboxPage::default() };
    }

    items.extend(edited(reader, &inbox, now_unix));
    for item in &mut items {
        item.unread = item.serial > inbox.read_revision;
    }
    // The serials of arrivals are item ids and not revisions, so they have their own read mark.
    items.extend(arrivals::items(reader, &inbox, now_unix));
    items.sort_by_key(|item| Reverse((item.at_unix, item.serial)));

    let item = library.items().next_back().map_or(0, |item| item.id.0);
    InboxPage {
        unread: items.iter().filter(|item| item.unread).count() as u32,
        items,
        position: Some(InboxPosition { revision, item }),
        version,
    }
}

/// Returns `None` if the room is gone, or the sender no longer sees the playlist.
fn invitation(reader: &Reader, stored: &StoredInvitation) -> Option<InboxItem> {
    let state = &reader.state;
    let row = match Selection::parse(&stored.target) {
        Some(Selection::Playlist(id)) => {
            let sender = User::parse(&stored.sender)?;
            let list = state.playlists().playlist_for(state.view(), &sender, id).ok()?;
            reader.playlist_row(list)
        }
        _ => Row {
            r#type: "room".to_owned(),
            id: stored.target.clone(),
            title: state.room(&RoomCode::parse(&stored.target).ok()?)?.name().to_owned(),
            ..Row::default()
        },
    };

    Some(InboxItem {
        id: stored.id(),
        kind: if stored.granted { "editor" } else { "invitation" }.to_owned(),
        serial: stored.revision,
        at_unix: stored.sent_unix,
        from: vec![link(reader, &stored.sender)],
        from_total: 1,
        rows: vec![row],
        rows_total: 1,
        role: stored.role.clone(),
        ..InboxItem::default()
    })
}

/// One item for each playlist that others have edited. The limits apply before dismissals, so
/// dismissing one item uncovers no other.
fn edited(reader: &Reader, inbox: &StoredInbox, now_unix: i64) -> Vec<InboxItem> {
    let lists = reader.state.playlists();
    let caller = reader.user.to_string();
    let followed: BTreeMap<_, _> = lists
        .marks_of(&reader.user)
        .take_while(|(mark, _)| matches!(mark, Mark::Playlist(_)))
        .collect();

    let mut found = Vec::new();
    for list in lists.of(&reader.user) {
        // A follower sees only the edits since they began to follow.
        let since = match followed.get(&Mark::Playlist(list.id)) {
            Some(follow) if !list.has_member(&reader.user) => follow.revision,
            _ => 0,
        };
        let runs = lists.edit_runs(list.id).iter().rev().filter(|run| {
            run.revision > since
                && now_unix.saturating_sub(run.at_unix) < INBOX_SECS
                && run.person != caller
                && !inbox.blocked.contains(&run.person)
        });
        found.push(EditedList { list, runs: runs.collect() });
    }
    found.retain(|edited| !edited.runs.is_empty());
    found.sort_by_key(|edited| Reverse(edited.runs[0].revision));

    let mut counts = BTreeMap::<User, usize>::new();
    found.retain(|edited| {
        let count = counts.entry(edited.list.owner.clone()).or_default();
        *count += 1;
        edited.list.owner == reader.user || *count <= EDITED_OF_ONE_OWNER_MAX
    });
    let shown = found.into_iter().take(EDITED_MAX);
    shown.filter_map(|edited| edits_item(reader, inbox, edited)).collect()
}

/// Sums up the edits of a playlist that were not dismissed, if there are any.
fn edits_item(reader: &Reader, inbox: &StoredInbox, edited: EditedList<'_>) -> Option<InboxItem> {
    let EditedList { list, mut runs } = edited;
    let id = list.id.to_string();
    let newest = *runs.first()?;
    let dismissed = inbox.dismissed_up_to(&id);
    runs.retain(|run| run.revision > dismissed);
    if runs.is_empty() {
        return None;
    }

    let sum =
        |count: fn(&EditRun) -> u32| runs.iter().copied().map(count).fold(0, u32::saturating_add);
    Some(InboxItem {
        id,
        kind: "edits".to_owned(),
        serial: newest.revision,
        at_unix: newest.at_unix,
        from: runs.iter().map(|run| link(reader, &run.person)).collect(),
        from_total: runs.len() as u32,
        rows: vec![reader.playlist_row(list)],
        rows_total: 1,
        added: sum(|run| run.added),
        removed: sum(|run| run.removed),
        moved: sum(|run| run.moved),
        renamed: runs.iter().any(|run| run.renamed),
        ..InboxItem::default()
    })
}
