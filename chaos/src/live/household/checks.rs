//! The checks that run after every event.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::home::{Home, Neighbor, PLAYLIST};
use super::laptop::{eventually, field};
use super::party::{Song, songs};

/// Runs all checks, in both homes. Returns the command that Ann had to type to reopen her party, if
/// any.
pub(super) fn all(home: &mut Home) -> Result<Option<String>> {
    let typed = party_is_open(home).context("the party does not open")?;
    let song = home.unplayed.pop().context("no song is left")?;
    music_plays(home, &song).context("the music does not play")?;

    nothing_is_lost(home)?;
    home.party.check_songs(&home.ann)?;
    home.party.check_rights(&home.ann)?;

    home.save(song)?;
    a_guest_sees_nothing_private(home)?;

    let spare = home.dir.join("spare");
    let music = home.folders.each_ref().map(String::as_str);
    home.restore_check.run(&home.ann, &home.party, &music, &spare)?;

    let Neighbor { dan, party, restore_check } = &mut home.neighbor;
    dan.wait_for_link()?;
    party.check_playlists(dan)?;
    party.check_songs(dan)?;
    party.check_rights(dan)?;
    restore_check.run(dan, party, &[Neighbor::FOLDER], &spare)?;

    for laptop in home.laptops() {
        ensure!(
            !laptop.has_exited(),
            "{}'s host ended: {:?}",
            laptop.name,
            laptop.printed().last()
        );
    }
    Ok(typed)
}

/// Waits until Ann's party accepts writes. If it has lost its quorum while no friend's machine
/// runs, Ann types the command that its notice suggests, once. Returns that command.
fn party_is_open(home: &mut Home) -> Result<Option<String>> {
    let mut typed = None;
    eventually(|| {
        let notice = home.ann.notice(&["no_quorum", "quorum"]);
        let command = texts(&notice["command"]);
        // With a friend's machine running, Jam must find its quorum by itself.
        let is_alone = home.friends.iter().all(|friend| !friend.is_on());
        if is_alone
            && typed.is_none()
            && let ["jam", "host", flags @ ..] = &command[..]
        {
            ensure!(!texts(&notice["missing"]).is_empty(), "nobody is named as missing");
            home.ann.start(&[flags, &["--yes"]].concat())?;
            home.part_from_friends();
            typed = Some(command.join(" "));
        }

        field(&home.ann.printed(), "link")?;
        // A write proves the quorum. This one changes nothing, as long as the like is there.
        home.ann.jam(&["like", &home.saved[0].id, "--deadline=3"])
    })?;
    Ok(typed)
}

/// Plays a song, and checks that Ann and every friend who is present hear it.
fn music_plays(home: &Home, Song { id, title }: &Song) -> Result<()> {
    // After a start, the folders are offline until they have been scanned.
    eventually(|| home.ann.jam(&["add", id, "--now"]))?;
    let friends = home.friends.iter().filter(|friend| friend.is_on() && !friend.is_kicked);
    for laptop in friends.chain([&home.ann]) {
        laptop.wait_to_hear(title)?;
    }

    eventually(|| {
        let listeners = home.ann.jam(&["status"])?.pop().unwrap_or_default()["listeners"].take();
        let is_ann_playing = |listener: &Value| {
            listener["user"] == "ann"
                && listener["state"] == "playing"
                && listener["buffer_ms"].as_u64() > Some(0)
        };
        ensure!(
            listeners.as_array().is_some_and(|all| all.iter().any(is_ann_playing)),
            "{listeners}"
        );
        Ok(())
    })
}

fn nothing_is_lost(home: &Home) -> Result<()> {
    home.party.check_playlists(&home.ann)?;
    let saved = &home.saved;
    let likes = songs(&home.ann, &["likes"])?;
    let is_whole = likes.len() == saved.len() && saved.iter().all(|song| likes.contains(song));
    ensure!(is_whole, "the likes are {likes:?}, not {saved:?}");
    Ok(())
}

/// Joins as a new guest, and checks that the guest finds the shared songs, but can neither see nor
/// queue anything private.
fn a_guest_sees_nothing_private(home: &mut Home) -> Result<()> {
    let name = format!("guest{}", home.step());
    home.guest.home = home.dir.join(&name);
    let flags = ["--user", &name, "--output=none", "--headless", "--for=1s", "--deadline=5"];
    // The host prints a new link when it has noticed a new address.
    eventually(|| {
        let link = field(&home.ann.printed(), "link")?;
        home.guest.jam(&[&["join", &link], &flags[..]].concat())
    })?;

    let room = field(&home.ann.printed(), "room")?;
    let Song { id: private_id, title: private_title } = &home.saved[0];
    eventually(|| {
        let seen = home.guest.jam(&["songs", "--limit=1000"])?.len();
        ensure!(seen >= home.song_count - home.private_titles.len(), "a guest sees {seen} songs");
        Ok(())
    })?;

    let views: [&[&str]; 6] = [
        &["songs", "--limit=1000"],
        &["search", private_title],
        &["queue"],
        &["status"],
        &["recent", &room],
        &["playlist", "list"],
    ];
    for words in views {
        // A command that is refused leaks nothing.
        let seen = json!(home.guest.jam(words).unwrap_or_default()).to_string();
        let mut secrets = home.private_titles.iter().map(String::as_str).chain([PLAYLIST]);
        let leak = secrets.find(|title| seen.contains(&json!(title).to_string()));
        ensure!(leak.is_none(), "a guest's `jam {}` shows {leak:?}", words.join(" "));
    }

    ensure!(home.guest.jam(&["add", private_id]).is_err(), "a guest has queued a private song");
    Ok(())
}

/// The strings of a JSON array. Any other value gives none.
fn texts(array: &Value) -> Vec<&str> {
    array.as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}
