//! The state as one caller sees it, and what their ids name.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use jam_features::library::catalog::{SmartLists, is_listed};
use jam_features::library::encodings;
use jam_people::Requester;
use jam_proto::author::Author;
use jam_proto::command::Rejection;
use jam_proto::ids::TrackId;
use jam_proto::library::{Group, GroupKind, Item, ItemId, Selection, SourceId, Viewer};
use jam_proto::playlists::{Mark, Playlist, Ratings, Subject, User};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_subsonic::Parameters;

use super::failure::Failure;
use super::index::folders::{self, Folders};
use super::index::tags::{Album, Credited, Tags, artist_id, named};
use super::index::{Index, Indexes};

pub(super) struct View {
    pub state: Shard,
    pub user: User,
    pub viewer: Viewer,
    pub operates: bool,
    pub parameters: Arc<Parameters>,
    pub now: SharedTime,
    pub now_unix: i64,
    smart: SmartLists,
    indexes: Arc<Indexes>,
    index: OnceLock<Arc<Index>>,
    stars: OnceLock<BTreeMap<Group, i64>>,
    ratings: OnceLock<Ratings>,
    plays: OnceLock<BTreeMap<ItemId, Played>>,
}

/// The caller's own plays of some songs, including imported ones.
#[derive(Clone, Copy, Default)]
pub(super) struct Played {
    pub count: u64,
    pub last_unix: Option<i64>,
}

impl Played {
    fn with(self, other: Self) -> Self {
        Self { count: self.count + other.count, last_unix: self.last_unix.max(other.last_unix) }
    }
}

impl View {
    pub fn new(
        state: Shard,
        smart: SmartLists,
        who: &Requester,
        parameters: Arc<Parameters>,
        indexes: Arc<Indexes>,
        (now, now_unix): (SharedTime, i64),
    ) -> Self {
        let (user, operates) = (User::new(who.person(), ""), who.operates(&state));
        let viewer = state.viewer(who.person(), operates, None);
        let (index, stars, ratings, plays) = Default::default();
        Self {
            state,
            user,
            viewer,
            operates,
            parameters,
            now,
            now_unix,
            smart,
            indexes,
            index,
            stars,
            ratings,
            plays,
        }
    }

    /// Applies the parameter `musicFolderId`. Some apps send -1 for all folders.
    pub fn narrow_to_folder(&mut self) -> Result<(), Failure> {
        if let Some(id) = self.parameters.number::<i32>("musicFolderId")?.filter(|id| *id >= 0) {
            let source = (id != 0).then_some(SourceId(id as u32));
            if !self.viewer.sees_source(source) {
                return Err(Failure::not_found("music folder"));
            }
            self.viewer = self.viewer.clone().within(source);
        }
        Ok(())
    }

    pub fn name(&self) -> &str {
        self.state.name_of(&self.user)
    }

    pub fn author(&self) -> Author {
        Author::new(self.user.id(), self.name())
    }

    /// The ids and names of the sources that the caller sees, and of the shared uploads if there
    /// are any.
    pub fn music_folders(&self) -> Vec<(u32, &str)> {
        let library = self.state.library();
        let seen = library.sources().filter(|(id, _)| self.viewer.sees_source(Some(*id)));
        let mut all: Vec<_> = seen.map(|(id, source)| (id.0, source.name.as_str())).collect();
        if all.is_empty()
            || library.copies().any(|(_, it)| it.source.is_none() && self.viewer.sees(it))
        {
            all.push((0, "Uploads"));
        }
        all
    }

    /// Each in its best encoding. This, [`Self::tags`] and [`Self::folders`] may look at every
    /// item.
    pub fn all_songs(&self) -> &[ItemId] {
        self.index().songs.get_or_init(|| {
            let mut items: Vec<_> = self.listed_items().collect();
            self.state.keep_best_encodings(&mut items);
            items.iter().map(|item| item.id).collect()
        })
    }

    pub fn tags(&self) -> &Tags {
        self.index().tags.get_or_init(|| Tags::new(&self.state, &self.viewer, self.all_songs()))
    }

    pub fn folders(&self) -> &Folders {
        let files = || self.listed_items().map(|item| item.id).collect::<Vec<_>>();
        self.index().folders.get_or_init(|| folders::build(&self.state, &files()))
    }

    pub fn item(&self, id: &str) -> Result<&Arc<Item>, Failure> {
        match Selection::parse(id) {
            Some(Selection::Song(id)) => Ok(self.state.item_for(&self.viewer, id)?),
            Some(Selection::Track(track)) => {
                self.item_of(track).ok_or_else(|| Rejection::item_unknown(&"such song").into())
            }
            _ => Err(Failure::not_found("song")),
        }
    }

    pub fn usable(&self, id: ItemId) -> Option<&Arc<Item>> {
        self.state.library().item(id).filter(|item| self.state.may_use(&self.viewer, item))
    }

    /// With its songs, also if it is a smart playlist. This may look at every item.
    pub fn filled(&self, list: &Arc<Playlist>) -> Arc<Playlist> {
        self.smart.filled(&self.state, &self.viewer, list)
    }

    /// As [`Self::filled`], for a list of playlists. It may miss the latest plays.
    pub fn listed_playlist(&self, list: &Arc<Playlist>) -> Arc<Playlist> {
        self.smart.listed(&self.state, &self.viewer, list)
    }

    pub fn item_of(&self, track: TrackId) -> Option<&Arc<Item>> {
        self.state.library().items_of(track).find(|item| self.state.may_use(&self.viewer, item))
    }

    /// The track that a song has in queues; `None` while it has no copy.
    pub fn track_of(&self, id: &str) -> Result<Option<TrackId>, Failure> {
        match Selection::parse(id) {
            Some(Selection::Track(track)) => Ok(Some(track)),
            _ => Ok(self.item(id)?.track),
        }
    }

    /// Also by the id of a folder that holds one album.
    pub fn album(&self, id: &str) -> Option<&Album> {
        let key = match id.starts_with("folder-") {
            true => self.folders().get(id)?.album?,
            false => self.key(id, GroupKind::Album)?,
        };
        // The songs without an album have the key of their artist, who may have been renamed.
        let albums = &self.tags().albums;
        albums.get(&key).or_else(|| albums.get(&self.state.library().resolve(artist_id(key)).key))
    }

    /// Also by the id of a folder that has the artist's name.
    pub fn artist(&self, id: &str) -> Option<&Credited> {
        if id.starts_with("folder-") {
            return named(&self.tags().artists, &self.folders().get(id)?.name);
        }
        let key = self.key(id, GroupKind::Artist)?;
        self.tags().artists.get(&key)
    }

    /// The library's own id for the album or the artist that a folder stands for; any other id as
    /// it is.
    pub fn library_id(&self, id: &str) -> String {
        let artist = || self.artist(id).map(|it| artist_id(it.credit.key).to_string());
        self.album(id)
            .map(|album| album.row.id.clone())
            .or_else(artist)
            .unwrap_or_else(|| id.to_owned())
    }

    /// When the caller saved albums and followed artists.
    pub fn stars(&self) -> &BTreeMap<Group, i64> {
        self.stars.get_or_init(|| {
            let marks = self.state.playlists().marks_of(&self.user);
            let groups = marks.filter_map(|(mark, marked)| match mark {
                Mark::Group(group) => {
                    Some((self.state.library().resolve(*group), marked.added_unix))
                }
                _ => None,
            });
            groups.collect()
        })
    }

    pub fn ratings(&self) -> &Ratings {
        self.ratings
            .get_or_init(|| self.state.playlists().ratings_of(self.state.core(), &self.user))
    }

    /// The caller's rating of an album or an artist; 0: none.
    pub fn rating(&self, group: Group) -> u32 {
        self.ratings().rating(Subject::Group(group))
    }

    pub fn played(&self, songs: &[ItemId]) -> Played {
        let plays = self.plays.get_or_init(|| {
            let mut all = BTreeMap::<ItemId, Played>::new();
            for (_, history) in self.state.plays().of(&self.author()) {
                for play in history.iter().filter(|play| play.counts()) {
                    let id = self.state.library().item(play.item).map_or(play.item, |item| item.id);
                    let sum = all.entry(id).or_default();
                    *sum = sum.with(Played {
                        count: play.listeners.into(),
                        last_unix: Some(play.at_unix.into()),
                    });
                }
            }
            all
        });
        let songs: Vec<_> = songs.iter().flat_map(|id| encodings::all(&self.state, *id)).collect();
        let imported = songs.iter().filter_map(|id| self.ratings().imported(Subject::Song(*id)));
        let imported = imported.map(|it| Played {
            count: it.plays.into(),
            last_unix: (it.played_unix != 0).then_some(it.played_unix.into()),
        });
        songs
            .iter()
            .filter_map(|id| plays.get(id).copied())
            .chain(imported)
            .fold(Played::default(), Played::with)
    }

    fn listed_items(&self) -> impl Iterator<Item = &Arc<Item>> {
        self.state.library().items().filter(|it| self.viewer.sees(it) && is_listed(it))
    }

    fn key(&self, id: &str, kind: GroupKind) -> Option<u64> {
        let group = Group::parse(id).filter(|group| group.kind == kind)?;
        Some(self.state.library().resolve(group).key)
    }

    fn index(&self) -> &Arc<Index> {
        self.index.get_or_init(|| self.indexes.of(self.state.library(), self.viewer.scope()))
    }
}
