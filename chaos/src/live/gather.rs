//! Collects what the runner, the nodes and the listeners recorded into the history of a run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::Context;
use jam_cluster::node::record;
use jam_proto::time::Flicks;
use serde::Deserialize;

use super::listener_process::{ListenerProcess, Take};
use super::managed_node::{End, ManagedNode};
use crate::history::{Digest, Entry, Hex, History, ListenerSample, Record, Stop, TimeSample, What};
use crate::promises::report::Listener;
use crate::promises::sometimes;
use crate::sound::alignment::{
    Heard, Recording, RecordingError, Reference, Song, listen, stretches,
};

/// Marks the first line of a panic in a log.
const PANIC: &str = "panicked at";
/// What is wrong with the index of a recording that ended as soon as it began.
const INDEX_TOO_SHORT: &str = "it needs two entries at least";
/// Phrases in a node's log, each with the "sometimes" counter that it increments.
const REACHED: [(&str, &str); 2] = [
    ("keeping the previous one", sometimes::CERTIFICATE_REFUSED),
    ("a certificate has expired", sometimes::CERTIFICATE_EXPIRED),
];

/// The history of one node, from the records of all its incarnations. `begun_ns` and `until_ns` are
/// the start and the end of the run, in CLOCK_MONOTONIC.
///
/// # Errors
/// If a record can't be read.
pub fn node(managed: &ManagedNode, begun_ns: i64, until_ns: i64) -> anyhow::Result<History> {
    let mut history = History::default();
    // The Raft id that each incarnation ran under.
    let mut raft_ids: BTreeMap<u32, u64> = BTreeMap::new();

    for (incarnation, path) in managed.records() {
        let file = match File::open(&path) {
            // A process that ended early may not have created its record.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            file => file.with_context(|| format!("can't read {}", path.display()))?,
        };
        let mut node = 0;
        let mut last_led_term = 0;

        for line in BufReader::new(file).split(b'\n') {
            let line = line.with_context(|| format!("can't read {}", path.display()))?;
            let line = match serde_json::from_slice::<record::RecordLine>(&line) {
                Ok(line) => line,
                // A kill may cut the last line short.
                Err(_) if !line.ends_with(b"}") => break,
                Err(error) => {
                    return Err(error)
                        .with_context(|| format!("{} is not a record", path.display()));
                }
            };
            let at_ns = line.mono_ns - begun_ns;
            if line.mono_ns > until_ns {
                break;
            }

            if let record::What::Begins { node: id } = line.what {
                node = id;
                raft_ids.insert(incarnation, id);
            }
            if let record::What::Time { term, leads: true, .. } = line.what
                && last_led_term < term
            {
                last_led_term = term;
                history.push(at_ns, What::Leads { node, life: incarnation, term });
            }
            history.push(at_ns, to_event(line.what, node, incarnation, begun_ns));
        }
    }

    for end in managed.ends().iter().filter(|end| end.mono_ns <= until_ns) {
        if let Some(node) = stopped_raft_id(&raft_ids, end) {
            let what = What::Stopped { node, life: end.life, how: end.how.clone() };
            history.push(end.mono_ns - begun_ns, what);
        }
    }

    history.records.sort_by_key(|record| record.at_ns);
    Ok(history)
}

/// The Raft id of the node that stopped with this exit.
///
/// A process that never joined a cluster has none. But if its disk was wiped, that disk belonged to
/// the last earlier incarnation that had an id.
fn stopped_raft_id(raft_ids: &BTreeMap<u32, u64>, end: &End) -> Option<u64> {
    if let Some(raft_id) = raft_ids.get(&end.life) {
        return Some(*raft_id);
    }
    if end.how != Stop::Wiped {
        return None;
    }
    raft_ids.range(..end.life).next_back().map(|(_, raft_id)| *raft_id)
}

/// Converts a line of a node's record to an event of the history. `life` is the incarnation.
fn to_event(what: record::What, node: u64, life: u32, begun_ns: i64) -> What {
    match what {
        record::What::Begins { .. } => What::Started { node, life },
        record::What::Applied { term, index, entry } => {
            let entry = match entry {
                record::Entry::Blank => Entry::Blank,
                // Equal memberships need equal texts, also beside a jamd of release 38bf09b4c.
                record::Entry::Members(text) => {
                    Entry::Membership(text.replace(", place: ", ", node_id: "))
                }
                record::Entry::Batch(bytes) => Entry::Batch(Hex(decode(&bytes))),
            };
            What::Applied { node, life, index, term, entry }
        }
        record::What::Installed { term, index } => What::Installed { node, life, index, term },
        record::What::State { index, digest } => {
            // The node's recorder always writes a digest of the right length.
            let digest = Digest(decode(&digest).try_into().unwrap_or_default());
            What::Digest { node, life, index, digest }
        }
        record::What::Time { term, epoch, leads, shared, bound_ns, bound_term, asked_ns } => {
            let asked_ns = asked_ns - begun_ns;
            What::Time(TimeSample {
                node,
                life,
                term,
                epoch,
                leads,
                shared,
                bound_ns,
                bound_term,
                asked_ns,
            })
        }
    }
}

/// Decodes hex that the node's own recorder wrote, and that is therefore valid.
fn decode(digits: &str) -> Vec<u8> {
    hex::decode(digits).unwrap_or_default()
}

/// The fields of a line of `jam join --trace` that the history needs.
#[derive(Deserialize)]
struct TraceLine {
    mono_ns: i64,
    shared_ns: Option<i64>,
    #[serde(default)]
    room: Option<String>,
    #[serde(default)]
    revision: Option<u64>,
    #[serde(default)]
    entry: Option<u64>,
    #[serde(default)]
    bound_ns: Option<i64>,
    state: String,
    #[serde(default)]
    term: Option<u64>,
    #[serde(default)]
    epoch: Option<u64>,
    #[serde(default)]
    buffer_ms: u32,
}

/// Reads the recording and the trace of one incarnation of a listener. Returns them both as a
/// history and in the form that the checkers of recordings take, or `None` if it ended before it
/// recorded anything.
///
/// # Errors
/// If its recording or its trace can't be read.
pub fn listener(
    name: &str,
    take: &Take,
    songs: &[Song],
    begun_ns: i64,
) -> anyhow::Result<Option<(History, Listener)>> {
    let Some(recording) = open_recording(&take.wav)? else { return Ok(None) };
    let reference = Reference::new(songs.to_vec(), recording.sample_rate);
    let heard: Heard = listen(&reference, recording);

    let mut history = History::default();
    for stretch in stretches(&heard, name, take.life, begun_ns) {
        history.push(stretch.until_ns, What::Heard(stretch));
    }

    let trace = fs::read_to_string(&take.trace)
        .with_context(|| format!("can't read {}", take.trace.display()))?;
    for line in trace.lines() {
        // A kill may cut the last line short.
        let Ok(line) = serde_json::from_str::<TraceLine>(line) else { continue };
        let at_ns = line.mono_ns - begun_ns;
        history.push(at_ns, What::Listens(sample(name, take.life, at_ns, line)));
    }
    history.records.sort_by_key(|record| record.at_ns);

    let name = format!("{name}.{}", take.life);
    Ok(Some((history, Listener::new(name, heard, Some(&trace))?)))
}

/// Returns `None` if the listener ended before it recorded anything.
fn open_recording(wav: &Path) -> Result<Option<Recording>, RecordingError> {
    let is_empty = || fs::metadata(wav).is_ok_and(|metadata| metadata.len() == 0);
    match Recording::open(wav) {
        Err(RecordingError::Read { source, .. }) if source.kind() == ErrorKind::NotFound => {
            Ok(None)
        }
        Err(RecordingError::NotWav { .. }) if is_empty() => Ok(None),
        Err(RecordingError::NotIndex { what: INDEX_TOO_SHORT, .. }) => Ok(None),
        opened => opened.map(Some),
    }
}

/// Converts a line of a listener's trace to a sample of the history.
fn sample(name: &str, incarnation: u32, at_ns: i64, line: TraceLine) -> ListenerSample {
    // Shared time has a meaning only within a clock epoch.
    let shared = match (line.shared_ns, line.epoch) {
        (Some(shared_ns), Some(_)) => Some(Flicks::from_nanos(shared_ns).0),
        _ => None,
    };
    let revision = if line.room.is_some() { line.revision.unwrap_or_default() } else { 0 };

    ListenerSample {
        listener: name.to_owned(),
        life: incarnation,
        at_ns,
        revision,
        room: line.room.unwrap_or_default(),
        epoch: line.epoch.unwrap_or_default(),
        term: line.term.unwrap_or_default(),
        shared,
        bound_ns: line.bound_ns.unwrap_or(i64::MAX),
        unheard_ns: None,
        state: line.state,
        song_here: line.entry.is_none() || line.buffer_ms > 0,
    }
}

/// Searches logs for panics and for the states that a run may have to reach. Takes the name and the
/// log file of each process, and dates all events at `at_ns`. A log that can't be read counts as a
/// panic, so that the run does not pass unchecked.
pub fn said(logs: impl Iterator<Item = (String, std::path::PathBuf)>, at_ns: i64) -> History {
    let mut history = History::default();
    for (process, log) in logs {
        let bytes = match fs::read(&log) {
            Ok(bytes) => bytes,
            // A process that was never started has no log.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Err(error) => {
                let said = format!("possibly, since {} can't be read: {error}", log.display());
                history.push(at_ns, What::Panicked { process, said });
                continue;
            }
        };
        // A kill may cut a character short.
        let text = String::from_utf8_lossy(&bytes);
        let mut lines = text.lines();

        while let Some(line) = lines.next() {
            for (phrase, counter) in REACHED {
                if line.contains(phrase) {
                    history.push(at_ns, What::Sometimes { name: counter.to_owned() });
                }
            }
            if line.contains(PANIC) {
                // The panic's message is on the next line.
                let message = format!("{line} {}", lines.next().unwrap_or_default());
                history.push(at_ns, What::Panicked { process: process.clone(), said: message });
            }
        }
    }
    history
}

/// The name and the log file of each node and listener.
pub fn logs<'a>(
    managed_nodes: impl Iterator<Item = &'a ManagedNode>,
    listener_processes: &'a [ListenerProcess],
) -> impl Iterator<Item = (String, PathBuf)> {
    let nodes = managed_nodes.map(|managed| (format!("node {}", managed.node_id), managed.log()));
    let listeners = listener_processes.iter().map(|process| (process.name.clone(), process.log()));
    nodes.chain(listeners)
}

/// Writes a history.
///
/// # Errors
/// If the disk fails.
pub fn write(history: &History, path: &Path) -> anyhow::Result<()> {
    let file = File::create(path).with_context(|| format!("can't write {}", path.display()))?;
    let mut file = std::io::BufWriter::new(file);
    history.write(&mut file)?;
    std::io::Write::flush(&mut file)?;
    Ok(())
}

/// Drops the records from before the start of the run, so that the history can be merged with
/// others.
pub fn tidy(mut history: History) -> History {
    history.records.retain(|Record { at_ns, .. }| *at_ns >= 0);
    history
}

#[cfg(test)]
mod tests {
    use super::*;

    fn panics_in(log: &Path) -> usize {
        let history = said([("node 1".to_owned(), log.to_owned())].into_iter(), 0);
        history.records.iter().filter(|record| matches!(record.what, What::Panicked { .. })).count()
    }

    #[test]
    fn neither_invalid_text_nor_a_read_error_hides_a_panic() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join("log");
        assert_eq!(panics_in(&log), 0);

        fs::write(&log, b"thread panicked at a.rs\nwhy\n\xc3").expect("written");
        assert_eq!(panics_in(&log), 1);
        assert_eq!(panics_in(folder.path()), 1);
    }

    #[test]
    fn a_recording_is_skipped_if_it_never_began_but_not_if_it_is_damaged() {
        let folder = tempfile::tempdir().expect("a folder");
        let wav = folder.path().join("a.wav");
        assert!(matches!(open_recording(&wav), Ok(None)));

        fs::write(folder.path().join("a.wav.idx"), b"").expect("written");
        let header = b"RIFF\0\0\0\0WAVEfmt \x10\0\0\0\x01\0\x02\0\x80\xbb\0\0\0\0\0\0\x04\0\x10\0data\0\0\0\0";
        for start in [&header[..0], &header[..]] {
            fs::write(&wav, start).expect("written");
            assert!(matches!(open_recording(&wav), Ok(None)));
        }

        fs::write(&wav, b"damaged").expect("written");
        assert!(open_recording(&wav).is_err());
    }
}
