use jam_proto::level::{self, FeatureLevel};
use jam_proto::library::SourceId;
use jam_proto::shard::Answer;
use jam_proto::wire::log::v1 as log;
use log::library_change::Kind as Change;
use log::log_entry::Op;

use super::*;
use crate::changes::operation;

const FOLK: Group = Group { kind: GroupKind::Genre, key: 7 };

fn apply(state: &mut Shard, op: Op) {
    let level = level::needed(&op).0;
    let entry = log::LogEntry { proposed_stamp: 0, proposed_effective: 0, level, op: Some(op) };
    if let Some(answer) = Answer::from_outcome(&state.apply(1, &entry).outcome) {
        answer.expect("it is applied");
    }
}

/// Commits one batch of a scan: new songs of one genre, and missing ones.
fn scan(state: &mut Shard, source: u32, songs: usize, missing: &[u32]) {
    let genre = log::Credit { key: FOLK.key, name: "Folk".into(), ..Default::default() };
    let details = log::ItemDetails {
        title: "Song".into(),
        genres: vec![genre],
        file: Some(log::ItemFile::default()),
        ..Default::default()
    };
    let batch = log::IndexFiles {
        source,
        batches: state.library().source(SourceId(source)).expect("the source").batches,
        files: vec![log::IndexedFile { item: 0, details: Some(details) }; songs],
        missing: missing.to_vec(),
        ..Default::default()
    };
    apply(state, operation(None, Change::IndexFiles(batch)));
}

/// Updates the index from the state. Returns whether that has indexed the genre again.
fn reindexes_genre(searcher: &mut Searcher, state: &Shard) -> bool {
    let groups = searcher.index_songs(state.library());
    for group in &groups {
        searcher.index_group(state.library(), *group);
    }
    groups.contains(&FOLK)
}

fn finds_genre(searcher: &mut Searcher, state: &Shard, source: u32) -> bool {
    let viewer = state.viewer(None, false, None).within(Some(SourceId(source)));
    let context = SearchContext { state, viewer: &viewer, name: "", now: Instant::now() };
    let [genres] = searcher.search_types(context, "folk", [("genre", 0..10)]);
    genres.total == 1
}

#[test]
fn a_new_song_reindexes_a_large_genre_only_if_it_changes_who_sees_it() {
    let mut state = Shard::default();
    apply(&mut state, Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CURRENT.0 }));
    for name in ["One", "Two"] {
        let source = log::SetSource { name: name.into(), node: 1, online: true, if_node: None };
        apply(&mut state, operation(None, Change::SetSource(source)));
    }

    let mut searcher = Searcher::default();
    scan(&mut state, 1, LARGE_GROUP_SONGS, &[]);
    assert!(reindexes_genre(&mut searcher, &state));

    scan(&mut state, 1, 1, &[]);
    assert!(!reindexes_genre(&mut searcher, &state));
    assert!(finds_genre(&mut searcher, &state, 1));
    assert!(!finds_genre(&mut searcher, &state, 2));

    scan(&mut state, 2, 1, &[]);
    assert!(reindexes_genre(&mut searcher, &state));
    assert!(finds_genre(&mut searcher, &state, 2));

    scan(&mut state, 2, 0, &[LARGE_GROUP_SONGS as u32 + 2]);
    assert!(reindexes_genre(&mut searcher, &state));
    assert!(!finds_genre(&mut searcher, &state, 2));
}
