//! Random stories about a music folder, in which nobody may lose what they marked.
//!
//! A seed draws a story: files are copied, transcoded, retagged, moved, deleted and put back, disks
//! go away, the node restarts, and people mark, hide, import and restore. A real node scans the
//! files. The test knows which recording each file is, and after each step it compares that with
//! what the API shows. [`Rule`] lists what must hold.
//!
//! | Module | Job |
//! | --- | --- |
//! | [`discs`] | The recordings, and the bytes of their files |
//! | [`world`], [`changes`] | The files that exist, and what a person does to them |
//! | [`steps`] | Draws a story |
//! | [`story`], [`node`], [`folders`] | Run it |
//! | [`evidence`] | What the library has seen, and so can be expected to recognize |
//! | [`song_marks`], [`group_marks`], [`undo`] | The checks |
//! | [`shrink`] | Shortens a story that fails |
//!
//! `LIBRARY_SEEDS` chooses the seeds, as `17` or `0..2000`.

mod changes;
mod discs;
mod evidence;
mod fault;
mod folders;
mod group_marks;
mod node;
mod shrink;
mod song_marks;
mod steps;
mod story;
mod undo;
mod world;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::thread;

use self::fault::Rule;

/// The futures of a node are large in a debug build.
const STACK_BYTES: usize = 16 << 20;
/// A node also waits for its real disk.
const THREADS_PER_CORE: usize = 2;

#[test]
fn no_story_costs_anybody_a_mark() {
    expect_no_fault(chosen_seeds().unwrap_or(0..12));
}

#[test]
#[ignore = "takes minutes"]
fn nor_does_any_of_two_thousand() {
    expect_no_fault(0..2000);
}

fn chosen_seeds() -> Option<Range<u64>> {
    let text = std::env::var("LIBRARY_SEEDS").ok()?;
    let number = |text: &str| text.parse::<u64>().expect("LIBRARY_SEEDS is like 17 or 0..2000");
    Some(match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    })
}

/// Prints one short story for each rule that is broken.
fn expect_no_fault(seeds: Range<u64>) {
    let failures = in_parallel(seeds, |seed| Some((seed, story::run(&steps::draw(seed)).err()?)));
    let mut broken = BTreeMap::<Rule, BTreeMap<_, _>>::new();
    for (seed, failure) in failures {
        broken.entry(failure.fault.rule).or_default().insert(seed, failure);
    }

    let reports = in_parallel(broken.into_values(), |failures| {
        let seeds = Vec::from_iter(failures.keys().copied());
        let (seed, failure) = failures.into_iter().min_by_key(|(_, failure)| failure.steps_run)?;
        let shortest = shrink::shrink(steps::draw(seed), failure);
        let command = format!("LIBRARY_SEEDS={seed} scripts/test --only library_stories");
        Some(format!("{shortest}\nRepeat it: {command}\nSeeds that break this rule: {seeds:?}\n"))
    });
    assert!(reports.is_empty(), "\n{}", reports.join("\n"));
}

/// The results come in any order.
fn in_parallel<T, R: Send>(
    inputs: impl Iterator<Item = T> + Send,
    work: impl Fn(T) -> Option<R> + Sync,
) -> Vec<R> {
    let inputs = Mutex::new(inputs);
    let next = || inputs.lock().expect("no panic").next();
    let drain = || Vec::from_iter(std::iter::from_fn(next).filter_map(&work));
    let count = thread::available_parallelism().map_or(1, usize::from) * THREADS_PER_CORE;

    thread::scope(|scope| {
        let spawn = |_| thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, drain);
        let threads = Vec::from_iter((0..count).map(spawn));
        let join = |thread: thread::ScopedJoinHandle<'_, Vec<R>>| thread.join().expect("no panic");
        threads.into_iter().flat_map(|thread| join(thread.expect("a thread"))).collect()
    })
}
