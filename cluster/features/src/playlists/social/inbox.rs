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
/// What changes no revision, such as a new name or an item's expiry, shows after so long.
const VERSION_SECS: i64 = 600;

pub(super) fn page(reader: &Reader, known: &str, now_unix: i64) -> InboxPage {
    let (state, inbox) = (&reader.state, reader.state.playlists().inbox(&reader.user));
    let open = inbox.invitations.iter().filter(|it| {
        inbox.dismissed_up_to(&it.id()) == 0
            && state.playlists().is_invitation_open(state.view(), &reader.user, it, now_unix)
    });
    let mut items: Vec<_> = open.filter_map(|it| invitation(reader, it)).collect();
    let (revision, library) = (state.playlists().revision(), state.library());
    let version =
        format!("{revision}.{}.{}.{}", library.revision(), items.len(), now_unix / VERSION_SECS);
    if version == known {
        return InboxPage { version, ..InboxPage::default() };
    }
    items.extend(edited(reader, &inbox, now_unix));
    items.iter_mut().for_each(|item| item.unread = item.serial > inbox.read_revision);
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

fn invitation(reader: &Reader, it: &StoredInvitation) -> Option<InboxItem> {
    let state = &reader.state;
    let row = match Selection::parse(&it.target) {
        Some(Selection::Playlist(id)) => {
            let list =
                state.playlists().playlist_for(state.view(), &User::parse(&it.sender)?, id).ok()?;
            reader.playlist_row(list)
        }
        _ => Row {
            r#type: "room".to_owned(),
            id: it.target.clone(),
            title: state.room(&RoomCode::parse(&it.target).ok()?)?.name().to_owned(),
            ..Row::default()
        },
    };
    Some(InboxItem {
        id: it.id(),
        kind: if it.granted { "editor" } else { "invitation" }.to_owned(),
        serial: it.revision,
        at_unix: it.sent_unix,
        from: vec![link(reader, &it.sender)],
        from_total: 1,
        rows: vec![row],
        rows_total: 1,
        role: it.role.clone(),
        ..InboxItem::default()
    })
}

/// One item for each playlist. The limits apply before dismissals, so dismissing one item uncovers
/// no other.
fn edited(reader: &Reader, inbox: &StoredInbox, now_unix: i64) -> Vec<InboxItem> {
    let (lists, caller) = (reader.state.playlists(), reader.user.to_string());
    let followed: BTreeMap<_, _> =
        lists.marks_of(&reader.user).take_while(|it| matches!(it.0, Mark::Playlist(_))).collect();
    let mut found: Vec<(&Arc<Playlist>, Vec<&EditRun>)> = Vec::new();
    for list in lists.of(&reader.user) {
        let follow = followed.get(&Mark::Playlist(list.id));
        let since = follow.filter(|_| !list.has_member(&reader.user)).map_or(0, |it| it.revision);
        let runs = lists.edit_runs(list.id).iter().rev().filter(|run| {
            run.revision > since
                && now_unix.saturating_sub(run.at_unix) < INBOX_SECS
                && run.person != caller
                && !inbox.blocked.contains(&run.person)
        });
        found.push((list, runs.collect()));
    }
    found.retain(|(_, runs)| !runs.is_empty());
    found.sort_by_key(|(_, runs)| Reverse(runs[0].revision));
    let mut counts = BTreeMap::<User, usize>::new();
    found.retain(|(list, _)| {
        let count = counts.entry(list.owner.clone()).or_default();
        *count += 1;
        list.owner == reader.user || *count <= EDITED_OF_ONE_OWNER_MAX
    });
    let shown = found.into_iter().take(EDITED_MAX);
    shown.filter_map(|(list, runs)| edits(reader, inbox, list, runs)).collect()
}

/// `runs` has the newest first.
fn edits(
    reader: &Reader,
    inbox: &StoredInbox,
    list: &Arc<Playlist>,
    mut runs: Vec<&EditRun>,
) -> Option<InboxItem> {
    let (id, newest) = (list.id.to_string(), *runs.first()?);
    let dismissed = inbox.dismissed_up_to(&id);
    runs.retain(|run| run.revision > dismissed);
    let sum =
        |count: fn(&EditRun) -> u32| runs.iter().copied().map(count).fold(0, u32::saturating_add);
    (!runs.is_empty()).then(|| InboxItem {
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
