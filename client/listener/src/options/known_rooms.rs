//! The rooms that this user has created or used, so that a name or a prefix of one finds them
//! again.
//!
//! Names resolve only to these rooms. A code grants access, and somebody else's room of the same
//! name must not receive an edit.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use jam_proto::ids::RoomCode;
use serde::{Deserialize, Serialize};

use crate::error::Failure;
use crate::state_file;

/// The most rooms that are kept. The least recently used one is dropped first.
const KEPT_MAX: usize = 500;
/// The most rooms that a message lists when a word is ambiguous.
const LISTED_MAX: usize = 5;

/// The rooms of one cluster, the last used first.
pub struct KnownRooms {
    path: PathBuf,
    rooms: Vec<KnownRoom>,
    /// The default room. A room whose name was only learned from the cluster never becomes the
    /// default.
    last: Option<RoomCode>,
    /// Why the file could not be read. It may hold rooms then, so it is not replaced.
    read_error: Option<io::ErrorKind>,
}

/// A room that this user knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownRoom {
    /// Its code, as shown to people.
    pub room: String,
    /// Its name when it was used last.
    pub name: String,
}

impl KnownRooms {
    /// Reads the rooms of one cluster from a user's state folder. A file that is damaged or can't
    /// be read gives no rooms, since codes work without it.
    pub fn load(state_dir: &Path, cluster: &str) -> Self {
        let path = state_dir.join("rooms").join(format!("{cluster}.json"));
        let read = state_file::read(&path);
        let read_error = read.as_ref().err().map(io::Error::kind);

        let rooms = read.ok().flatten().and_then(|text| serde_json::from_slice(&text).ok());
        let rooms: Vec<KnownRoom> = rooms.unwrap_or_default();
        let last = rooms.iter().find_map(|known| RoomCode::parse(&known.room).ok());
        Self { path, rooms, last, read_error }
    }

    /// The known rooms of every cluster.
    pub fn all(state_dir: &Path) -> Vec<KnownRoom> {
        Self::by_cluster(state_dir).into_iter().flatten().collect()
    }

    /// The room that was used last in each cluster.
    pub(super) fn last_of_each(state_dir: &Path) -> Vec<KnownRoom> {
        Self::by_cluster(state_dir).iter().filter_map(|rooms| rooms.first().cloned()).collect()
    }

    /// The rooms of each cluster. As in [`Self::load`], files that can't be read are ignored.
    fn by_cluster(state_dir: &Path) -> Vec<Vec<KnownRoom>> {
        let Ok(files) = fs::read_dir(state_dir.join("rooms")) else { return Vec::new() };
        let texts = files.flatten().filter_map(|file| fs::read(file.path()).ok());
        texts.filter_map(|text| serde_json::from_slice(&text).ok()).collect()
    }

    /// The room that was used last.
    pub fn last(&self) -> Option<RoomCode> {
        self.last.clone()
    }

    /// The name of the room that was used last, or its code if the name is not known.
    pub(super) fn label_of_last(&self) -> Option<&str> {
        let code = self.last.as_ref()?.as_str();
        let named = self.rooms.iter().find(|known| known.room == code && !known.name.is_empty());
        Some(named.map_or(code, |known| known.name.as_str()))
    }

    /// Takes a room's current name from the cluster. It is saved when a room is used.
    pub(super) fn learn(&mut self, room: &RoomCode, name: &str) {
        self.rooms.retain(|known| known.room != room.as_str());
        self.rooms.push(KnownRoom { room: room.as_str().to_owned(), name: name.to_owned() });
    }

    /// Removes a name from the rooms that had it. Their codes still work.
    pub(super) fn forget_name(&mut self, lowercase: &str) {
        for known in self.rooms.iter_mut().filter(|known| known.name.to_lowercase() == lowercase) {
            known.name.clear();
        }
    }

    /// Moves a room to the front, and saves the list. Without a `name`, the room keeps the one that
    /// it had.
    ///
    /// # Errors
    /// If the file can't be written, or could not be read.
    pub fn used(&mut self, room: &RoomCode, name: Option<&str>) -> io::Result<()> {
        let before = self.rooms.iter().find(|known| known.room == room.as_str());
        let name = name.or_else(|| before.map(|known| known.name.as_str())).unwrap_or_default();
        let used = KnownRoom { room: room.as_str().to_owned(), name: name.to_owned() };

        let previous_default = self.last.replace(room.clone());
        if previous_default.as_ref() == Some(room) && self.rooms.first() == Some(&used) {
            return Ok(());
        }

        self.rooms.retain(|known| known.room != used.room);
        self.rooms.insert(0, used);
        self.rooms.truncate(KEPT_MAX);
        self.save()
    }

    /// Whether a word names a room exactly, by its code or by its whole name.
    pub fn is_room(&self, word: &str) -> bool {
        RoomCode::parse(word).is_ok() || self.called(word).next().is_some()
    }

    /// Whether a word is the beginning of a room's name or code.
    pub(super) fn is_prefix(&self, word: &str) -> bool {
        self.rooms.iter().any(|known| known.begins_with(word))
    }

    /// The room that a word means: a code, a name or, if `may_guess`, the beginning of either.
    ///
    /// # Errors
    /// If it means none of these rooms, or several.
    pub fn find(&self, word: &str, may_guess: bool) -> Result<RoomCode, Failure> {
        if let Ok(code) = RoomCode::parse(word) {
            return Ok(code);
        }

        let unresolved = |message| Failure::UnresolvedRoom { word: word.to_owned(), message };
        let mut meant: Vec<&KnownRoom> = self.called(word).collect();
        if meant.is_empty() {
            meant = self.rooms.iter().filter(|known| known.begins_with(word)).collect();
            if !may_guess && !meant.is_empty() {
                return Err(unresolved(format!(
                    "'{}' is only a prefix of {}; with --json and in scripts, give the whole name or the code",
                    word.escape_debug(),
                    listed(&meant)
                )));
            }
        }

        if meant.is_empty()
            && let Some(kind) = self.read_error
        {
            let message = format!(
                "give the room's code, since the names in {} can't be read",
                self.path.display()
            );
            return Err(Failure::local(message, kind.into()));
        }

        match meant[..] {
            [] => Err(unresolved(format!(
                "you have no room called '{}'; `jam rooms` lists all, and a room's code always works",
                word.escape_debug()
            ))),
            [only] => Ok(RoomCode::parse(&only.room)?),
            _ => Err(unresolved(format!(
                "'{}' could be {}; give more of the name, or the code",
                word.escape_debug(),
                listed(&meant)
            ))),
        }
    }

    fn called(&self, word: &str) -> impl Iterator<Item = &KnownRoom> {
        let word = word.trim().to_lowercase();
        let is_named = !word.is_empty();
        self.rooms.iter().filter(move |known| is_named && known.name.to_lowercase() == word)
    }

    /// The file is replaced atomically, since other commands may be reading it.
    fn save(&self) -> io::Result<()> {
        if let Some(kind) = self.read_error {
            return Err(kind.into());
        }

        if let Some(folder) = self.path.parent() {
            fs::create_dir_all(folder)?;
        }
        let part = self.path.with_extension(format!("{}.part", std::process::id()));
        fs::write(&part, serde_json::to_vec(&self.rooms)?)
            .and_then(|()| fs::rename(&part, &self.path))
    }
}

impl KnownRoom {
    fn begins_with(&self, word: &str) -> bool {
        let bare = |code: &str| code.replace('-', "").to_lowercase();
        let word = word.trim().to_lowercase();
        !word.is_empty()
            && (self.name.to_lowercase().starts_with(&word)
                || bare(&self.room).starts_with(&bare(&word)))
    }
}

/// Lists rooms for a message: `A (CODE), B (CODE) or 3 more`.
fn listed(rooms: &[&KnownRoom]) -> String {
    let mut named: Vec<String> = rooms
        .iter()
        .take(LISTED_MAX)
        .map(|known| format!("{} ({})", known.name, known.room))
        .collect();
    if rooms.len() > LISTED_MAX {
        named.push(format!("{} more", rooms.len() - LISTED_MAX));
    }
    let last = named.pop().unwrap_or_default();
    if named.is_empty() { last } else { format!("{} or {last}", named.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(bits: u64) -> RoomCode {
        RoomCode::from_random(bits)
    }

    fn known(folder: &Path) -> KnownRooms {
        let mut known = KnownRooms::load(folder, "c1");
        for (bits, name) in [(1, "Friday night"), (2, "Friday lunch"), (3, "Étude"), (4, "étude")]
        {
            known.used(&code(bits), Some(name)).expect("written");
        }
        known
    }

    fn why(found: Result<RoomCode, Failure>) -> String {
        found.map_or_else(|failure| failure.to_string(), |code| panic!("{code} was found"))
    }

    #[test]
    fn a_word_finds_the_one_room_that_it_can_mean() {
        let folder = tempfile::tempdir().expect("a folder");
        let known = known(folder.path());
        assert_eq!(known.find("friday NIGHT", false).ok(), Some(code(1)));
        assert_eq!(known.find("Friday l", true).ok(), Some(code(2)));
        assert_eq!(known.find(&code(2).as_str()[..4], true).ok(), Some(code(2)));
        let never_used = code(99);
        assert_eq!(known.find(never_used.as_str(), false).ok(), Some(never_used));
    }

    #[test]
    fn an_ambiguous_or_unknown_word_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let known = known(folder.path());
        assert!(why(known.find("Sunday", false)).contains("no room called 'Sunday'"));
        let script = why(known.find("Friday l", false));
        assert!(script.contains("only a prefix of Friday lunch ("), "{script}");
        let both = why(known.find("Friday", true));
        assert!(both.contains(&format!("Friday night ({})", code(1))), "{both}");
        assert!(both.contains(" or Friday "), "{both}");
        assert!(why(known.find("étude", false)).contains("could be"));
        assert!(why(known.find("", true)).contains("no room"));
    }

    #[test]
    fn the_last_used_comes_first_in_its_cluster() {
        let folder = tempfile::tempdir().expect("a folder");
        known(folder.path()).used(&code(1), Some("Saturday")).expect("written");
        let again = KnownRooms::load(folder.path(), "c1");
        assert_eq!(again.last(), Some(code(1)));
        assert!(again.is_room("saturday") && !again.is_room("Friday night"));
        assert_eq!(KnownRooms::load(folder.path(), "c2").last(), None);
    }

    #[test]
    fn a_damaged_file_counts_as_none() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = known(folder.path()).path;
        fs::write(path, b"[{").expect("written");
        assert_eq!(KnownRooms::load(folder.path(), "c1").last(), None);
    }

    #[test]
    fn a_file_that_could_not_be_read_is_not_replaced() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("rooms").join("c1.json");
        fs::create_dir_all(&path).expect("created");
        let mut unread = KnownRooms::load(folder.path(), "c1");
        assert!(why(unread.find("Sunday", false)).contains("can't be read"));

        fs::remove_dir(&path).expect("removed");
        known(folder.path());
        assert!(unread.used(&code(9), Some("Sunday")).is_err());
        assert!(KnownRooms::load(folder.path(), "c1").is_room("Friday night"));
    }
}
