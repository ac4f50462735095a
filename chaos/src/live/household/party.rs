//! The songs, playlists and members that a party is expected to have, and the checks that it has
//! exactly those.

use std::collections::{BTreeMap, BTreeSet};
use std::{fmt, fs};

use anyhow::{Context, Result, ensure};

use super::laptop::{Laptop, eventually, field};

/// A row of a command's listing: a song, or in `jam playlist list` a playlist.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Song {
    pub id: String,
    pub title: String,
}

/// Prints a bare pair, because failure messages list many songs.
impl fmt::Debug for Song {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "({:?}, {:?})", self.id, self.title)
    }
}

/// The songs of each playlist, by its name.
pub(super) type Playlists = BTreeMap<String, Vec<Song>>;

/// The expected state of one party.
#[derive(Default)]
pub(super) struct Party {
    /// The titles of the songs in the folders that somebody has shared with this party.
    pub titles: BTreeSet<String>,
    /// The host's playlists. They only grow.
    pub playlists: Playlists,
    /// The playlists as they were when the host last quit with a quorum, which writes a backup.
    pub backed_up: Playlists,
    /// The accounts that came with other machines, by the machine's name.
    members: BTreeMap<&'static str, Account>,
    /// The accounts whose machines have ceased to be members since the last check.
    former_members: Vec<Account>,
}

struct Account {
    id: String,
    name: String,
    password: String,
}

impl Party {
    pub fn has_member(&self, laptop: &Laptop) -> bool {
        self.members.contains_key(laptop.name)
    }

    /// Records the account of a machine that has joined.
    pub fn admit(&mut self, laptop: &Laptop) -> Result<()> {
        let me = eventually(|| laptop.jam(&["whoami"]))?;
        let password = fs::read_to_string(laptop.home.join(".local/share/jam/joined/password"));
        let account = Account {
            id: field(&me, "person")?,
            name: field(&me, "name")?,
            password: password.context("a joined machine has no password")?,
        };

        self.former_members.retain(|former| former.id != account.id);
        self.members.insert(laptop.name, account);
        Ok(())
    }

    /// Records that a machine is no longer a member.
    pub fn dismiss(&mut self, laptop: &Laptop) {
        self.former_members.extend(self.members.remove(laptop.name));
    }

    /// Records that no other machine is a member, as after a recovery or a restore, which founds a
    /// cluster of one machine.
    pub fn dismiss_all(&mut self) {
        self.former_members.extend(std::mem::take(&mut self.members).into_values());
    }

    /// Appends a song to one of the host's playlists, which may be a new one.
    pub fn save(&mut self, host: &Laptop, playlist: &str, song: Song) -> Result<()> {
        if !self.playlists.contains_key(playlist) {
            host.jam(&["playlist", "create", playlist])?;
        }
        host.jam(&["playlist", "add", playlist, &song.id])?;
        self.playlists.entry(playlist.to_owned()).or_default().push(song);
        Ok(())
    }

    /// Quits the host, whose party must have a quorum.
    pub fn quit_with_backup(&mut self, host: &mut Laptop) -> Result<()> {
        self.backed_up.clone_from(&self.playlists);
        host.quit()
    }

    pub fn check_playlists(&self, host: &Laptop) -> Result<()> {
        for (name, saved) in &self.playlists {
            let found = songs(host, &["playlist", "show", name])?;
            ensure!(found == *saved, "the playlist {name} is {found:?}, not {saved:?}");
        }
        Ok(())
    }

    /// Checks that the library has each shared song once, and no other. It waits for scans to add
    /// songs, but an unexpected song fails the check even if it disappears later.
    pub fn check_songs(&self, host: &Laptop) -> Result<()> {
        let mut strays = Vec::new();
        eventually(|| {
            let found = songs(host, &["songs", "--limit=1000"])?;
            strays.extend(found.iter().filter(|song| !self.titles.contains(&song.title)).cloned());

            let distinct: BTreeSet<_> = found.iter().map(|song| &song.title).collect();
            let missing: Vec<_> =
                self.titles.iter().filter(|title| !distinct.contains(title)).collect();
            ensure!(missing.is_empty(), "{}'s party lacks {missing:?}", host.name);
            ensure!(
                found.len() == distinct.len(),
                "{} songs are doubled",
                found.len() - distinct.len()
            );
            Ok(())
        })?;
        ensure!(strays.is_empty(), "{}'s party was never given {strays:?}", host.name);
        Ok(())
    }

    /// Checks that only the host and the members are operators, or more than guests in the room,
    /// and that former members cannot log in.
    pub fn check_rights(&mut self, host: &Laptop) -> Result<()> {
        let mut entitled: BTreeSet<_> =
            self.members.values().map(|account| account.id.clone()).collect();
        entitled.insert(field(&host.jam(&["whoami"])?, "person")?);

        let mut operators = host.jam(&["people"])?;
        operators.retain(|person| person["kind"] == "operator");
        let operator_ids: Result<BTreeSet<String>> =
            operators.chunks(1).map(|person| field(person, "person")).collect();
        ensure!(
            operator_ids? == entitled,
            "{}'s party has the member machines {:?}, but the operators {operators:?}",
            host.name,
            self.members.keys()
        );

        let room = host.jam(&["room"])?.pop().unwrap_or_default();
        for member in room["members"].as_array().context("the room has no members")? {
            let is_entitled = member["id"].as_str().is_some_and(|id| entitled.contains(id));
            ensure!(is_entitled || member["role"] == "guest", "{}'s room has {member}", host.name);
        }

        for account in self.former_members.drain(..) {
            account.check_locked(host)?;
        }
        Ok(())
    }
}

impl Account {
    /// Checks that the account's password no longer works at the host's party.
    fn check_locked(&self, host: &Laptop) -> Result<()> {
        fs::write(host.home.join("former-password"), &self.password)?;
        let servers = format!("--servers={}", field(&host.printed(), "servers")?);
        let flags = ["--state-dir=former-login", "--password-file=former-password", &servers];
        let login = host.jam(&[&["login", &self.name], &flags[..]].concat());

        let is_refused =
            login.as_ref().is_err_and(|error| error.to_string().contains("wrong_password"));
        ensure!(is_refused, "{} should be locked at {}'s party: {login:?}", self.name, host.name);
        Ok(())
    }
}

/// The songs that a command lists.
pub(super) fn songs(laptop: &Laptop, words: &[&str]) -> Result<Vec<Song>> {
    let lines = laptop.jam(words)?;
    lines
        .chunks(1)
        .map(|row| Ok(Song { id: field(row, "id")?, title: field(row, "title")? }))
        .collect()
}
