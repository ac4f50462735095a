//! A node with a small music folder, and people who run `jam` against it.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

/// Path, artist, title, ISRC and seconds. The album is the name of the folder.
const SONGS: [(&str, &str, &str, &str, usize); 7] = [
    ("Zoë Ann/Côte/01 Intro.mp3", "Zoë Ann", "Intro", "", 60),
    ("Zoë Ann/Côte/02 Déjà vu.mp3", "Zoë Ann", "Déjà vu", "", 100),
    ("Zoë Ann/Côte/03 Harbour.mp3", "Zoë Ann", "Harbour", "DEA012600003", 120),
    ("The Owls/Night/01 Intro.mp3", "The Owls", "Intro", "", 60),
    ("The Owls/Night/02 Moth.mp3", "The Owls", "Moth & Flame", "", 100),
    ("The Owls/Long/01 Moth.mp3", "The Owls", "Moth & Flame", "", 200),
    ("#1.mp3", "Kit", "Zebra", "", 60),
];

pub struct Stage {
    pub cluster: Cluster,
    folder: TempDir,
}

/// Somebody with a home and a name.
pub struct Person {
    pub jam: Jam,
    name: &'static str,
}

impl Stage {
    pub async fn start(flags: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        for (path, artist, title, isrc, secs) in SONGS {
            let album = path.split('/').nth(1).unwrap_or("");
            let tags = [("TPE1", artist), ("TIT2", title), ("TALB", album), ("TSRC", isrc)];
            write_song(&folder.path().join(path), &tags, secs);
        }
        let music = format!("--music=Music={}", folder.path().display());
        let cluster =
            Cluster::start(1, &[&[music.as_str(), "--renditions=none"], flags].concat()).await;
        let jam = Jam::at(&cluster, &[1]);
        wait("the scan", async || {
            (jam.lines(&["songs", "--user=scan"]).len() == SONGS.len()).then_some(())
        })
        .await;
        Self { cluster, folder }
    }

    pub fn file(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    pub fn person(&self, name: &'static str) -> Person {
        Person { jam: Jam::at(&self.cluster, &[1]), name }
    }

    /// Needs `--open-registration`.
    pub fn account(&self, name: &'static str) -> Person {
        let person = self.person(name);
        fs::write(person.jam.path("password"), "correct horse battery").expect("a file");
        person.all(&format!("register {name} --password-file password"));
        person
    }
}

impl Person {
    /// The JSON of a command that succeeds. A `+` stands for a space within a word.
    #[track_caller]
    pub fn all(&self, command: &str) -> Vec<Value> {
        self.text(&format!("{command} --json"))
            .lines()
            .map(|line| serde_json::from_str(line).expect("JSON"))
            .collect()
    }

    #[track_caller]
    pub fn text(&self, command: &str) -> String {
        let ran = self.with_words(command, Jam::run);
        assert_eq!(ran.code, 0, "jam {command}: {ran:?}");
        ran.stdout
    }

    #[track_caller]
    pub fn last(&self, command: &str) -> Value {
        self.all(command).pop().expect("a line")
    }

    /// One text field of each line.
    #[track_caller]
    pub fn each(&self, field: &str, command: &str) -> Vec<String> {
        self.all(command).iter().map(|row| row[field].as_str().expect(field).to_owned()).collect()
    }

    pub fn refusal(&self, command: &str) -> String {
        self.with_words(command, Jam::refusal).0
    }

    pub fn with_words<T>(&self, command: &str, run: fn(&Jam, &[&str]) -> T) -> T {
        let words: Vec<_> = command.split(' ').map(|word| word.replace('+', " ")).collect();
        run(
            &self.jam,
            &words.iter().map(String::as_str).chain(["--user", self.name]).collect::<Vec<_>>(),
        )
    }
}

/// Silent MP3 at 32 kHz with an ID3v2.4 tag. The unused bytes of its frames make each song's sound its own.
pub fn write_song(path: &Path, tags: &[(&str, &str)], secs: usize) {
    let size = |bytes: usize| [0, 0, (bytes >> 7) as u8, (bytes & 127) as u8];
    let field = |(name, text): &(&str, &str)| {
        [name.as_bytes(), &size(text.len() + 1), &[0, 0, 3], text.as_bytes()].concat()
    };
    let tag: Vec<u8> = tags.iter().filter(|(_, text)| !text.is_empty()).flat_map(field).collect();
    let frame =
        [&[0xff, 0xfb, 0x18, 0xc0][..], &[0; 76], blake3::hash(&tag).to_hex().as_bytes()].concat();
    let song =
        [&b"ID3\x04\0\0"[..], &size(tag.len()), &tag, &frame.repeat(secs * 1000 / 36)].concat();
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, song).expect("a song");
}
