//! Shortens a story for as long as it breaks the same rule.

use super::fault::{Failure, Rule};
use super::steps::{Moment, Step};
use super::story;
use super::world::Setup;

struct Shortest {
    setup: Setup,
    steps: Vec<Step>,
    failure: Failure,
}

pub fn shrink(setup: Setup, mut steps: Vec<Step>, failure: Failure) -> Failure {
    // Each panic prints the node's whole log.
    if failure.fault.rule == Rule::NothingPanics {
        return failure;
    }

    steps.truncate(failure.steps_run);
    let mut shortest = Shortest { setup, steps, failure };
    shortest.remove_runs_of(4);
    while shortest.remove_runs_of(1) | shortest.simplify_steps() {}
    shortest.failure
}

impl Shortest {
    /// Returns whether the story has changed, as the other methods do.
    fn remove_runs_of(&mut self, count: usize) -> bool {
        let mut has_changed = false;
        for start in (0..self.steps.len()).step_by(count).rev() {
            if start + count <= self.steps.len() {
                let mut steps = self.steps.clone();
                steps.drain(start..start + count);
                has_changed |= self.adopt_if_it_fails(steps);
            }
        }
        has_changed
    }

    fn simplify_steps(&mut self) -> bool {
        let mut has_changed = false;
        for index in (0..self.steps.len()).rev() {
            let variants = self.steps.get(index).map(simpler).unwrap_or_default();
            has_changed |= variants.into_iter().any(|variant| {
                let mut steps = self.steps.clone();
                steps[index] = variant;
                self.adopt_if_it_fails(steps)
            });
        }
        has_changed
    }

    fn adopt_if_it_fails(&mut self, mut steps: Vec<Step>) -> bool {
        let Err(failure) = story::run(self.setup, &steps) else { return false };
        if failure.fault.rule != self.failure.fault.rule {
            return false;
        }

        steps.truncate(failure.steps_run);
        *self = Self { setup: self.setup, steps, failure };
        true
    }
}

fn simpler(step: &Step) -> Vec<Step> {
    let mut variants = Vec::new();
    match step {
        Step::Change(changes, moment) => {
            if *moment != Moment::BeforeScan {
                variants.push(Step::Change(changes.clone(), Moment::BeforeScan));
            }
            for index in 0..changes.len() {
                let mut fewer = changes.clone();
                fewer.remove(index);
                variants.push(Step::Change(fewer, *moment));
            }
        }
        Step::Undo(count, moment) => {
            if *moment != Moment::BeforeScan {
                variants.push(Step::Undo(*count, Moment::BeforeScan));
            }
            variants.extend((1..*count).map(|fewer| Step::Undo(fewer, *moment)));
        }
        _ => {}
    }
    variants
}
