//! A node with a small music folder, and people who run `jam` against it.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
pub use crate::mp3::write_song;
use crate::mp3::{LIBRARY_SONGS, write_library};

pub struct Stage {
    pub cluster: Cluster,
    folder: TempDir,
}

/// A user with a home folder and a name.
pub struct Person {
    pub jam: Jam,
    name: &'static str,
}

impl Stage {
    pub async fn start(flags: &[&str]) -> Self {
        let folder = write_library();
        let music = format!("--music=Music={}", folder.path().display());
        let cluster =
            Cluster::start(1, &[&[music.as_str(), "--renditions=none"], flags].concat()).await;
        let jam = Jam::at(&cluster, &[1]);
        wait("the scan", async || {
            (jam.lines(&["songs", "--user=scan"]).len() == LIBRARY_SONGS).then_some(())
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
