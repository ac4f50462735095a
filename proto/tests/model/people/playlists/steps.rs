//! A cluster with accounts and a source, and shorthands for changes of playlists.

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::PersonId;
use jam_proto::level::FeatureLevel;
use jam_proto::library::{PlaylistId, Selection};
use jam_proto::people::Actor::Anonymous;
use jam_proto::people::Role;
use jam_proto::playlists::{Playlist, User};
use jam_proto::shard::{Answer, Edited, Shard};
use jam_proto::wire::log::v1 as log;
use log::library_change::Kind as Library;
use log::log_entry::Op;
use log::playlist_change::Kind;

use crate::people::steps::{Cluster, TRACK, admit, id};
use crate::people::{BOB, OPERATOR};

pub const CAT: u8 = 4;
pub const LIST: PlaylistId = PlaylistId(7);

pub struct Lists(pub Cluster);

pub fn user(number: u8) -> User {
    User::Person(PersonId([number; 16]))
}

/// Item 0 is the upload.
pub fn songs(items: &[u32]) -> Option<log::SongList> {
    let tracks = items.iter().filter(|item| **item == 0).map(|_| TRACK.to_wire()).collect();
    Some(log::SongList { items: items.to_vec(), tracks, ..Default::default() })
}

pub fn create(name: &str) -> Kind {
    let settings = Some(log::PlaylistSettings { name: Some(name.into()), ..Default::default() });
    Kind::Create(log::CreatePlaylist { settings, songs: None })
}

pub fn add(items: &[u32], before: u32) -> Kind {
    Kind::Add(log::AddEntries { songs: songs(items), before })
}

pub fn remove(entries: &[u32]) -> Kind {
    Kind::Remove(log::RemoveEntries { entries: entries.to_vec(), is_import: false })
}

pub fn reorder(entries: &[u32], before: u32) -> Kind {
    Kind::Move(log::MoveEntries { entries: entries.to_vec(), before })
}

pub fn share(visibility: &str, editors: &[u8]) -> Kind {
    let add_editors = editors.iter().map(|it| user(*it).to_string()).collect();
    Kind::Configure(log::PlaylistSettings {
        visibility: Some(visibility.into()),
        add_editors,
        ..Default::default()
    })
}

pub fn like(items: &[u32], undo: bool) -> Kind {
    Kind::Like(log::SetLikes { songs: songs(items), undo, ..Default::default() })
}

pub fn follow(what: impl ToString) -> Kind {
    Kind::Like(log::SetLikes { marks: vec![what.to_string()], ..Default::default() })
}

impl Lists {
    /// The items 1 to 5, and an empty private playlist of Bob's.
    pub fn new() -> Self {
        let mut lists = Self(Cluster::with_people(Role::Guest));
        lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LIBRARY.0 }));
        lists.0.grant(Anonymous, log::people_change::Kind::Register(admit(CAT, CAT, "Cat", 0)));
        lists.library(Library::SetSource(log::SetSource {
            name: "Music".into(),
            node: 1,
            online: true,
            ..Default::default()
        }));
        let details = log::ItemDetails {
            length_ms: 1000,
            album_key: 1,
            file: Some(Default::default()),
            ..Default::default()
        };
        let files = vec![log::IndexedFile { item: 0, details: Some(details) }; 5];
        lists.library(Library::IndexFiles(log::IndexFiles {
            source: 1,
            files,
            ..Default::default()
        }));
        lists.done(BOB, create("Road trip"));
        lists
    }

    pub fn library(&mut self, kind: Library) {
        let caller = Some(log::Caller { device: id(OPERATOR), ..Default::default() });
        let outcome =
            self.0.apply(Op::Library(Box::new(log::LibraryChange { caller, kind: Some(kind) })));
        Answer::from_outcome(&outcome).expect("an answer").expect("it is applied");
    }

    pub fn send(
        &mut self,
        who: u8,
        playlist: u64,
        request: &[u8],
        kind: Kind,
    ) -> Result<Edited, ErrorCode> {
        let caller =
            Some(log::Caller { device: id(who), request: request.to_vec(), ..Default::default() });
        let change = log::PlaylistChange { caller, playlist, now_unix: 1, kind: Some(kind) };
        let answer = Answer::from_outcome(&self.0.apply(Op::Playlists(Box::new(change))));
        answer.expect("an answer").map(Edited::from_answer).map_err(|refusal| refusal.code())
    }

    /// Also checks that a refusal changes nothing, and that a snapshot has everything.
    pub fn edit(&mut self, who: u8, kind: Kind) -> Result<u32, ErrorCode> {
        let playlist = if matches!(kind, Kind::Like(_)) { 100 + u64::from(who) } else { LIST.0 };
        let before = self.0.shard.clone();
        let result = self.send(who, playlist, &[], kind);
        if result.is_err() {
            assert_eq!(
                (before.playlists(), before.library()),
                (self.0.shard.playlists(), self.0.shard.library())
            );
        }
        self.assert_restorable();
        result.map(|edited| edited.count)
    }

    pub fn assert_restorable(&self) {
        assert_eq!(Shard::from_wire(&self.0.shard.to_wire()).as_ref(), Ok(&self.0.shard));
    }

    #[track_caller]
    pub fn done(&mut self, who: u8, kind: Kind) -> u32 {
        self.edit(who, kind).expect("it is applied")
    }

    pub fn list(&self) -> &Playlist {
        self.0
            .shard
            .playlists()
            .playlist_for(self.0.shard.view(), &user(BOB), LIST)
            .expect("Bob's playlist")
    }

    pub fn order(&self) -> Vec<u32> {
        self.list().entries.iter().map(|entry| entry.id).collect()
    }

    /// The entries that somebody can queue.
    pub fn playable(&self, who: u8) -> Vec<u64> {
        let viewer = self.0.shard.viewer(user(who).id(), false, None);
        self.0
            .shard
            .members(&viewer, Selection::Playlist(LIST), true)
            .iter()
            .map(|it| it.key)
            .collect()
    }

    pub fn likes(&self, who: u8) -> Vec<u32> {
        let likes = self.0.shard.playlists().likes_of(&user(who));
        likes.iter().flat_map(|list| list.entries.iter()).map(|entry| entry.item.0).collect()
    }
}
