//! A person's followers and inbox in their data export.

use jam_people::Requester;
use jam_proto::playlists::Mark;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::StoredInvitation;
use serde_json::{Value, json};

use super::link;
use crate::library::catalog::SmartLists;
use crate::playlists::reader::Reader;

/// Exports all that is stored, including what the inbox no longer shows. `name` counts only without
/// a login.
pub fn export(state: Shard, smart: &SmartLists, who: &Requester, name: &str) -> Value {
    let reader = &Reader::new(state, smart, who, name);
    let lists = reader.state.playlists();
    let caller = reader.user.to_string();
    let own = lists.inbox(&reader.user);

    let mut invitations = Vec::new();
    for inbox in lists.inboxes() {
        let all = inbox
            .invitations
            .iter()
            .filter(|stored| inbox.person == caller || stored.sender == caller);
        invitations.extend(all.map(|stored| invitation(reader, stored, &inbox.person)));
    }

    let mut edits = Vec::new();
    for list in lists.iter() {
        for run in lists.edit_runs(list.id).iter().filter(|run| run.person == caller) {
            edits.push(json!({
                "playlist": list.id.to_string(), "at_unix": run.at_unix,
                "added": run.added, "removed": run.removed, "moved": run.moved, "renamed": run.renamed,
            }));
        }
    }

    let followers = lists.followers(Mark::Person(reader.user.clone()));
    let followers: Vec<_> = followers.map(|user| link(reader, &user.to_string())).collect();
    let blocked: Vec<_> = own.blocked.iter().map(|id| link(reader, id)).collect();
    let dismissed: Vec<_> =
        own.dismissed.iter().map(|item| json!({"id": item.id, "serial": item.serial})).collect();
    json!({
        "followers": followers, "blocked": blocked, "invitations": invitations, "edits": edits,
        "dismissed": dismissed, "read": {"revision": own.read_revision, "item": own.read_item},
    })
}

fn invitation(reader: &Reader, stored: &StoredInvitation, to: &str) -> Value {
    // A code or an id may be enough to get in, so only the sender sees a withdrawn one.
    let shows_target = !stored.withdrawn || stored.sender == reader.user.to_string();
    let target = shows_target.then_some(&stored.target);
    json!({
        "id": stored.id(), "from": link(reader, &stored.sender), "to": link(reader, to),
        "target": target, "role": stored.role, "sent_unix": stored.sent_unix,
        "withdrawn": stored.withdrawn,
    })
}
