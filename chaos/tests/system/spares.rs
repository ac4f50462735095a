//! A listener uses one node and a spare, as the connections of its process show.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{JoinProcess, LocalCluster, wait_until};
use jam_chaos::harness::stall_detector::StallDetector;
use jam_chaos::promises::sound::broken;
use jam_chaos::sound::alignment::{Recording, Reference, listen, read_song};
use rustix::process::Signal;

/// A cluster, and a room that plays.
fn party(dir: &Path, voters: usize, edges: usize) -> Result<(LocalCluster, String)> {
    let mut cluster =
        LocalCluster::start_with(dir, voters, &["--election-ms=400..700", "--renditions=none"])?;
    for _ in 0..edges {
        cluster.add_edge(&[])?;
    }
    let room = cluster.jam(&["create", "Party"])?["room"].as_str().context("a code")?.to_owned();
    let song = dir.join("song.wav");
    fs::write(&song, wav(&position_coded(1, 16_000, 240.0), 1, 16_000))?;
    cluster.jam(&["add", &room, &song.to_string_lossy()])?;
    cluster.jam(&["play", &room])?;
    Ok((cluster, room))
}

/// The number of established connections to each running node that has any.
fn connections(cluster: &LocalCluster, listener: &JoinProcess) -> Result<BTreeMap<usize, usize>> {
    let files = fs::read_dir(format!("/proc/{}/fd", listener.pid()))?.flatten();
    let sockets: BTreeSet<_> = files.filter_map(|file| fs::read_link(file.path()).ok()).collect();
    let mut counts = BTreeMap::new();
    for line in fs::read_to_string("/proc/net/tcp")?.lines().skip(1) {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let port = format!(":{}", u16::from_str_radix(&fields[2][9..], 16)?);
        if fields[3] == "01"
            && sockets.contains(Path::new(&format!("socket:[{}]", fields[9])))
            && let Some(node) =
                cluster.running().find(|node| cluster.address(*node).ends_with(&port))
        {
            *counts.entry(node).or_default() += 1;
        }
    }
    Ok(counts)
}

/// Waits until the listener plays with a freshly synchronised clock, and has at most four
/// connections to two nodes that satisfy `wanted`.
fn settle(
    cluster: &LocalCluster,
    listener: &mut JoinProcess,
    wanted: impl Fn(&BTreeMap<usize, usize>, usize) -> bool,
) -> Result<()> {
    let mut seen = BTreeMap::new();
    let settled = wait_until("one node and a spare", || {
        listener.play_on(0.1)?;
        let line = listener.last_line().context("a trace")?;
        let is_fresh = line["unheard_ns"].as_i64() < Some(1_200_000_000);
        seen = connections(cluster, listener)?;
        let leader = line["leader"].as_u64().context("a leader")? as usize;
        let is_small = seen.len() == 2 && seen.values().sum::<usize>() <= 4;
        Ok((is_fresh && is_small && wanted(&seen, leader)).then_some(()))
    });
    println!("connections by node: {seen:?}");
    settled
}

/// The spare has one connection, and the leader none.
fn settle_at(cluster: &LocalCluster, listener: &mut JoinProcess, edge: usize) -> Result<()> {
    settle(cluster, listener, |seen, leader| {
        seen.get(&edge) > Some(&1) && !seen.contains_key(&leader)
    })
}

#[test]
#[ignore = "waits three times for a listener to return to its edge"]
fn a_stopped_slow_outdated_or_dead_edge_causes_no_gap() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (mut cluster, room) = party(dir.path(), 3, 2)?;
    let (stalls, mut ann) = (StallDetector::start(), cluster.listen_at(4, "ann", &room, 80)?);
    ann.play_on(6.0)?;
    settle_at(&cluster, &mut ann, 4)?;
    let from_ns = jam_chaos::harness::cluster::monotonic_ns();

    cluster.signal(4, Signal::STOP)?;
    settle_at(&cluster, &mut ann, 5)?;
    cluster.signal(4, Signal::CONT)?;
    settle_at(&cluster, &mut ann, 4)?;

    wait_until("the slow edge to be left", || {
        cluster.stutter(4)?;
        Ok((connections(&cluster, &ann)?.get(&5) > Some(&1)).then_some(()))
    })?;
    settle_at(&cluster, &mut ann, 4)?;

    // Without a majority, the edges become outdated and the last voter is all that answers.
    (1..=2).try_for_each(|voter| cluster.kill(voter))?;
    ann.wait_for("to be refused the time", |line| {
        line["unheard_ns"].as_i64() > Some(3_000_000_000)
    })?;
    (1..=2).try_for_each(|voter| cluster.start_node(voter))?;
    settle_at(&cluster, &mut ann, 4)?;

    (4..=5).try_for_each(|edge| cluster.kill(edge))?;
    settle(&cluster, &mut ann, |seen, leader| seen.contains_key(&leader))?;
    ann.play_on(2.0)?;

    let recorded = ann.wav.clone();
    ann.leave()?;
    let (stalls, recording) = (stalls.stop(), Recording::open(&recorded)?);
    let songs = vec![read_song(&dir.path().join("song.wav"))?];
    let heard = listen(&Reference::new(songs, recording.sample_rate), recording);
    ensure!(heard.span_ns().is_some(), "nothing was heard");
    let mut faults = broken(&heard, from_ns);
    faults.retain(|fault| fault.at_ns > from_ns && !stalls.explain(fault.at_ns));
    assert_eq!(faults, []);
    Ok(())
}
