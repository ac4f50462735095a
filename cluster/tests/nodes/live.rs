//! How `jam live` starts and ends.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use jam_proto::room::Room;
use jam_proto::wire::v1::StatusRequest;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Running};

async fn live_stream(cluster: &Cluster, room: &str) -> Option<u64> {
    let status = cluster.rooms(1).status(StatusRequest { room: room.to_owned() }).await;
    let snapshot = status.expect("a status").into_inner().room.expect("the room");
    Room::from_wire(&snapshot).expect("a valid room").live().map(|live| live.stream.0)
}

/// Sends a FIFO without a writer, and returns its last event after `end`.
fn last_event(jam: &Jam, end: impl FnOnce(&Running, &str)) -> Value {
    let mut command = jam.command(&["live", "fifo", "--json"]);
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let mut sender = Running(command.spawn().expect("it runs"));
    let lines = BufReader::new(sender.0.stdout.take().expect("it is piped")).lines();
    let mut events =
        lines.map(|line| serde_json::from_str::<Value>(&line.expect("a line")).expect("JSON"));
    let started = events.next().expect("an event");
    assert_eq!(started["event"], "started", "{started}");
    end(&sender, &started["stream"].to_string());
    let last = events.next().expect("an event");
    assert!(sender.0.wait().expect("it ends").success(), "{last}");
    last["event"].clone()
}

#[tokio::test]
async fn a_source_ends_at_its_end_by_a_skip_and_by_a_signal() {
    let cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    let created = jam.done(&["create", "Kitchen"]).await;
    let room = created["room"].as_str().expect("a code");
    fs::write(jam.path("raw"), vec![1; 4 * 4800]).expect("a file");
    assert!(Command::new("mkfifo").arg(jam.path("fifo")).status().expect("it runs").success());

    let (_, advice) = jam.refusal(&["live", "raw"]);
    assert!(advice.contains("--format 44100:16:2"), "{advice}");
    let ended = wait("the feature level", async || {
        let last = jam.lines(&["live", "raw", "--format=48000:16:2", "--delay=1"]).pop()?;
        println!("{last}");
        last.get("error").is_none().then_some(last)
    })
    .await;
    assert_eq!(ended["event"], "ended");
    assert_eq!(live_stream(&cluster, room).await, None);

    let skip = |_: &Running, stream: &str| {
        let skipped = jam.run(&["skip", "--entry", stream]);
        assert_eq!(skipped.code, 0, "{skipped:?}");
    };
    assert_eq!(last_event(&jam, skip), "skipped");
    let stop = |_: &Running, _: &str| assert_eq!(jam.lines(&["live", "--stop"])[0]["ended"], true);
    assert_eq!(last_event(&jam, stop), "ended");
    let terminate = |sender: &Running, _: &str| {
        kill_process(Pid::from_child(&sender.0), Signal::TERM).expect("it is running");
    };
    assert_eq!(last_event(&jam, terminate), "ended");
    assert_eq!(live_stream(&cluster, room).await, None);

    let own_page = format!("http://{}/", cluster.address(1));
    let (code, advice) = jam.refusal(&["live", own_page.as_str()]);
    assert!(code == "fetch_failed" && advice.contains("--allow-fetch"), "{code}: {advice}");
}
