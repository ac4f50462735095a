//! The machines and the music of a run, and what Ann has saved so far.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use jam_testkit::collection::Collection;

use super::lan::Namespace;
use super::laptop::{Laptop, eventually, field};

pub(super) const PLAYLIST: &str = "Ann's favourites";
/// The first is private.
const ALBUMS: usize = 5;

pub(super) struct Home {
    pub ann: Laptop,
    pub friends: [Laptop; 2],
    pub guest: Laptop,
    /// The open and the restricted music folder, in Ann's home folder.
    pub folders: [String; 2],
    pub private_titles: Vec<String>,
    /// The ids and titles of open songs that nobody has asked for yet.
    pub unplayed: Vec<(String, String)>,
    /// Those of the songs that are liked and in the playlist, in its order.
    pub saved: Vec<(String, String)>,
    pub song_count: usize,
    pub dir: PathBuf,
    _switch: Namespace,
}

impl Home {
    pub fn new(dir: &Path) -> Result<Self> {
        let (switch, collection) =
            (Namespace::switch()?, Collection::write(&dir.join("collection"))?);
        let laptop = |name| Laptop::new(name, dir, &switch);
        let albums = &collection.albums[..ALBUMS];
        let mut home = Self {
            ann: laptop("ann")?,
            friends: [laptop("bob")?, laptop("cat")?],
            guest: laptop("guest")?,
            folders: ["Music", "Private"].map(str::to_owned),
            private_titles: albums[0].titles.clone(),
            unplayed: Vec::new(),
            saved: Vec::new(),
            song_count: albums.iter().map(|album| album.titles.len()).sum(),
            dir: dir.to_owned(),
            _switch: switch,
        };
        for (index, album) in albums.iter().enumerate() {
            let to = home.ann.home.join(&home.folders[usize::from(index == 0)]).join(&album.folder);
            fs::create_dir_all(&to)?;
            fs::rename(collection.music.join(&album.folder), to)?;
        }
        fs::remove_dir_all(dir.join("collection"))?;
        home.assign_addresses()?;
        Ok(home)
    }

    /// Ann hosts for the first time, restricts a folder, and saves a song from it.
    pub fn open(&mut self) -> Result<()> {
        self.host(&[])?;
        eventually(|| field(&self.ann.printed(), "link"))?;
        self.ann.jam(&["library", "scan", "--wait"])?;
        self.ann.jam(&["library", "source", &self.folders[1], "--restrict", "ann"])?;
        let songs = self.rows(&["songs", "--limit=1000"])?;
        ensure!(songs.len() == self.song_count, "the scan found {} songs", songs.len());
        let (mut private, open): (Vec<_>, _) =
            songs.into_iter().partition(|(_, title)| self.private_titles.contains(title));
        self.unplayed = open;
        self.ann.jam(&["playlist", "create", PLAYLIST])?;
        self.save(private.pop().context("no private song")?)
    }

    /// Starts Ann's `jam host` with her folders.
    pub fn host(&mut self, flags: &[&str]) -> Result<()> {
        self.ann.start(&[flags, &self.folders.each_ref().map(String::as_str)].concat())
    }

    pub fn save(&mut self, song: (String, String)) -> Result<()> {
        self.ann.jam(&["playlist", "add", PLAYLIST, &song.0])?;
        self.ann.jam(&["like", &song.0])?;
        self.saved.push(song);
        Ok(())
    }

    /// The ids and titles that one of Ann's commands lists.
    pub fn rows(&self, words: &[&str]) -> Result<Vec<(String, String)>> {
        let lines = self.ann.jam(words)?;
        lines.chunks(1).map(|row| Ok((field(row, "id")?, field(row, "title")?))).collect()
    }

    /// Rises with each event, for names and addresses that were not used before.
    pub fn step(&self) -> usize {
        self.saved.len()
    }

    pub fn laptops(&mut self) -> impl Iterator<Item = &mut Laptop> {
        [&mut self.ann, &mut self.guest].into_iter().chain(&mut self.friends)
    }

    pub fn assign_addresses(&mut self) -> Result<()> {
        let network = self.step();
        self.laptops().zip(1..).try_for_each(|(it, host)| it.network.set_address(network, host))
    }

    /// Ann has a new cluster, for which her friends need new tokens.
    pub fn part_from_friends(&mut self) {
        for friend in &mut self.friends {
            friend.crash();
            friend.is_member = false;
        }
    }
}
