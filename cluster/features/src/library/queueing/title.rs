//! The titles of what is queued, and of what a room plays from.

use jam_proto::ids::RoomCode;
use jam_proto::library::{GroupKind, Item, Selection, Viewer};
use jam_proto::phrase::{self, Phrased};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;

use crate::library::{rows, titles};

#[derive(Default)]
pub(crate) struct Title {
    pub text: Phrased,
    /// See [`rows::title_kind`].
    pub kind: &'static str,
}

/// The title of a room's list or radio.
pub(crate) fn playing_from(state: &Shard, room: &RoomCode, now: SharedTime) -> Option<Title> {
    let station = state.library().radio().room(room).and_then(|radio| radio.station.as_ref());
    if let Some(station) = station {
        return Some(Title {
            text: titles::of_radio(state, station),
            kind: rows::title_kind::NODE,
        });
    }

    let order = state.orders().order_at(state.view(), room, now)?;
    let list = order.list()?;
    Some(Title {
        text: Phrased::from_wire(rows::list_title(state, room, list), &list.plan.title_phrase),
        kind: rows::kind_of_title(state, &list.plan.selection),
    })
}

/// The title of a selection. `member` is any of its songs, whose tags have the name of a group.
pub(crate) fn title(
    state: &Shard,
    viewer: &Viewer,
    selection: Selection,
    member: &Item,
) -> Phrased {
    if let Some(title) = titles::fixed(state, &selection.to_string()) {
        return title;
    }

    let group = match selection {
        Selection::Group(group) => state.library().resolve(group),
        Selection::Playlist(id) => {
            let playlist = state.playlists().playlist_seen_by(state.view(), viewer, id);
            return playlist.map(|playlist| Phrased::name(&playlist.name)).unwrap_or_default();
        }
        Selection::Mix(id) => {
            let mix = state.library().radio().mix(viewer, id);
            return mix
                .map(|mix| Phrased::from_wire(&mix.title, &mix.title_phrase))
                .unwrap_or_default();
        }
        _ => return phrase::titles::all_songs(),
    };

    let details = member.details();
    let credits = match group.kind {
        GroupKind::Album => return Phrased::name(details.album),
        GroupKind::Artist => [details.artists, details.album_artists].concat(),
        GroupKind::Genre => details.genres,
    };
    let credit = credits.into_iter().find(|credit| credit.key == group.key);
    Phrased::name(credit.map_or(details.artist, |credit| credit.name))
}
