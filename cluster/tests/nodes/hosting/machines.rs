//! Friends' machines that quit, crash, or are removed from the room.

use std::fs::File;
use std::io::Write;
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::json;

use super::host::{Home, Host, text};
use super::logind::Logind;
use crate::cluster::wait;
use crate::jam::{Ran, Running};

pub fn invite(founder: &Home) -> String {
    format!("--join={}", text(&founder.jam(&["cluster", "invite"])["token"]))
}

async fn voters(home: &Home, count: usize) {
    wait("the voters", async || {
        let status = home.jam(&["cluster", "status"]);
        let voters = status["nodes"].as_array()?.iter().filter(|it| it["role"] != "learner");
        (voters.count() == count).then_some(())
    })
    .await;
}

async fn join(founder: &Home, friends: [&Home; 2]) -> [Host; 2] {
    let first = friends[0].silent(&[&invite(founder)]).await.0;
    let second = friends[1].silent(&[&invite(founder)]).await.0;
    voters(founder, 3).await;
    [first, second]
}

#[tokio::test]
async fn a_guest_whose_machine_joins_acts_as_that_machine_in_other_terminals() {
    let [ann, bob] = ["ann", "bob"].map(Home::new);
    let (_host, first) = ann.silent(&["Music"]).await;
    bob.jam(&["--user=visitor", "join", text(&first["link"]), "--output=none", "--for=0.1"]);
    assert_eq!(bob.jam(&["whoami"])["kind"], "guest");
    let _joined = bob.silent(&[&invite(&ann)]).await;
    assert_eq!(bob.jam(&["whoami"])["kind"], "operator");
}

#[tokio::test]
async fn a_friend_hands_back_the_vote_before_each_sleep_and_votes_again_on_waking() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let mut logind = Logind::start(&bob.path("bus.conf")).await;
    let _host = ann.silent(&[]).await;
    let mut on_bus = bob.host(&["--output=none", &invite(&ann)]);
    let sleeper = bob.spawn(on_bus.env("DBUS_SYSTEM_BUS_ADDRESS", &logind.address));
    let lock = logind.grant_lock().await;
    let (without_logind, _) = cat.silent(&[&invite(&ann)]).await;
    voters(&ann, 3).await;

    logind.suspend(lock).await;
    assert_eq!(bob.line(|line| line["kind"] == "votes").await["done"], true);
    voters(&ann, 1).await;
    logind.wake().await;
    let lock = logind.grant_lock().await;
    voters(&ann, 3).await;

    // Both machines fall silent as soon as the lock allows it.
    logind.suspend(lock).await;
    [sleeper, without_logind].into_iter().for_each(Host::crash);
    ann.jam(&["playlist", "create", "Morning"]);
    assert!(ann.playlists().contains("Morning"));
}

#[tokio::test]
async fn a_shutdown_ends_the_party_if_the_host_has_said_so() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let (mut host, _) = ann.silent(&["Music", "--on-quit=end"]).await;
    let friends = join(&ann, [&bob, &cat]).await;
    ann.line(|line| line["survives"] == true).await;

    assert!(host.shut_down().success());
    friends.into_iter().for_each(Host::crash);

    let _alone = ann.silent(&[]).await;
    voters(&ann, 1).await;
}

#[tokio::test]
async fn the_printed_command_recovers_from_crashed_friends_who_then_join_again() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let (mut host, first) = ann.silent(&["Music"]).await;
    let friends = join(&ann, [&bob, &cat]).await;
    ann.notice("library").await;
    ann.jam(&["playlist", "create", "Road", "lantern"]);
    ann.line(|line| line["survives"] == true).await;
    assert!(ann.refusal(&["--recover", "--yes"]).contains("has a quorum"));

    friends.into_iter().for_each(Host::crash);
    assert!(ann.notice("no_quorum").await.contains("`jam host --recover"));
    host.end(Signal::KILL);
    let mut host = ann.spawn(&mut ann.host(&["--output=none"]));
    let waiting = ann.line(|line| line["kind"] == "no_quorum").await;
    assert_eq!(waiting["missing"], json!(["bob", "cat"]));
    assert_eq!(ann.jam(&["cluster", "status"])["nodes"].as_array().map(Vec::len), Some(3));
    assert!(ann.refusal(&["--recover"]).contains("add --yes"));

    let printed = waiting["command"].as_array().expect("words").iter().skip(1).map(text);
    let (_recovered, second) = ann.start(ann.command().args(printed).arg("--yes")).await;
    assert!(host.wait().success());
    assert_eq!([&second["room"], &second["servers"]], [&first["room"], &first["servers"]]);
    assert_ne!(second["link"], first["link"], "a script ends the logins and links");
    assert!(ann.playlists().contains("Road"));
    assert!(ann.path("data/old-1/node/raft").exists());
    assert!(ann.notice("locked_accounts").await.contains("bob, cat"));
    let people = Ran::of(ann.command().arg("people")).stdout;
    assert_eq!(people.matches("(locked)").count(), 2, "{people}");

    let _of_the_old_cluster = cat.spawn(&mut cat.host(&["--output=none"]));
    cat.notice("no_quorum").await;
    for (home, is_replaced) in [(&cat, true), (&ann, false)] {
        let warning = home.line(|line| line["kind"] == "split").await;
        assert_eq!(warning["replaced"], is_replaced);
        assert!(text(&warning["message"]).contains("`jam host --join TOKEN`"), "{warning}");
        assert_eq!(home.jam(&["cluster", "status"])["split"]["replaced"], is_replaced);
    }
    let token = invite(&ann);
    let secret_at = token.rfind('_').expect("a token") + 65;
    let mut mistyped = token.clone();
    mistyped.replace_range(secret_at..secret_at + 8, "00000000");
    bob.refusal(&[&mistyped]);
    assert!(!bob.path("data/old-1").exists(), "a refused token changes nothing");
    let (_bob, third) = bob.silent(&[&token]).await;
    assert_eq!(third["room"], first["room"]);
    assert_eq!(bob.jam(&["whoami"])["name"], "bob");
    assert_eq!(bob.jam(&["whoami"])["kind"], "operator");
}

#[tokio::test]
async fn a_host_keeps_the_account_in_a_party_that_a_friend_recovered() {
    let [ann, bob] = ["ann", "bob"].map(Home::new);
    let (host, first) = ann.start(ann.host(&["--output=none"]).env_remove("JAM_DATA")).await;
    ann.jam(&["playlist", "create", "Road"]);
    let _waiting = bob.silent(&[&invite(&ann)]).await;
    host.crash();
    bob.notice("no_quorum").await;
    let _recovered = bob.silent(&["--recover", "--yes"]).await;
    assert_eq!(bob.jam(&["whoami"])["kind"], "operator");
    let mut join = ann.host(&["--output=none", &invite(&bob)]);
    let (_joined, second) = ann.start(join.env_remove("JAM_DATA")).await;
    assert_eq!(second["room"], first["room"]);
    assert!(ann.playlists().contains("Road"));
}

#[tokio::test]
async fn joining_shares_no_unnamed_music_and_leaves_a_recovered_party_in_place() {
    let [ann, bob, cat, dan] = ["ann", "bob", "cat", "dan"].map(Home::new);
    let start = async |words: &[&str]| {
        let mut command = bob.host(words);
        command.arg("--output=none").env_remove("JAM_DATA");
        // This value is refused unless the join ignores it.
        if words[0].starts_with("--join") {
            command.env("JAM_SUBSONIC", "no-url");
        }
        bob.start(&mut command).await.0
    };
    let (first_party, _) = ann.silent(&[]).await;
    let visit = start(&[&invite(&ann), "Music"]).await;
    bob.notice("library").await;
    drop((visit, first_party));

    let (second_party, _) = dan.silent(&[]).await;
    let _waiting = start(&[&invite(&dan)]).await;
    assert!(bob.notice("rejoining").await.contains("--add DIR"));
    assert!(bob.notice("library").await.starts_with("There is no music yet"));

    second_party.crash();
    bob.notice("no_quorum").await;
    let recovered = start(&["--recover", "--yes"]).await;
    bob.jam(&["playlist", "create", "Road"]);
    drop(recovered);

    let _third_party = cat.silent(&[]).await;
    let visit = start(&[&invite(&cat)]).await;
    bob.notice("own_party").await;
    assert!(!bob.playlists().contains("Road"));
    drop(visit);
    let _own = start(&["Music"]).await;
    assert!(bob.playlists().contains("Road"));
}

#[tokio::test]
async fn friends_are_told_that_the_host_has_ended_the_party() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let (mut host, _) = ann.silent(&["Music", "--on-quit=end"]).await;
    let _friends = join(&ann, [&bob, &cat]).await;
    ann.notice("copying").await;
    assert!(host.end(Signal::TERM).success());
    assert!(ann.notice("on_demand").await.contains("Music"));
    let reminder = ann.notice("machines_remain").await;
    assert!(reminder.contains("remove bob") && reminder.contains("remove cat"), "{reminder}");
    let reported = bob.notice("no_quorum").await;
    assert!(reported.contains("ann has ended the party"), "{reported}");
}

#[tokio::test]
async fn a_kicked_machine_keeps_its_node_and_stays_out() {
    let [ann, bob] = ["ann", "bob"].map(Home::new);
    let _host = ann.silent(&[]).await;
    let token = invite(&ann);
    let by_default = |word: &str| {
        let mut command = bob.host(&[word, "--output=none"]);
        command.env_remove("JAM_DATA");
        command
    };
    let (mut friend, _) = bob.start(&mut by_default(&token)).await;
    ann.jam(&["kick", "bob"]);
    for word in [&token, "--rejoin", "--headless"] {
        bob.line(|line| line["reason"] == "not_member").await;
        assert!(friend.end(Signal::TERM).success());
        friend = bob.spawn(&mut by_default(word));
    }
    bob.line(|line| line["reason"] == "not_member").await;
    assert!(!ann.jam(&["room"])["members"].to_string().contains("bob"));

    ann.jam(&["people", "forget", "bob", "--yes"]);
    bob.line(|line| line["reason"] == "account_deleted").await;
    assert_eq!(ann.jam(&["cluster", "status"])["nodes"][1]["alive"], true);
}

#[tokio::test]
async fn a_host_who_ends_the_party_at_a_terminal_starts_alone() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let jam = ann.host(&[]);
    let mut script = Command::new("/usr/bin/script");
    script.args(["-qefc", r#"exec "$PROGRAM" host Music --output=none --headless"#, "/dev/null"]);
    script.env_clear().envs(jam.get_envs().filter_map(|(name, value)| Some((name, value?))));
    script.env("PROGRAM", jam.get_program()).current_dir(ann.path(""));
    script.stdin(Stdio::piped()).stdout(File::create(ann.path("out")).expect("a file"));
    let mut terminal = Running(script.spawn().expect("it runs"));
    let mut keyboard = terminal.0.stdin.take().expect("a pipe");
    let shows = async |words: &str| {
        wait(words, async || ann.read("out").contains(words).then_some(())).await
    };
    shows("The library has").await;
    let [mut first, second] = join(&ann, [&bob, &cat]).await;

    first.end(Signal::TERM);
    assert_eq!(bob.line(|line| line["kind"] == "votes").await["done"], true);
    voters(&ann, 1).await;
    let (first, _) = bob.silent(&[]).await;
    voters(&ann, 3).await;

    keyboard.write_all(b"\x03").expect("typed");
    shows("Press e or l").await;
    keyboard.write_all(b"e").expect("typed");
    assert!(terminal.0.wait().expect("it ends").success());
    let shown = ann.read("out");
    assert!(shown.contains("The party is paused. To resume it, run `jam host --data "), "{shown}");
    assert!(!shown.contains("left the room: "), "{shown}");
    [first, second].into_iter().for_each(Host::crash);
    let _host = ann.silent(&[]).await;
    wait("music", async || (ann.jam(&["status"])["playing"] == true).then_some(())).await;
}

#[tokio::test]
async fn new_machines_take_over_the_accounts_of_lost_ones_only_on_an_operators_word() {
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(Home::new);
    let (founder, first) = ann.silent(&["Music"]).await;
    let [_bobs, cats] = join(&ann, [&bob, &cat]).await;
    ann.line(|line| line["survives"] == true).await;
    cat.jam(&["playlist", "create", "Favourites"]);
    let invite_as = |name: &str| {
        let invite = bob.jam(&["cluster", "invite", "--account", name]);
        format!("--join={}", text(&invite["token"]))
    };

    // The host's new machine has another user name, and is the host's all the same.
    founder.crash();
    bob.jam(&["cluster", "remove", "1"]);
    let anns_new = Home::new("pi");
    let (_host, link) = anns_new.silent(&[&invite_as("ann")]).await;
    assert_eq!(anns_new.jam(&["whoami"])["name"], "ann");
    assert_eq!(link["room"], first["room"]);
    let paths = [&link, &first].map(|party| path_of(text(&party["link"])));
    assert_ne!(paths[0], paths[1], "the removed machine knew the first link");
    voters(&bob, 3).await;

    cats.crash();
    bob.jam(&["cluster", "remove", "3"]);
    let cats_new = Home::new("cat");
    let (namesake, _) = cats_new.silent(&[&invite(&bob)]).await;
    let reported = cats_new.line(|line| line["kind"] == "locked_account").await;
    assert!(reported.to_string().contains("--account cat"), "{reported}");
    assert_eq!(cats_new.jam(&["whoami"])["name"], "cat 2");

    namesake.crash();
    let _again = cats_new.silent(&[&invite_as("cat")]).await;
    assert_eq!(cats_new.jam(&["whoami"])["kind"], "operator");
    assert!(cats_new.playlists().contains("Favourites"));
}

#[tokio::test]
async fn the_hosts_new_machine_opens_the_next_party_if_the_last_one_is_closed() {
    let [ann, anns_new] = ["ann", "pi"].map(Home::new);
    let (_founder, first) = ann.silent(&[]).await;
    let bob = Home::new("bob");
    let _bobs = bob.silent(&[&invite(&ann)]).await;
    ann.jam(&["close", text(&ann.jam(&["status"])["room"])]);
    assert_eq!(bob.jam(&["cluster", "remove", "1"])["voters"], json!([2]));

    let token = bob.jam(&["cluster", "invite", "--account", "ann"]);
    let (_host, next) = anns_new.silent(&[&format!("--join={}", text(&token["token"]))]).await;
    assert_ne!(path_of(text(&next["link"])), path_of(text(&first["link"])));
    assert_eq!(bob.jam(&["cluster", "invite"])["room"], anns_new.jam(&["status"])["room"]);
}

/// A link without its address.
fn path_of(link: &str) -> &str {
    link.split_once("/j/").expect("a link to a room").1
}
