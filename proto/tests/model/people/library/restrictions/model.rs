//! Random changes of files and sources, against a model that knows each file's recording.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

const SOURCES: [u32; 3] = [VAULT, ATTIC, OPEN];

#[derive(Clone, Copy, Debug)]
enum Action {
    Add,
    Lose,
    /// The file returns, or moves to another source.
    Find,
    Replace,
    UnrestrictMoved,
    ToggleLimit,
}

#[derive(Clone, Copy, Debug)]
struct Step {
    action: Action,
    source: u32,
    /// Chooses a file, or the recording of a new one.
    choice: usize,
}

#[derive(Default)]
struct File {
    recording: u32,
    source: u32,
    is_missing: bool,
    left: BTreeSet<u32>,
    exempt_from: BTreeSet<u32>,
}

struct Model {
    catalog: Catalog,
    files: BTreeMap<u32, File>,
    limited: BTreeSet<u32>,
}

impl Model {
    fn new(level: FeatureLevel) -> Self {
        let catalog = Catalog::with_restricted_sources(level);
        let mut model = Self { catalog, files: BTreeMap::new(), limited: [VAULT, ATTIC].into() };
        model.take(Step { action: Action::Add, source: ATTIC, choice: 0 });
        model
    }

    fn take(&mut self, Step { action, source, choice }: Step) {
        let chosen = self.files.keys().copied().cycle().nth(choice).unwrap_or_default();
        match action {
            Action::Add => {
                let recording = DIARY + choice as u32 % 2;
                let item = self.catalog.add_file(source, recording);
                self.files.insert(item, File { recording, source, ..File::default() });
            }
            Action::Lose => {
                self.catalog.lose_file(chosen);
                self.file(chosen).is_missing = true;
            }
            Action::Find => self.find(chosen, source),
            Action::Replace => {
                let other_sound = 2 * DIARY + self.files.len() as u32;
                let item = self.catalog.replace_file(chosen, source, other_sound);
                self.file(chosen).is_missing = true;
                let recording = self.files[&chosen].recording;
                self.files.insert(item, File { recording, source, ..File::default() });
            }
            Action::UnrestrictMoved => self.unrestrict_moved(source),
            Action::ToggleLimit => {
                let was_limited = self.limited.remove(&source);
                if !was_limited {
                    self.limited.insert(source);
                }
                self.catalog.limit(source, (!was_limited).then_some(&[]));
            }
        }
    }

    fn find(&mut self, item: u32, source: u32) {
        self.catalog.find_file(item, source);

        let from = self.files[&item].source;
        let left = self.limited.get(&from).copied();
        let file = self.file(item);
        file.left.extend(left);
        file.left.remove(&source);
        file.source = source;
        file.is_missing = false;
    }

    fn unrestrict_moved(&mut self, source: u32) {
        self.catalog.unrestrict_moved(source);

        let items = self.files.iter().filter(|(_, file)| file.source == source);
        let missed = Vec::from_iter(items.map(|(item, _)| (*item, self.missed_by(*item))));
        for (item, missed) in missed {
            let file = self.file(item);
            let left = std::mem::take(&mut file.left);
            if !missed.is_empty() {
                file.exempt_from.extend(missed.into_iter().chain(left));
            }
        }
    }

    fn file(&mut self, item: u32) -> &mut File {
        self.files.get_mut(&item).expect("the file")
    }

    /// The sources that restrict a file because they restrict an older one that is missing.
    fn missed_by(&self, item: u32) -> BTreeSet<u32> {
        let file = &self.files[&item];
        let mut sources = BTreeSet::new();
        for (_, older) in self.files.range(..item) {
            if older.is_missing && older.recording == file.recording {
                sources.insert(older.source);
                sources.extend(&older.left);
            }
        }

        sources.remove(&file.source);
        &(&sources & &self.limited) - &file.exempt_from
    }

    fn restrictions(&self) -> BTreeMap<u32, BTreeSet<u32>> {
        let of = |item: u32| BTreeSet::from_iter(self.catalog.restrictions(item));
        self.files.keys().map(|item| (*item, of(*item))).collect()
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let action = prop_oneof![
        4 => Just(Action::Add),
        4 => Just(Action::Lose),
        4 => Just(Action::Find),
        1 => Just(Action::Replace),
        1 => Just(Action::UnrestrictMoved),
        1 => Just(Action::ToggleLimit),
    ];
    let step = (action, prop::sample::select(&SOURCES[..]), 0..64_usize);
    let step = step.prop_map(|(action, source, choice)| Step { action, source, choice });
    prop::collection::vec(step, 0..40)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, rng_seed: proptest::test_runner::RngSeed::Fixed(96), ..Default::default() })]

    #[test]
    fn a_song_has_the_restrictions_of_its_moves_and_of_its_missing_originals(steps in steps()) {
        let mut model = Model::new(FeatureLevel::PRIVATE);
        for step in steps {
            model.take(step);
            for (item, found) in model.restrictions() {
                let expected = &model.missed_by(item) | &model.files[&item].left;
                prop_assert_eq!(found, expected, "item {} after {:?}", item, step);
            }
        }
    }

    #[test]
    fn the_raise_lifts_no_restriction(steps in steps()) {
        let mut model = Model::new(FeatureLevel::FLOOR);
        for step in steps {
            model.take(step);
        }

        let before = model.restrictions();
        model.catalog.raise(FeatureLevel::PRIVATE);
        for (item, after) in model.restrictions() {
            prop_assert!(after.is_superset(&before[&item]), "item {}", item);
        }
    }
}
