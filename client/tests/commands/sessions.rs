//! The outcome of a command when `jam` is killed or a reply is lost, and the cluster closes
//! sessions.

use super::fake::{Applied, FakeNode, Fault, Held};
use super::user::{Ran, User};

/// A cluster of two nodes with a room, and a user who has a song and has never made an edit.
struct Scenario {
    node: FakeNode,
    other: FakeNode,
    room: String,
    user: User,
    song: String,
}

impl Scenario {
    async fn begin() -> Self {
        let node = FakeNode::start().await;
        let other = node.beside().await;
        let room = User::of(&[&node]).room().await;
        let user = User::of(&[&node]);
        let song = user.file("one.mp3", b"song one");
        Self { node, other, room, user, song }
    }

    fn words(&self) -> [&str; 3] {
        ["add", &self.room, &self.song]
    }

    async fn add(&self) -> Ran {
        self.user.jam(&self.words()).await
    }

    /// Runs `jam add` until the node holds one of its requests, and kills it.
    async fn kill_while_held(&self, held: Held, applied: Applied) {
        self.node.set_fault(Fault::Hold(held, applied));
        let mut jam = self.user.start(&self.words());
        self.node.holds_one().await;
        jam.kill().expect("killed");
        jam.wait().expect("ended");
    }

    fn queued(&self) -> usize {
        self.node.titles(&self.room).len()
    }
}

/// Each case gives the point of the kill, whether the sessions were closed since, and the expected
/// result of running the same command line again: its exit code, and how often the song is queued
/// afterwards.
#[tokio::test(flavor = "multi_thread")]
async fn killed_at_any_point_a_command_is_applied_once_at_most() {
    let table = [
        // Before a session is open nothing was sent.
        (Held::Open, Applied::No, false, 0, 1),
        (Held::Open, Applied::No, true, 0, 1),
        (Held::Open, Applied::Yes, false, 0, 1),
        (Held::Open, Applied::Yes, true, 0, 1),
        (Held::Command, Applied::No, false, 0, 1),
        (Held::Command, Applied::Yes, false, 0, 1),
        // It is no longer known whether the command was applied, so it is not sent again.
        (Held::Command, Applied::Yes, true, 3, 1),
        (Held::Command, Applied::No, true, 3, 0),
    ];
    for (held, applied, closed, code, queued) in table {
        for elsewhere in [false, true] {
            let what =
                format!("{held:?}, applied: {applied:?}, closed: {closed}, elsewhere: {elsewhere}");
            let mut scenario = Scenario::begin().await;
            scenario.kill_while_held(held, applied).await;
            if closed {
                scenario.node.close_sessions();
            }
            if elsewhere {
                scenario.user.servers = scenario.other.address();
            }
            let again = scenario.add().await;
            assert_eq!((again.code(), scenario.queued()), (code, queued), "{what}");
            if code == 3 {
                assert_eq!(again.error(), "unknown_session_expired", "{what}");
                assert!(again.message().contains("jam queue"), "{what}: {}", again.message());
            }
            // The command has finished, so the same arguments now make a new command.
            assert_eq!((scenario.add().await.code(), scenario.queued()), (0, queued + 1), "{what}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_whose_session_is_gone_has_an_unknown_outcome() {
    let scenario = Scenario::begin().await;
    scenario.node.set_fault(Fault::LoseOneAndClose);
    let lost = scenario.add().await;
    assert_eq!((lost.code(), scenario.queued()), (3, 1));
    assert_eq!(lost.error(), "unknown_session_expired");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_attempt_whose_session_is_gone_is_retried_in_a_new_one() {
    let scenario = Scenario::begin().await;
    // In the first command of a session, and in one that was used before.
    for queued in 1..=2 {
        scenario.node.set_fault(Fault::CloseBeforeOne);
        assert_eq!((scenario.add().await.code(), scenario.queued()), (0, queued));
    }
}

/// An older `jam` saved a command before its session was open, so its file does not show whether
/// the command was sent.
#[tokio::test(flavor = "multi_thread")]
async fn a_command_saved_by_an_older_jam_is_not_sent_in_a_new_session() {
    let scenario = Scenario::begin().await;
    scenario.kill_while_held(Held::Command, Applied::Yes).await;
    let slot = scenario.user.slot();
    let saved = std::fs::read_to_string(&slot).expect("the session is saved");
    let older = saved.replace("\"opened\":true", "\"opened\":false");
    assert_ne!(older, saved);
    std::fs::write(&slot, older).expect("written");
    scenario.node.close_sessions();
    assert_eq!((scenario.add().await.code(), scenario.queued()), (3, 1));
}
