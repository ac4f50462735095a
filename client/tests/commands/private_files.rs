//! Other users of the machine can read nothing that `jam` writes.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::fake::FakeNode;
use crate::user::{Ran, User};

/// `jam` with the usual umask, and its default folders in the user's home.
fn jam(user: &User, args: &[&str]) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", r#"umask 022 && exec "$@""#, "sh", env!("CARGO_BIN_EXE_jam")]);
    command.args(["--user", user.name, "--servers", &user.servers]).args(args);
    command.env_clear().env("HOME", user.path()).current_dir(user.path());
    command
}

async fn run(command: Command) {
    let ran = Ran::of(command).await;
    assert_eq!(ran.code(), 0, "{}", ran.stderr());
}

fn mode(path: &Path) -> u32 {
    path.metadata().expect("it exists").permissions().mode() & 0o777
}

/// The files and folders from `path` down that give others any right.
fn exposed(path: &Path) -> Vec<PathBuf> {
    let mut found = if mode(path) & 0o077 == 0 { Vec::new() } else { vec![path.to_owned()] };
    for entry in fs::read_dir(path).into_iter().flatten() {
        found.extend(exposed(&entry.expect("an entry").path()));
    }
    found
}

/// Writes a file below `home` that everybody can reach and read.
fn put(home: &Path, name: &str) -> PathBuf {
    let path = home.join(name);
    fs::create_dir_all(path.parent().expect("a folder")).expect("created");
    fs::write(&path, "").expect("written");

    fs::set_permissions(&path, Permissions::from_mode(0o644)).expect("set");
    for folder in path.ancestors().skip(1).take_while(|folder| *folder != home) {
        fs::set_permissions(folder, Permissions::from_mode(0o755)).expect("set");
    }
    path
}

#[tokio::test(flavor = "multi_thread")]
async fn new_files_are_private() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    run(jam(&user, &["create", "Friday", "--log-file", "log"])).await;

    assert!(user.path().join(".local/state/jam/rooms").is_dir());
    for name in [".local/state/jam", "log"] {
        assert_eq!(exposed(&user.path().join(name)), [] as [PathBuf; 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn any_command_repairs_the_default_folders() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let home = user.path();
    for name in [".local/state/jam/rooms/a", ".cache/jam/songs/a", ".config/jam/config.toml"] {
        put(home, name);
    }
    let song = put(home, "Music/song.mp3");
    let link = home.join(".cache/jam/music");
    symlink(home.join("Music"), &link).expect("a link");

    run(jam(&user, &["rooms"])).await;
    fs::remove_file(link).expect("removed");
    for name in [".local/state/jam", ".cache/jam", ".config/jam"] {
        assert_eq!(exposed(&home.join(name)), [] as [PathBuf; 0]);
    }
    assert_eq!([home.join(".cache"), song].map(|path| mode(&path)), [0o755, 0o644]);
}

#[tokio::test(flavor = "multi_thread")]
async fn in_a_named_folder_only_what_is_jams_is_repaired() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let home = user.path();
    let own = ["shared/rooms/a", "shared/covers/0123456789abcdef-1"].map(|name| put(home, name));
    let others = ["shared/notes.txt", "shared/songs/Dusk.mp3"].map(|name| put(home, name));

    run(jam(&user, &["rooms", "--state-dir", "shared", "--cache-dir", "shared"])).await;
    assert_eq!(own.map(|path| mode(&path)), [0o600; 2]);
    assert_eq!(others.map(|path| mode(&path)), [0o644; 2]);
    assert_eq!(["shared", "shared/songs"].map(|name| mode(&home.join(name))), [0o755; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_makes_the_file_that_the_shell_has_created_private() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    for topic in ["me", "podcast"] {
        let path = put(user.path(), topic);
        let mut export = jam(&user, &[topic, "export", "--deadline", "1"]);
        export.stdout(File::create(&path).expect("opened"));

        // The fake node has nothing to export, but the mode changes before anything is written.
        Ran::of(export).await;
        assert_eq!(mode(&path), 0o600, "{topic}");
    }
}
