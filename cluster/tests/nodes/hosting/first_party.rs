//! `scripts/party`, the README's first command.

use std::fs::{self, File};

use rustix::process::Signal;

use super::host::Home;
use super::playing;
use crate::jam::Ran;

#[tokio::test]
async fn the_script_plays_the_tunes_until_there_is_music_and_jam_host_continues() {
    let ann = Home::new("ann");
    let mut script = ann.party_script(&["Songs", "--output=virtual"]);
    script.stderr(File::create(ann.path("errors")).expect("a file"));
    let (mut host, first) = ann.start(&mut script).await;
    playing(&ann).await;
    let errors = ann.read("errors");
    assert!(errors.contains("Songs does not exist, so Jam plays"), "{errors}");
    let library = ann.notice("library").await;
    assert!(library.contains("because Songs does not exist"), "{library}");
    ann.jam(&["like", "Slow Tide"]);
    assert!(host.end(Signal::INT).success());

    let (mut host, second) = ann.start(&mut ann.host(&["--output=virtual"])).await;
    assert_eq!(second, first);
    playing(&ann).await;
    assert_eq!(ann.jam(&["likes"])["title"], "Slow Tide");
    assert!(host.end(Signal::INT).success());

    let (mut host, _) = ann.start(&mut ann.party_script(&["Music", "--output=none"])).await;
    ann.notice("library").await;
    assert!(host.end(Signal::INT).success());

    // The tunes replace the party's own music neither after a typing mistake nor in an outage.
    let mistyped = Ran::of(&mut ann.party_script(&["Musik"]));
    assert!(mistyped.code == 1 && mistyped.stderr.contains("check the path"), "{mistyped:?}");
    fs::rename(ann.path("Music"), ann.path("away")).expect("unplugged");
    let _host = ann.start(&mut ann.party_script(&["--output=none"])).await;
    let library = ann.notice("library").await;
    assert!(library.contains("Music: the folder can't be read"), "{library}");
}
