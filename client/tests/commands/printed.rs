//! How `jam` behaves when its output can't be written.

use std::fs::OpenOptions;
use std::io::{PipeReader, PipeWriter, Write};
use std::process::Stdio;

use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};

use crate::fake::FakeNode;
use crate::user::{Ran, User};

/// A file on which every write fails, as on a full disk.
fn full() -> Stdio {
    OpenOptions::new().write(true).open("/dev/full").expect("Linux has it").into()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_result_that_can_t_be_written_is_a_failure() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    for (args, code) in [(&["rooms"][..], 1), (&["status", &room], 1), (&["create", "Attic"], 4)] {
        let mut command = user.command("10", args);
        let mut child = command.stdout(full()).stderr(Stdio::piped()).spawn().expect("jam starts");
        let status = tokio::task::spawn_blocking(move || {
            let status = child.wait().expect("it ends");
            let mut said = String::new();
            let mut stderr = child.stderr.take().expect("piped");
            std::io::Read::read_to_string(&mut stderr, &mut said).expect("UTF-8");
            (status.code(), said)
        });
        let (ended, said) = status.await.expect("joined");
        assert_eq!(ended, Some(code), "{args:?}: {said}");
        assert!(said.contains("standard output can't be written"), "{said}");
    }
    assert_eq!(node.rooms(), 2, "the room was made all the same");
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_that_can_t_be_written_leave_the_exit_code() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let missing = "2345-6789-ABCD";
    let mut command = user.command("10", &["status", missing]);
    command.stdout(full()).stderr(full());
    let status = tokio::task::spawn_blocking(move || command.status()).await.expect("joined");
    assert_eq!(status.expect("jam runs").code(), Some(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_pipe_is_not_a_failure() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    user.room().await;
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut command = user.command("10", &["rooms"]);
    command.stdout(Stdio::from(writer));
    let status = tokio::task::spawn_blocking(move || command.status()).await.expect("joined");
    assert_eq!(status.expect("jam runs").code(), Some(0));
}

/// Returns both ends of a full pipe.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    let flags = fcntl_getfl(&writer).expect("flags");
    fcntl_setfl(&writer, flags | OFlags::NONBLOCK).expect("it does not block");
    while writer.write(&[b'x'; 512]).is_ok() {}
    // Programs share the flags, and expect a pipe that blocks.
    fcntl_setfl(&writer, flags).expect("it blocks");
    (reader, writer)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_exits_on_time_although_nobody_reads_its_output() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let (_unread, pipe) = full_pipe();
    let pipe = || Stdio::from(pipe.try_clone().expect("another descriptor"));
    let outputs: [&dyn Fn() -> Stdio; 2] = [&pipe, &full];
    for output in outputs {
        for json in ["0", "1"] {
            let args = ["join", &room, "--output", "none", "--for", "2", "--headless"];
            let mut command = user.command("10", &args);
            command.env("JAM_CACHE_DIR", user.path().join("cache")).env("JAM_JSON", json);
            command.stdin(Stdio::null()).stdout(output()).stderr(output());
            let status = tokio::task::spawn_blocking(move || command.status()).await;
            let status = status.expect("joined").expect("jam runs");
            assert_eq!(status.code(), Some(1), "its last words could not be written");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_file_gets_internal_messages_and_may_be_full() {
    let user = User::of(&[]);
    let config =
        br#"pcm.!default { type plug slave.pcm "nowhere" hint { show on description "Lost" } }"#;
    let config = user.file("asound.conf", config);
    let log = user.path().join("jam.log");
    for path in [log.to_str().expect("UTF-8"), "/dev/full"] {
        let variables = [("ALSA_CONFIG_PATH", &*config), ("JAM_LOG_FILE", path)];
        let ran = user.jam_with(&variables, &["outputs"]).await;
        assert_eq!((ran.code(), &*ran.stderr()), (0, ""), "{path}");
    }
    let reported = std::fs::read_to_string(&log).expect("there is a log");
    assert!(reported.contains("ALSA: "), "{reported}");
    let nowhere = [("JAM_LOG_FILE", "/nowhere/jam.log")];
    assert_eq!(user.jam_with(&nowhere, &["outputs"]).await.error(), "local");
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_variables_count_as_unset() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let names = [
        "JAM_TOKEN_FILE",
        "JAM_DEADLINE",
        "JAM_CONNECT_TO",
        "JAM_CACHE_DIR",
        "JAM_ENTRY",
        "JAM_VOLUME",
        "JAM_FOR",
        "JAM_OUTPUT",
    ];
    let empty: Vec<(&str, &str)> = names.iter().map(|name| (*name, "")).collect();
    assert_eq!(user.jam_with(&empty, &["rooms"]).await.code(), 0);
    let room = user.room().await;
    assert_eq!(user.jam_with(&empty, &["skip", &room]).await.error(), "not_current");
    let mut command = user.command("10", &["rooms"]);
    command.env("JAM_SERVERS", "");
    assert_eq!(Ran::of(command).await.code(), 0);
}
