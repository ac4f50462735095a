use jam_proto::wire::v1::ListedSong;

use super::*;

/// A row of another player, and the id that it matches today.
#[derive(Clone, Copy)]
struct Source {
    title: &'static str,
    foreign_id: &'static str,
    plays: u32,
    matched: &'static str,
}

/// A song is starred if it has plays.
fn row(title: &'static str, plays: u32, matched: &'static str) -> Source {
    Source { title, foreign_id: "", plays, matched }
}

/// The imported records of one person.
#[derive(Default)]
struct Account {
    records: Vec<ImportedRecord>,
    /// The id of a song that has lost its file.
    missing: &'static str,
}

impl Account {
    fn import(&mut self, mut export: Export, rows: &[Source]) -> Changes {
        for Source { title, foreign_id, plays, .. } in rows.iter().copied() {
            let song = ListedSong { title: title.to_owned(), ..ListedSong::default() };
            let record = ImportedRecord { starred: plays > 0, plays, ..ImportedRecord::default() };
            export.add_song(song, foreign_id, record, None);
        }
        let marked = rows.iter().filter(|row| row.plays > 0);
        let matches: Vec<_> = marked.map(|row| row.matched.to_owned()).collect();

        let earlier = |record: &ImportedRecord| {
            let state = if record.id == self.missing { "missing" } else { "" }.to_owned();
            let row = Row { title: record.id.clone(), state, ..Row::default() };
            Earlier { row, record: record.clone() }
        };
        let joined = join(&export, &matches, &Vec::from_iter(self.records.iter().map(earlier)));
        self.records = joined.records;
        joined.changes
    }

    /// Each id with its plays, such as "a4 b2".
    fn plays(&self) -> String {
        let all = self.records.iter().map(|record| format!("{}{}", record.id, record.plays));
        Vec::from_iter(BTreeSet::from_iter(all)).join(" ")
    }
}

fn file() -> Export {
    Export::of("file")
}

fn server() -> Export {
    let mut export = Export::of("server");
    export.is_partial = true;
    export
}

#[test]
fn a_row_stays_with_its_song_until_the_source_drops_it() {
    let mut account = Account::default();
    account
        .import(file(), &[row("A", 4, "a"), row("B", 2, "b"), row("C", 1, "c"), row("D", 1, "")]);

    let changes = account.import(file(), &[row("A", 5, ""), row("C", 1, "x"), row("D", 1, "d")]);
    assert_eq!(account.plays(), "a5 c1 d1");
    assert_eq!([changes.added, changes.updated, changes.dropped.len()], [1, 1, 1]);
    assert_eq!(changes.dropped[0].title, "b");
}

#[test]
fn a_row_that_was_renamed_is_known_by_its_id_or_by_its_match() {
    let with_id = |row: Source| Source { foreign_id: "7", ..row };
    let mut account = Account::default();
    account.import(file(), &[with_id(row("A", 4, "a")), row("B", 2, "b")]);
    account.import(file(), &[with_id(row("A2", 4, "")), row("B2", 2, "b")]);
    assert_eq!(account.plays(), "a4 b2");

    // The id has gone to another song.
    account.import(file(), &[row("A2", 4, ""), with_id(row("C", 1, "c"))]);
    assert_eq!(account.plays(), "a4 c1");
}

#[test]
fn rows_with_equal_tags_keep_their_own_songs() {
    let mut account = Account::default();
    account.import(file(), &[row("A", 4, "a"), row("A", 2, "b"), row("A", 1, "b")]);
    account.import(file(), &[row("A", 4, ""), row("A", 2, ""), row("A", 1, "")]);
    assert_eq!(account.plays(), "a4 b3");
}

#[test]
fn a_missing_song_keeps_its_row_and_shares_it_with_a_new_match() {
    let mut account = Account { missing: "a", ..Account::default() };
    for matched in ["a", "b", "b"] {
        account.import(file(), &[row("A", 4, matched)]);
    }
    assert_eq!(account.plays(), "a4 b4");
}

#[test]
fn a_source_drops_only_its_own_rows_and_counts_never_double() {
    let mut account = Account::default();
    account.import(file(), &[row("A", 4, "a"), row("B", 2, "b")]);
    account.import(server(), &[row("A", 6, "a"), row("C", 1, "c"), row("D", 1, "d")]);
    assert_eq!(account.plays(), "a6 b2 c1 d1");

    // The server has lost sight of C.
    account.import(server(), &[row("A", 0, "a"), row("D", 0, "d")]);
    assert_eq!(account.plays(), "a4 b2 c1");
}

#[test]
fn a_record_of_an_earlier_release_stays_until_a_row_replaces_it() {
    let old = |id: &str| ImportedRecord { id: id.to_owned(), plays: 9, ..Default::default() };
    let mut account = Account { records: vec![old("a"), old("b")], ..Account::default() };
    account.import(file(), &[row("A", 4, "a")]);
    assert_eq!(account.plays(), "a4 b9");
}
