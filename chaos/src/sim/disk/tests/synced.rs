//! Checks against a model that a synced, unchanged file survives any power cut, whatever else is
//! done to the disk.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::*;
use crate::history::seed::Stream;

const FOLDERS: [&str; 3] = ["/data", "/data/one", "/data/two"];

/// The model of one file.
#[derive(Clone, Debug, Default)]
struct ModelFile {
    bytes: Vec<u8>,
    is_data_durable: bool,
    is_name_durable: bool,
}

/// A simple model of a disk. It knows only what must survive a power cut, not what may.
#[derive(Debug, Default)]
struct Model(BTreeMap<PathBuf, ModelFile>);

impl Model {
    /// Runs a random operation on both the disk and the model.
    fn step(&mut self, world: &World, draws: &mut Stream) -> io::Result<()> {
        let path = |draws: &mut Stream| {
            PathBuf::from(FOLDERS[draws.below(3) as usize]).join(draws.below(3).to_string())
        };
        let one = path(draws);
        let other = path(draws);

        match draws.below(10) {
            0..4 => {
                let bytes = vec![draws.draw() as u8; draws.below(2000) as usize];
                let at = draws.below(1500) as usize;
                world.disk.open(&one, Open::Make)?.write_at(&bytes, at as u64)?;
                let file = self.0.entry(one).or_default();
                if !bytes.is_empty() {
                    file.bytes.resize(file.bytes.len().max(at + bytes.len()), 0);
                    file.bytes[at..at + bytes.len()].copy_from_slice(&bytes);
                    file.is_data_durable = false;
                }
            }
            4 | 5 => {
                if let Some(file) = self.0.get_mut(&one) {
                    world.disk.open(&one, Open::Change)?.sync_data()?;
                    file.is_data_durable = true;
                }
            }
            6 => {
                if one != other
                    && let Some(file) = self.0.remove(&one)
                {
                    world.disk.rename(&one, &other)?;
                    self.0.insert(other, ModelFile { is_name_durable: false, ..file });
                }
            }
            7 => {
                if self.0.remove(&one).is_some() {
                    world.disk.remove(&one)?;
                }
            }
            _ => {
                let folder = Path::new(FOLDERS[draws.below(3) as usize]);
                world.disk.sync_folder(folder)?;
                for (path, file) in &mut self.0 {
                    if path.parent() == Some(folder) {
                        file.is_name_durable = true;
                    }
                }
            }
        }
        Ok(())
    }
}

#[test]
fn synced_and_unchanged_files_survive_a_power_cut() -> io::Result<()> {
    let mut durable = 0;
    let mut lost = 0;
    for seed in 0..SEEDS * 5 {
        let machine = machine(seed);
        for folder in FOLDERS {
            machine.disk().install_folder(Path::new(folder));
        }
        let world = machine.world();

        let mut draws = Stream::new(seed, "script");
        let mut model = Model::default();
        for _ in 0..draws.below(80) {
            model.step(&world, &mut draws)?;
            for (path, file) in &model.0 {
                assert_eq!(world.disk.read(path)?, file.bytes, "seed {seed}");
            }
        }

        let world = restart(&machine);
        for (path, file) in &model.0 {
            let found = world.disk.read(path).ok();
            if file.is_data_durable && file.is_name_durable {
                assert_eq!(found.as_ref(), Some(&file.bytes), "seed {seed}, {}", path.display());
                durable += 1;
            }
            if found.as_ref() != Some(&file.bytes) {
                lost += 1;
            }
        }

        // Whatever survives a power cut is durable, so a second one loses nothing.
        let surviving_files = |world: &World| -> Vec<_> {
            let paths = machine.disk().files(Path::new("/"));
            paths.into_iter().map(|path| (world.disk.read(&path).ok(), path)).collect()
        };
        let first = surviving_files(&world);
        assert_eq!(surviving_files(&restart(&machine)), first);
    }
    assert!(durable > 300 && lost > 300, "{durable} durable, {lost} lost");
    Ok(())
}
