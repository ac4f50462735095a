//! The restrictions that a song has from its missing relatives.

mod model;

use log::folder_change::Kind as Folder;

use super::*;

const VAULT: u32 = 2;
const ATTIC: u32 = 3;
const OPEN: u32 = 4;
/// The fingerprint of the recording that most tests copy.
const DIARY: u32 = 100;

/// Each change is checked against the state's snapshot, from which all restrictions are derived
/// anew.
impl Catalog {
    /// Bob may see `VAULT`, and may not see `ATTIC`.
    fn with_restricted_sources(level: FeatureLevel) -> Self {
        let mut catalog = Self::new();
        catalog.raise(level);
        for name in ["vault", "attic", "open"] {
            catalog.claim(name, 0);
        }
        catalog.limit(VAULT, Some(&[BOB]));
        catalog.limit(ATTIC, Some(&[]));
        catalog
    }

    fn raise(&mut self, level: FeatureLevel) {
        self.0.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
        assert_eq!(Shard::from_wire(&self.0.shard.to_wire()).as_ref(), Ok(&self.0.shard));
    }

    fn change_folder(&mut self, who: u8, kind: Folder) -> u64 {
        self.does(who, Kind::Folder(log::FolderChange { kind: Some(kind) }))
    }

    fn claim(&mut self, name: &str, predecessor: u32) -> u32 {
        let set = Some(log::SetSource { name: name.into(), node: 1, online: true, if_node: None });
        let claim = log::ClaimSource { set, location: 7, predecessor };
        self.change_folder(NODE, Folder::Claim(claim)) as u32
    }

    fn limit(&mut self, source: u32, accounts: Option<&[u8]>) {
        let change = log::ConfigureLibrary {
            source,
            restricted: Some(accounts.is_some()),
            accounts: accounts.into_iter().flatten().copied().map(id).collect(),
            ..Default::default()
        };
        self.does(OPERATOR, Kind::Configure(change));
    }

    fn unrestrict_moved(&mut self, source: u32) -> u64 {
        self.change_folder(OPERATOR, Folder::UnrestrictMoved(source))
    }

    /// Returns the id of the first new item.
    fn scan_in(&mut self, source: u32, batch: log::IndexFiles) -> u32 {
        let library = self.0.shard.library();
        let batches = library.source(SourceId(source)).expect("the source").batches;
        self.does(NODE, Kind::IndexFiles(log::IndexFiles { source, batches, ..batch })) as u32
    }

    fn add_file(&mut self, source: u32, sound: u32) -> u32 {
        let song = self.new_file(sound);
        self.scan_in(source, files([(0, song)]))
    }

    /// A file at a path that no other has.
    fn new_file(&self, sound: u32) -> log::ItemDetails {
        let path = self.0.shard.library().item_count().to_string().into();
        let file = log::ItemFile { fingerprint: sound.into(), path, ..Default::default() };
        log::ItemDetails { file: Some(file), ..details(sound) }
    }

    /// Returns the id of the successor.
    fn replace_file(&mut self, item: u32, source: u32, sound: u32) -> u32 {
        let song = self.new_file(sound);
        self.scan_in(source, files([(item, song)]))
    }

    fn lose_file(&mut self, item: u32) {
        let source = self.item(item).source.expect("it has a file");
        self.scan_in(source.0, log::IndexFiles { missing: vec![item], ..files([]) });
    }

    fn find_file(&mut self, item: u32, source: u32) {
        let song = self.item(item).details();
        self.scan_in(source, files([(item, song)]));
    }

    fn restrictions(&self, item: u32) -> Vec<u32> {
        self.item(item).restricted_by().iter().map(|source| source.0).collect()
    }

    fn is_seen_by_bob(&self, item: u32) -> bool {
        self.0.shard.viewer(Some(PersonId([BOB; 16])), false, None).sees(self.item(item))
    }
}

/// Two missing originals in `ATTIC`, and their open copy.
fn with_two_originals(level: FeatureLevel) -> (Catalog, [u32; 3]) {
    let mut catalog = Catalog::with_restricted_sources(level);
    let items = [ATTIC, ATTIC, OPEN].map(|source| catalog.add_file(source, DIARY));
    assert!(catalog.is_seen_by_bob(items[2]));

    catalog.lose_file(items[0]);
    catalog.lose_file(items[1]);
    (catalog, items)
}

/// A missing original that has been in both restricted sources, and a copy that has left `VAULT`.
fn with_overlap(level: FeatureLevel) -> (Catalog, [u32; 2]) {
    let mut catalog = Catalog::with_restricted_sources(level);
    let [original, copy] = [VAULT, VAULT].map(|source| catalog.add_file(source, DIARY));
    catalog.find_file(original, ATTIC);
    catalog.find_file(copy, OPEN);

    catalog.lose_file(original);
    assert_eq!(catalog.restrictions(copy), [VAULT, ATTIC]);
    (catalog, [original, copy])
}

/// A missing original in `ATTIC`, and its open copy.
fn with_missing_original(level: FeatureLevel) -> (Catalog, [u32; 2]) {
    let mut catalog = Catalog::with_restricted_sources(level);
    let [original, copy] = [ATTIC, OPEN].map(|source| catalog.add_file(source, DIARY));
    catalog.lose_file(original);
    assert_eq!(catalog.restrictions(copy), [ATTIC]);
    (catalog, [original, copy])
}

#[test]
fn a_copy_is_restricted_until_both_originals_have_returned() {
    for order in [[0, 1], [1, 0]] {
        let (mut catalog, items) = with_two_originals(FeatureLevel::PRIVATE);
        catalog.find_file(items[order[0]], ATTIC);
        assert!(!catalog.is_seen_by_bob(items[2]));
        catalog.find_file(items[order[1]], ATTIC);
        assert!(catalog.is_seen_by_bob(items[2]));
    }
}

#[test]
fn of_overlapping_restrictions_only_the_copys_own_outlast_the_return() {
    let (mut catalog, [original, copy]) = with_overlap(FeatureLevel::PRIVATE);
    assert!(!catalog.is_seen_by_bob(copy));
    catalog.find_file(original, ATTIC);
    assert_eq!(catalog.restrictions(copy), [VAULT]);
    assert!(catalog.is_seen_by_bob(copy));
}

#[test]
fn neither_a_retag_nor_the_removal_of_the_original_opens_a_copy() {
    let (mut catalog, [original, copy]) = with_missing_original(FeatureLevel::PRIVATE);
    let remove = log::RemoveItems { items: vec![original] };
    catalog.does(OPERATOR, Kind::RemoveItems(remove));
    assert!(!catalog.is_seen_by_bob(copy));

    // Nothing of these details is like the original's.
    let details = Some(catalog.new_file(DIARY + 1));
    let if_hash = catalog.item(copy).details_hash();
    let items = vec![log::RegroupedItem { item: copy, if_hash, details }];
    assert_eq!(catalog.does(NODE, Kind::RegroupItems(log::RegroupItems { items })), 0);
    assert!(!catalog.is_seen_by_bob(copy));

    catalog.find_file(original, ATTIC);
    assert!(catalog.is_seen_by_bob(copy));
}

#[test]
fn an_operator_opens_a_copy_for_good_but_not_against_another_source() {
    let mut catalog = Catalog::with_restricted_sources(FeatureLevel::PRIVATE);
    let [first, second, copy] = [ATTIC, VAULT, OPEN].map(|source| catalog.add_file(source, DIARY));
    catalog.lose_file(first);
    assert_eq!(catalog.unrestrict_moved(OPEN), 1);

    catalog.find_file(first, ATTIC);
    catalog.lose_file(first);
    assert!(catalog.is_seen_by_bob(copy));
    catalog.lose_file(second);
    assert_eq!(catalog.restrictions(copy), [VAULT]);
}

#[test]
fn a_renamed_folder_is_not_restricted_by_the_files_that_its_old_name_misses() {
    let mut catalog = Catalog::with_restricted_sources(FeatureLevel::PRIVATE);
    let [old, kept, copy] = [ATTIC, ATTIC, OPEN].map(|source| catalog.add_file(source, DIARY));
    catalog.lose_file(old);

    let attic = log::SetSource { name: "attic".into(), node: 1, ..Default::default() };
    catalog.change_folder(NODE, Folder::Drop(attic));
    let loft = catalog.claim("loft", ATTIC);
    catalog.find_file(kept, loft);
    assert!(!catalog.is_seen_by_bob(kept));

    catalog.limit(loft, Some(&[BOB]));
    assert!(catalog.is_seen_by_bob(kept));
    assert!(!catalog.is_seen_by_bob(copy));
}

#[test]
fn a_hundred_files_of_silence_are_not_one_recording() {
    let mut catalog = Catalog::with_restricted_sources(FeatureLevel::PRIVATE);
    let original = catalog.add_file(ATTIC, DIARY);
    let copy = catalog.add_file(OPEN, DIARY);
    catalog.scan(files((0..100).map(|_| (0, details(DIARY)))));
    catalog.lose_file(original);
    assert!(catalog.is_seen_by_bob(copy));

    let music = log::SetSource { name: "music".into(), node: 1, ..Default::default() };
    catalog.change_folder(NODE, Folder::Drop(music));
    let forget = log::ConfigureLibrary { source: 1, forget: true, ..Default::default() };
    catalog.does(OPERATOR, Kind::Configure(forget));
    assert!(!catalog.is_seen_by_bob(copy));
}

#[test]
fn somebody_without_a_login_cannot_share_a_restricted_copy() {
    let (mut catalog, [original, copy]) = with_missing_original(FeatureLevel::PRIVATE);
    let set = log::SetCopy { item: copy, track: TRACK.to_wire(), fingerprint: DIARY.into() };
    catalog.does(NODE, Kind::SetCopy(set));
    let share = |catalog: &mut Catalog| {
        let caller = Some(log::Caller { user: "Zoltan".into(), ..Default::default() });
        let details = Some(log::ItemDetails { file: None, ..details(DIARY) });
        let keep = log::KeepUpload { track: TRACK.to_wire(), details, ..Default::default() };
        let change = log::LibraryChange { caller, kind: Some(Kind::KeepUpload(keep)) };
        let outcome = catalog.0.apply(Op::Library(Box::new(change)));
        Answer::from_outcome(&outcome).expect("an answer").map(drop).map_err(|it| it.code())
    };

    assert_eq!(share(&mut catalog), Err(ErrorCode::Forbidden));
    catalog.find_file(original, ATTIC);
    assert_eq!(share(&mut catalog), Ok(()));
}

#[test]
fn after_the_raise_a_loan_ends_with_the_last_missing_original() {
    let (mut catalog, [first, second, copy]) = with_two_originals(FeatureLevel::FLOOR);
    assert_eq!(catalog.item(copy).earlier_sources(), [SourceId(ATTIC)]);
    catalog.raise(FeatureLevel::PRIVATE);
    assert_eq!(catalog.0.shard.to_wire().library.expect("a library").loans, []);

    catalog.find_file(first, ATTIC);
    assert!(!catalog.is_seen_by_bob(copy));
    catalog.find_file(second, ATTIC);
    assert!(catalog.is_seen_by_bob(copy));
}

#[test]
fn the_raise_restricts_a_copy_that_the_first_of_two_returns_has_opened() {
    let (mut catalog, [first, _, copy]) = with_two_originals(FeatureLevel::FLOOR);
    catalog.find_file(first, ATTIC);
    assert!(catalog.is_seen_by_bob(copy), "a stored log replays by its own rules");
    catalog.raise(FeatureLevel::PRIVATE);
    assert!(!catalog.is_seen_by_bob(copy));
}

#[test]
fn the_raise_keeps_a_restriction_that_no_loan_explains() {
    let (mut catalog, [original, copy]) = with_overlap(FeatureLevel::FLOOR);
    catalog.raise(FeatureLevel::PRIVATE);
    catalog.find_file(original, ATTIC);
    assert_eq!(catalog.restrictions(copy), [VAULT, ATTIC]);

    catalog.unrestrict_moved(OPEN);
    assert!(catalog.is_seen_by_bob(copy));
}

#[test]
fn the_raise_keeps_a_loan_between_files_that_are_no_longer_alike() {
    let (mut catalog, [_, copy]) = with_missing_original(FeatureLevel::FLOOR);
    let details = Some(catalog.new_file(DIARY + 1));
    let if_hash = catalog.item(copy).details_hash();
    let items = vec![log::RegroupedItem { item: copy, if_hash, details }];
    catalog.does(NODE, Kind::RegroupItems(log::RegroupItems { items }));

    catalog.raise(FeatureLevel::PRIVATE);
    assert_eq!(catalog.item(copy).earlier_sources(), [SourceId(ATTIC)]);
}

#[test]
fn the_raise_leaves_a_copy_open_that_an_operator_has_opened() {
    let (mut catalog, [_, copy]) = with_missing_original(FeatureLevel::FLOOR);
    assert_eq!(catalog.unrestrict_moved(OPEN), 1);
    catalog.raise(FeatureLevel::PRIVATE);
    assert!(catalog.is_seen_by_bob(copy));
}
