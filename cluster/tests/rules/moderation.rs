//! Removing or banning somebody together with their requests.

use serde_json::Value;

use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::music::song;

/// Ann's room, in which Sam has asked for three songs and Kim for one, behind Ann's own.
struct Party {
    room: String,
    ann: Jam,
    kim: Jam,
    _cluster: Cluster,
}

impl Party {
    async fn start(has_fair_turns: bool) -> Self {
        let cluster = Cluster::start(1, &[]).await;
        let [ann, sam, kim] = ["ann", "sam", "kim"].map(|name| Jam::at(&cluster, &[1]).named(name));
        let room = ann.column("room", "create Kitchen").await.remove(0);
        if has_fair_turns {
            ann.row(&format!("room {room} fair-turns on")).await;
        }

        for (number, person) in [&ann, &sam, &kim, &sam, &sam].into_iter().enumerate() {
            let file = person.path(&format!("{number}.wav"));
            std::fs::write(&file, song(number as u32 + 1, 30, "")).expect("a file");
            person.row(&format!("add {room} {}", file.display())).await;
        }
        Self { room, ann, kim, _cluster: cluster }
    }

    async fn change(&self, command: &str, words: &str) -> Value {
        self.ann.row(&format!("{command} {} {words}", self.room)).await
    }

    async fn authors(&self) -> Vec<String> {
        self.ann.column("added_by", &format!("queue {}", self.room)).await
    }
}

#[tokio::test(start_paused = true)]
async fn a_ban_removes_the_requests_of_that_person_only_when_asked() {
    for has_fair_turns in [false, true] {
        let party = Party::start(has_fair_turns).await;

        assert_eq!(party.change("ban", "sam").await["removed_requests"], Value::Null);
        assert_eq!(party.authors().await.len(), 5);

        assert_eq!(party.change("ban", "sam --remove-requests").await["removed_requests"], 3);
        assert_eq!(party.authors().await, ["ann", "kim"]);

        assert_eq!(party.change("ban", "sam --remove-requests").await["removed_requests"], 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_kick_removes_requests_too_and_a_refused_one_removes_none() {
    let party = Party::start(true).await;
    party.change("role", "sam guest").await;
    party.change("role", "kim guest").await;

    let refused = party.kim.run(&format!("kick {} sam --remove-requests", party.room)).await;
    assert_ne!(refused.code, 0);
    assert_eq!(party.authors().await.len(), 5);

    assert_eq!(party.change("kick", "sam --remove-requests").await["removed_requests"], 3);
    assert_eq!(party.authors().await, ["ann", "kim"]);
}

#[tokio::test(start_paused = true)]
async fn a_guest_who_has_logged_out_is_removed_with_their_requests() {
    for (command, has_fair_turns) in [("ban", true), ("kick", false)] {
        let cluster = Cluster::start(1, &[]).await;
        let [ann, sam] = ["ann", "sam"].map(|name| Jam::at(&cluster, &[1]).named(name));
        ann.claim(&cluster).await;
        let room = ann.column("room", "create Kitchen").await.remove(0);
        if has_fair_turns {
            ann.row(&format!("room {room} fair-turns on")).await;
        }

        let link = ann.column("link", &format!("invite {room}")).await.remove(0);
        sam.text(&format!("join {link} --headless --output none --for 0.1")).await;
        for (number, person) in [&ann, &sam, &sam].into_iter().enumerate() {
            let file = person.path(&format!("{number}.wav"));
            std::fs::write(&file, song(number as u32 + 1, 30, "")).expect("a file");
            person.row(&format!("add {room} {}", file.display())).await;
        }
        sam.row("logout").await;

        let removal = ann.row(&format!("{command} {room} sam --remove-requests")).await;

        assert_eq!(removal["removed_requests"], 2);
        assert_eq!(ann.column("added_by", &format!("queue {room}")).await, ["ann"]);
    }
}

#[tokio::test(start_paused = true)]
async fn guests_add_no_files_while_their_uploads_are_off() {
    let cluster = Cluster::start(1, &[]).await;
    let [ann, sam] = ["ann", "sam"].map(|name| Jam::at(&cluster, &[1]).named(name));
    ann.claim(&cluster).await;
    ann.done("create Kitchen").await;
    let link = ann.column("link", "invite").await.remove(0);
    sam.text(&format!("join {link} --headless --output none --for 0.1")).await;
    for (person, name, number) in [(&sam, "old.wav", 1), (&sam, "new.wav", 2), (&ann, "own.wav", 3)]
    {
        std::fs::write(person.path(name), song(number, 30, "")).expect("a file");
    }
    sam.done("add ~/old.wav").await;

    ann.done("room guests-upload off").await;

    sam.expect_shown("add ~/new.wav", "takes no files from guests").await;
    sam.expect_shown("add ~/old.wav", "takes no files from guests").await;
    ann.all(&["add ~/own.wav", "room guests-upload on"]).await;
    sam.done("add ~/new.wav").await;
    assert_eq!(ann.column("added_by", "queue").await, ["sam", "ann", "sam"]);
}
