//! What a party has been given, and the checks that it has no more and no less.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Context, Result, ensure};

use super::laptop::{Laptop, eventually, field};

/// An id and a title.
pub(super) type Song = (String, String);
/// The songs of each, by its name.
pub(super) type Playlists = BTreeMap<String, Vec<Song>>;

#[derive(Default)]
pub(super) struct Party {
    /// Of the songs in the folders that somebody has named for this party.
    pub titles: BTreeSet<String>,
    /// The host's. They only grow.
    pub playlists: Playlists,
    /// What they held when the host last quit with a quorum, which writes a backup.
    pub backed_up: Playlists,
    /// The accounts that came with other machines, by the machine's name.
    members: BTreeMap<&'static str, Account>,
    /// Those whose machines have ceased to be members since the last check.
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

    pub fn dismiss(&mut self, laptop: &Laptop) {
        self.former_members.extend(self.members.remove(laptop.name));
    }

    /// A recovery or a restore founds a cluster of one machine.
    pub fn dismiss_all(&mut self) {
        self.former_members.extend(std::mem::take(&mut self.members).into_values());
    }

    /// Appends a song to one of the host's playlists, which may be a new one.
    pub fn save(&mut self, host: &Laptop, playlist: &str, song: Song) -> Result<()> {
        if !self.playlists.contains_key(playlist) {
            host.jam(&["playlist", "create", playlist])?;
        }
        host.jam(&["playlist", "add", playlist, &song.0])?;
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

    /// The library has each song that it was given once, and no other. It waits for scans, but not
    /// for a song to go.
    pub fn check_songs(&self, host: &Laptop) -> Result<()> {
        let mut strays = Vec::new();
        eventually(|| {
            let found = songs(host, &["songs", "--limit=1000"])?;
            strays.extend(found.iter().filter(|(_, title)| !self.titles.contains(title)).cloned());
            let distinct: BTreeSet<_> = found.iter().map(|(_, title)| title).collect();
            let missing: Vec<_> = self.titles.iter().filter(|it| !distinct.contains(it)).collect();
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

    /// Only the host and the members are operators, or more than guests in the room. Former members
    /// cannot log in.
    pub fn check_rights(&mut self, host: &Laptop) -> Result<()> {
        let mut entitled: BTreeSet<_> = self.members.values().map(|it| it.id.clone()).collect();
        entitled.insert(field(&host.jam(&["whoami"])?, "person")?);
        let mut operators = host.jam(&["people"])?;
        operators.retain(|person| person["kind"] == "operator");
        let ids = operators.chunks(1).map(|person| field(person, "person"));
        ensure!(
            ids.collect::<Result<BTreeSet<_>>>()? == entitled,
            "{}'s party has the member machines {:?}, but the operators {operators:?}",
            host.name,
            self.members.keys()
        );
        let room = host.jam(&["room"])?.pop().unwrap_or_default();
        for member in room["members"].as_array().context("the room has no members")? {
            let is_entitled = member["id"].as_str().is_some_and(|id| entitled.contains(id));
            ensure!(is_entitled || member["role"] == "guest", "{}'s room has {member}", host.name);
        }
        self.former_members.drain(..).try_for_each(|account| account.check_locked(host))
    }
}

impl Account {
    fn check_locked(&self, host: &Laptop) -> Result<()> {
        fs::write(host.home.join("former-password"), &self.password)?;
        let servers = format!("--servers={}", field(&host.printed(), "servers")?);
        let flags = ["--state-dir=former-login", "--password-file=former-password", &servers];
        let login = host.jam(&[&["login", &self.name], &flags[..]].concat());
        let is_refused = login.as_ref().is_err_and(|it| it.to_string().contains("wrong_password"));
        ensure!(is_refused, "{} should be locked at {}'s party: {login:?}", self.name, host.name);
        Ok(())
    }
}

/// The songs that a command lists.
pub(super) fn songs(laptop: &Laptop, words: &[&str]) -> Result<Vec<Song>> {
    let lines = laptop.jam(words)?;
    lines.chunks(1).map(|row| Ok((field(row, "id")?, field(row, "title")?))).collect()
}
