//! `jam add` and `jam library add` on folders and lists as people keep them.

use std::fs;
use std::process::Command;

use anyhow::Result;
use jam_chaos::harness::cluster::wait_until;

use super::NONE;
use super::collection::Collection;

fn with_room() -> Result<Collection> {
    let site = Collection::start(1)?;
    site.jam("host", "create Party")?;
    Ok(site)
}

/// The exit code and messages of `jam add` on a machine without ffmpeg.
fn add(site: &Collection, file: &str) -> Result<(Option<i32>, String)> {
    let output =
        site.cluster.command("host").env("PATH", "").arg("add").arg(site.path(file)).output()?;
    Ok((output.status.code(), String::from_utf8(output.stderr)?))
}

#[test]
fn a_folder_is_queued_album_by_album_without_litter() -> Result<()> {
    let site = with_room()?;
    let songs = [
        ("...And Then/b", ["a", "Cy", "Record", "A2", ""]),
        ("...And Then/a", ["b", "Cy", "Record", "B1", ""]),
        ("Ann/CD2/y", ["c", "Ann", "Hits", "1", ""]),
        ("Ann/CD2/x", ["d", "Ann", "Hits", "2", ""]),
        ("Ann/CD10/x", ["e", "Ann", "Hits", "1", ""]),
        ("Bo/x", ["f", "Bo", "Hits", "1", ""]),
        ("Track 2", ["g", "", "", "", ""]),
        ("Track 10", ["h", "", "", "", ""]),
        ("#recycle/x", ["deleted", "", "", "", ""]),
    ];
    songs.iter().try_for_each(|(file, tags)| site.write(&format!("own/{file}.mp3"), *tags))?;
    fs::write(
        site.path("own/\x1b[2J.zip"),
        [b"PK\x03\x04".to_vec(), fs::read(site.path("own/Bo/x.mp3"))?].concat(),
    )?;
    std::os::unix::fs::symlink(site.path("Music"), site.path("own/more"))?;
    let (code, said) = add(&site, "own")?;
    assert!(
        code == Some(0) && said.contains("more: it is a link") && !said.contains('\x1b'),
        "{said}"
    );
    assert_eq!(site.titles("host", "queue")?.concat(), "abcdefgh");
    Ok(())
}

#[test]
fn lists_from_other_machines_find_their_songs_and_keep_good_titles() -> Result<()> {
    let site = with_room()?;
    site.write("My Songs/Café.mp3", ["Noon", "Ann", "Days", "1", ""])?;
    let entries = [
        ("Noon - Ann", "My%20Songs/Caf%C3%A9.mp3"),
        ("Café.mp3", "my songs\\CAFE\u{301}.MP3"),
        ("01. Ann - Days - Noon", "D:\\Music\\My Songs\\Café.mp3"),
        ("Ann - Noon 2", "\"file:/Users/ann/My%20Songs/Café.mp3\""),
    ];
    fs::write(
        site.path("list.m3u"),
        entries.map(|(title, at)| format!("#EXTINF:2,{title}\n{at}\n")).concat(),
    )?;
    for line in ["add --dry-run list.m3u", "add list.m3u"] {
        assert_eq!(site.titles("host", line)?, ["Noon", "Noon", "Noon", "Noon 2"]);
    }
    let ambiguous =
        "[playlist]\nFile1=C:\\A\\Café.mp3\nFile2=C:\\B\\Café.mp3\nFile3=http://radio.invalid/a";
    fs::write(site.path("My Songs/list.pls"), ambiguous)?;
    let (_, said) = add(&site, "My Songs/list.pls")?;
    assert!(said.contains("3 of 3") && said.contains("Jam does not download songs"), "{said}");
    for line in ["seek 1s", "seek -1:00 --quiet", "seek Party -1m30s"] {
        site.jam("host", line)?;
    }
    Ok(())
}

#[test]
fn limits_are_checked_before_anything_is_sent() -> Result<()> {
    let site = with_room()?;
    fs::write(site.path("long.m3u"), "Music/a/1.mp3\n".repeat(10_001))?;
    for file in ["huge.mp3", "huge.m3u"] {
        fs::File::create(site.path(file))?.set_len(3 << 30)?;
    }
    for (file, limit) in
        [("long.m3u", "10000"), ("huge.mp3", "limit for a song"), ("huge.m3u", "32 MiB")]
    {
        let (code, said) = add(&site, file)?;
        assert!(code == Some(1) && said.contains(limit), "{said}");
        assert!(site.jam("host", &format!("add --dry-run {file}")).is_err(), "{file}");
    }
    assert_eq!(site.titles("host", "queue")?, NONE);
    Ok(())
}

#[test]
fn a_wavpack_image_is_kept_as_tracks_with_the_cover_beside_it() -> Result<()> {
    let site = with_room()?;
    fs::create_dir(site.path("rip"))?;
    let options = "-v error -f lavfi -i sine=d=3:r=8000 -f lavfi -i color=s=16x16 image.wv -frames:v 1 cover.jpg";
    assert!(
        Command::new("ffmpeg")
            .args(options.split(' '))
            .current_dir(site.path("rip"))
            .output()?
            .status
            .success()
    );
    let sheet = b"TITLE Whole\nFILE image.wav WAVE\nTRACK 1 AUDIO\nTITLE Don\x92t\nINDEX 01 0:0:0\nTRACK 2 AUDIO\nINDEX 01 0:1:0";
    fs::write(site.path("rip/image.cue"), sheet)?;
    let (code, said) = add(&site, "rip/image.wv")?;
    assert!(
        code == Some(1) && said.contains("WavPack") && said.contains("install ffmpeg"),
        "{said}"
    );

    let (first, again) =
        (site.jam("host", "library add rip")?, site.jam("host", "library add rip/image.cue")?);
    for (index, length_ms) in [1000, 2000].into_iter().enumerate() {
        let (first, again) = (&first[index], &again[index]);
        assert!(first["length_ms"] == length_ms && first["cover"] != "", "{first}");
        assert!(again["id"] == first["id"] && again["bytes_sent"] == 0, "{again}");
    }
    assert_eq!(site.titles("host", "songs --album whole")?, ["Don’t", "Track 2"]);
    assert_eq!(site.titles("host", "queue")?, NONE);
    Ok(())
}

#[test]
fn an_upload_is_private_until_its_uploader_shares_it() -> Result<()> {
    let site = Collection::start(1)?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("olga", &format!("register --invite {claim}"))?;
    site.jam("bob", &format!("register --invite {}", site.text("olga", "people invite", "link")?))?;
    site.write("own.mp3", ["Homemade", "Olga", "", "", ""])?;
    site.jam("olga", "create Study")?;
    let track = site.text("olga", "add own.mp3", "track")?;
    assert!(site.jam("bob", &format!("library share {track}")).is_err());
    assert_eq!(site.titles("bob", "search homemade")?, NONE);
    site.jam("olga", "library share homemade")?;
    assert_eq!(site.titles("bob", "search homemade")?, ["Homemade"]);

    site.write("both.mp3", ["Common", "Olga", "", "", ""])?;
    site.jam("olga", "add both.mp3")?;
    site.jam("bob", "library add both.mp3")?;
    assert_eq!(site.titles("bob", "search common")?, ["Common"], "he has the file too");
    Ok(())
}
