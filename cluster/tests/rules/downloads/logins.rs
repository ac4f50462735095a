//! Which ends of a login remove its downloads, and who gets them back after the others.

use std::fs;
use std::path::Path;

use jam_proto::limits::DEVICES_MAX;

use super::{audio_files, summary};
use crate::cluster::Cluster;
use crate::jam::{Jam, PASSWORD, text};
use crate::music::Music;

const LOG_IN: &str = "login ann --password-file ~/password";
const PLAY: &str = "listen --offline --headless --output none --for 1";

/// Olga is the operator. Ann is logged in at her desk, and on a laptop that has one download.
struct Home {
    cluster: Cluster,
    olga: Jam,
    desk: Jam,
    laptop: Jam,
    _music: Music,
}

impl Home {
    async fn start() -> Self {
        let music = Music::new();
        music.put("Owls/Blue Hour/01 Dusk.wav", 1, "");
        let cluster = Cluster::start(1, &["--renditions=none", &music.flag()]).await;
        let [olga, desk, laptop] =
            ["olga", "ann", "ann"].map(|name| Jam::at(&cluster, &[1]).named(name));
        olga.claim(&cluster).await;
        olga.done("library scan --wait").await;

        let home = Self { cluster, olga, desk, laptop, _music: music };
        home.register(&home.desk, "ann").await;
        home.laptop.done(&format!("{LOG_IN} --device laptop")).await;
        home.laptop.all(&["like dusk", "download likes"]).await;
        home
    }

    async fn register(&self, device: &Jam, name: &str) {
        let invite = self.olga.done("people invite").await;
        let flags = format!("--invite {} --password-file ~/password", text(&invite, "link"));
        device.done(&format!("register {name} {flags}")).await;
    }

    async fn change_password(&self) {
        let both = format!("{PASSWORD}\nbattery staple");
        fs::write(self.desk.path("both"), both).expect("a file");
        self.desk.done("passwd --password-file ~/both").await;
        fs::write(self.laptop.path("password"), "battery staple").expect("a file");
    }

    async fn expect_locked_until_login(&self) {
        let laptop = &self.laptop;
        assert_eq!(laptop.refusal("rooms").await.0, "logged_out");
        assert_eq!(summary(laptop, "downloads").await["locked"], true);
        assert_eq!(laptop.refusal(PLAY).await.0, "logged_out");
        assert_eq!(audio_files(laptop).len(), 1);

        laptop.done(LOG_IN).await;
        self.expect_unlocked().await;
    }

    async fn expect_unlocked(&self) {
        let list = summary(&self.laptop, "downloads").await;
        assert!(list["downloaded"] == 1 && list["locked"] == false, "{list}");
    }

    async fn expect_removed(&self) {
        assert_eq!(self.laptop.refusal("rooms").await.0, "logged_out");
        assert_eq!(count_files(&self.laptop.path("state/downloads")), 0);
    }
}

fn count_files(path: &Path) -> usize {
    let Ok(entries) = fs::read_dir(path) else { return 1 };
    entries.map(|entry| count_files(&entry.expect("an entry").path())).sum()
}

#[tokio::test(start_paused = true)]
async fn there_is_no_lease_until_an_operator_sets_one() {
    let home = Home::start().await;
    assert!(summary(&home.laptop, "downloads").await["expires_unix"].is_null());

    home.olga.done("downloads lease 30d").await;
    home.laptop.all(&["rooms"]).await;
    assert!(summary(&home.laptop, "downloads").await["expires_unix"].is_number());
}

#[tokio::test(start_paused = true)]
async fn a_new_password_only_locks() {
    let home = Home::start().await;
    home.change_password().await;
    home.expect_locked_until_login().await;
}

#[tokio::test(start_paused = true)]
async fn a_logout_everywhere_only_locks_on_the_other_devices() {
    let home = Home::start().await;
    home.desk.all(&["download likes", "logout --everywhere"]).await;
    assert_eq!(count_files(&home.desk.path("state/downloads")), 0);
    home.expect_locked_until_login().await;
}

#[tokio::test(start_paused = true)]
async fn a_device_that_makes_way_for_another_only_locks() {
    let home = Home::start().await;
    for _ in 0..DEVICES_MAX {
        Jam::at(&home.cluster, &[1]).done(LOG_IN).await;
    }
    home.expect_locked_until_login().await;
}

#[tokio::test(start_paused = true)]
async fn a_reset_only_locks() {
    let home = Home::start().await;
    let reset = home.olga.done("people reset ann").await;
    let link = text(&reset, "link");
    home.desk.done(&format!("passwd --reset {link} --password-file ~/password")).await;
    home.expect_locked_until_login().await;
}

#[tokio::test(start_paused = true)]
async fn a_logout_by_name_removes() {
    let home = Home::start().await;
    home.desk.done("devices forget laptop").await;
    home.expect_removed().await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_account_loses_even_the_downloads_that_were_locked() {
    let home = Home::start().await;
    home.change_password().await;
    assert_eq!(home.laptop.refusal("rooms").await.0, "logged_out");

    home.desk.done("me delete --yes").await;
    home.expect_removed().await;
}

#[tokio::test(start_paused = true)]
async fn the_next_person_neither_gets_nor_removes_them() {
    let home = Home::start().await;
    let laptop = &home.laptop;
    home.register(laptop, "bob").await;
    assert!(laptop.rows("downloads").await.is_empty());
    laptop.all(&["like dusk", "download likes", "logout"]).await;
    assert!(laptop.rows("downloads").await.is_empty(), "nor does somebody without a login");

    laptop.done(LOG_IN).await;
    home.expect_unlocked().await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn they_outlast_an_evening_as_a_guest() {
    let home = Home::start().await;
    home.olga.done("create Party").await;
    let invite = home.olga.done("invite").await;
    home.change_password().await;

    let link = text(&invite, "link");
    home.laptop.done(&format!("join {link} --user Sam --headless --output none --for 1")).await;
    assert!(home.laptop.rows("downloads").await.is_empty());

    home.laptop.done(LOG_IN).await;
    home.expect_unlocked().await;
}
