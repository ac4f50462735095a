//! The machines and the music of a run, and what its two parties have been given so far.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use jam_testkit::collection::{Album, Collection};

use super::backups::RestoreCheck;
use super::lan::Namespace;
use super::laptop::Laptop;
use super::party::{Party, Song, songs};

pub(super) const PLAYLIST: &str = "Ann's favourites";
/// The index of the friend who shares a folder.
pub(super) const BOB: usize = 0;
/// The number of Ann's albums. The first is private.
const ALBUMS: usize = 5;

/// Ann's home, with everybody who visits it.
pub(super) struct Home {
    pub ann: Laptop,
    pub friends: [Laptop; 2],
    pub guest: Laptop,
    pub party: Party,
    pub restore_check: RestoreCheck,
    pub neighbor: Neighbor,
    pub gifts: Gifts,
    /// The open and the restricted music folder, in Ann's home folder.
    pub folders: [String; 2],
    pub private_titles: Vec<String>,
    /// The open songs that nobody has asked for yet.
    pub unplayed: Vec<Song>,
    /// The songs that Ann has liked and added to her playlist, in the playlist's order.
    pub saved: Vec<Song>,
    /// The number of songs in Ann's own folders.
    pub song_count: usize,
    pub dir: PathBuf,
    _switch: Namespace,
}

/// The second home.
pub(super) struct Neighbor {
    pub dan: Laptop,
    pub party: Party,
    pub restore_check: RestoreCheck,
}

/// What each person shares at the other party.
pub(super) struct Gifts {
    pub ann: Gift,
    pub bob: Gift,
    pub dan: Gift,
}

/// A music folder that its owner does not play at home.
pub(super) struct Gift {
    pub folder: PathBuf,
    pub titles: Vec<String>,
}

impl Home {
    /// Creates the network, the machines and their music in `dir`. Nothing runs yet.
    pub fn new(dir: &Path) -> Result<Self> {
        let switch = Namespace::switch()?;
        let collection = Collection::write(&dir.join("collection"))?;
        let move_album = |album: &Album, folder: &Path| {
            let to = folder.join(&album.folder);
            fs::create_dir_all(&to)?;
            fs::rename(collection.music.join(&album.folder), to)
        };
        let gift = |index: usize, name: &str| -> Result<Gift> {
            let album = &collection.albums[ALBUMS + index];
            let folder = dir.join(name);
            move_album(album, &folder)?;
            Ok(Gift { folder, titles: album.titles.clone() })
        };
        let laptop = |name| Laptop::new(name, dir, &switch);
        let albums = &collection.albums[..ALBUMS];

        let mut home = Self {
            ann: laptop("ann")?,
            friends: [laptop("bob")?, laptop("cat")?],
            guest: laptop("guest")?,
            party: Party::default(),
            restore_check: RestoreCheck::default(),
            neighbor: Neighbor {
                dan: laptop("dan")?,
                party: Party::default(),
                restore_check: RestoreCheck::default(),
            },
            gifts: Gifts {
                ann: gift(1, "Mixtape")?,
                bob: gift(2, "Tapes")?,
                dan: gift(3, "Demos")?,
            },
            folders: ["Music", "Private"].map(str::to_owned),
            private_titles: albums[0].titles.clone(),
            unplayed: Vec::new(),
            saved: Vec::new(),
            song_count: albums.iter().map(|album| album.titles.len()).sum(),
            dir: dir.to_owned(),
            _switch: switch,
        };

        for (index, album) in albums.iter().enumerate() {
            let [open, restricted] = &home.folders;
            let folder = if index == 0 { restricted } else { open };
            move_album(album, &home.ann.home.join(folder))?;
            home.party.titles.extend(album.titles.clone());
        }

        let records = &collection.albums[ALBUMS];
        move_album(records, &home.neighbor.dan.home.join(Neighbor::FOLDER))?;
        home.neighbor.party.titles.extend(records.titles.clone());

        fs::remove_dir_all(dir.join("collection"))?;
        home.assign_addresses()?;
        Ok(home)
    }

    /// Ann hosts for the first time, restricts a folder, and saves a song from it. Dan hosts too.
    /// Both restart, to have a backup with a playlist.
    pub fn open(&mut self) -> Result<()> {
        self.host(&[])?;
        self.neighbor.start(&[Neighbor::FOLDER])?;
        self.ann.wait_for_link()?;
        self.ann.jam(&["library", "scan", "--wait"])?;
        self.ann.jam(&["library", "source", &self.folders[1], "--restrict", "ann"])?;

        let found = songs(&self.ann, &["songs", "--limit=1000"])?;
        ensure!(found.len() == self.song_count, "the scan found {} songs", found.len());
        let (mut private, open): (Vec<_>, _) =
            found.into_iter().partition(|song| self.private_titles.contains(&song.title));
        self.unplayed = open;
        self.save(private.pop().context("no private song")?)?;

        self.party.quit_with_backup(&mut self.ann)?;
        self.ann.start(&[])?;
        self.neighbor.open()
    }

    /// Starts Ann's `jam host` with her folders.
    pub fn host(&mut self, flags: &[&str]) -> Result<()> {
        self.ann.start(&[flags, &self.folders.each_ref().map(String::as_str)].concat())
    }

    /// Ann adds a song to her playlist and likes it.
    pub fn save(&mut self, song: Song) -> Result<()> {
        self.party.save(&self.ann, PLAYLIST, song.clone())?;
        self.ann.jam(&["like", &song.id])?;
        self.saved.push(song);
        Ok(())
    }

    /// A number that rises with each event, for names and addresses that were not used before.
    pub fn step(&self) -> usize {
        self.saved.len()
    }

    pub fn laptops(&mut self) -> impl Iterator<Item = &mut Laptop> {
        [&mut self.ann, &mut self.guest, &mut self.neighbor.dan]
            .into_iter()
            .chain(&mut self.friends)
    }

    /// Moves all machines to a subnet that was not used before.
    pub fn assign_addresses(&mut self) -> Result<()> {
        let network = self.step();
        for (laptop, host) in self.laptops().zip(1..) {
            laptop.network.set_address(network, host)?;
        }
        Ok(())
    }

    /// Kills the friends' machines and forgets their membership. Ann has a new cluster, for which
    /// they need new tokens.
    pub fn part_from_friends(&mut self) {
        for friend in &mut self.friends {
            friend.crash();
        }
        self.party.dismiss_all();
    }
}

impl Neighbor {
    /// Dan's music folder, relative to his home folder.
    pub const FOLDER: &str = "Records";

    /// Starts Dan's own party. It is silent, to save CPU time.
    pub fn start(&mut self, words: &[&str]) -> Result<()> {
        self.dan.start_with(|host| host.arg("--output=none").args(words))
    }

    /// Dan saves a song and restarts, to have a backup with a playlist.
    fn open(&mut self) -> Result<()> {
        self.dan.wait_for_link()?;
        self.party.check_songs(&self.dan)?;
        let song = songs(&self.dan, &["songs"])?.pop().context("dan has no song")?;
        self.party.save(&self.dan, "Dan's favourites", song)?;
        self.party.quit_with_backup(&mut self.dan)?;
        self.start(&[])
    }
}
