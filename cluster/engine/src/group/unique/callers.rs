//! Tracks the processes that run as members of this cluster. It does no I/O, and time is passed in
//! as numbers.
//!
//! Two processes with one data folder mean that the folder was copied. The one that started later
//! must stop, but never both, and a dead process must not make its successor stop. So a member
//! first notifies the earlier process that it stays. Only a live process can read that, and it
//! acknowledges it in each further call. Only then is the later process ordered to stop.

use std::collections::BTreeMap;

use crate::disk::identity::Id;

/// The number of processes remembered for each data folder, including those of earlier starts.
pub const PROCESSES_MAX: usize = 8;

/// A process's description of itself.
#[derive(Clone, Debug)]
pub struct Process {
    /// A random id, chosen when the process started.
    pub id: Id,
    /// The time since the process started, in milliseconds.
    pub age_ms: u64,
    /// The rival processes against which this one was told to stay.
    pub stays_over: Vec<Id>,
}

/// A member's verdict on a calling process, relative to another process of the same data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Word {
    /// No other process is known.
    Alone,
    /// The named process started earlier, but may be dead.
    Unsettled(Id),
    /// The caller stays, because the named process started later.
    Stays(Id),
    /// The caller must stop, because the named process is alive and has acknowledged that it stays.
    Ends(Id),
}

/// The known processes of each data folder.
#[derive(Debug, Default)]
pub struct Callers {
    /// Each list is ordered by the time of the last call, the most recent last.
    folders: BTreeMap<Id, Vec<Caller>>,
}

#[derive(Debug)]
struct Caller {
    process: Id,
    /// The start time on this node's clock: the earliest one that any of its calls implies.
    began_ms: i64,
    stays_over: Vec<Id>,
}

impl Callers {
    /// Forgets the data folders that no longer belong to a member.
    pub fn retain_members(&mut self, is_member: impl Fn(Id) -> bool) {
        self.folders.retain(|folder, _| is_member(*folder));
    }

    /// Records a call from a process of `folder` at `now_ms` on this node's clock, and returns the
    /// verdict for it.
    pub fn record_call(&mut self, folder: Id, process: Process, now_ms: i64) -> Word {
        let callers = self.folders.entry(folder).or_default();
        let age_ms = i64::try_from(process.age_ms).unwrap_or(i64::MAX);
        let mut began_ms = now_ms.saturating_sub(age_ms);
        if let Some(at) = callers.iter().position(|caller| caller.process == process.id) {
            began_ms = began_ms.min(callers.remove(at).began_ms);
        }
        let Process { id, stays_over, .. } = process;
        let own = Caller { process: id, began_ms, stays_over };
        let verdict = own.verdict(callers);
        if callers.len() >= PROCESSES_MAX {
            callers.remove(0);
        }
        callers.push(own);
        verdict
    }
}

impl Caller {
    /// Decides what to tell this process about the `others` that use its data folder: that it must
    /// end, that it stays and a later one must end, that an earlier one has yet to confirm that it
    /// is alive, or that there is nothing to settle.
    fn verdict(&self, others: &[Self]) -> Word {
        // Once the other process has acknowledged that it stays, that is final, whatever is learned
        // about their ages later.
        if let Some(other) = others.iter().find(|other| other.stays_over.contains(&self.process)) {
            return Word::Ends(other.process);
        }
        let began = |caller: &Self| (caller.began_ms, caller.process);
        let (earlier, later): (Vec<&Self>, Vec<&Self>) =
            others.iter().partition(|other| began(other) < began(self));
        let unnotified = later.iter().rev().find(|other| !self.stays_over.contains(&other.process));
        match (unnotified, earlier.last()) {
            (Some(other), _) => Word::Stays(other.process),
            (None, Some(other)) => Word::Unsettled(other.process),
            (None, None) => Word::Alone,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLDER: Id = Id([9; 16]);
    const OLD: Id = Id([2; 16]);
    const NEW: Id = Id([1; 16]);

    fn call(callers: &mut Callers, id: Id, began_ms: i64, over: &[Id], now_ms: i64) -> Word {
        let age_ms = (now_ms - began_ms) as u64;
        callers.record_call(FOLDER, Process { id, age_ms, stays_over: over.to_vec() }, now_ms)
    }

    #[test]
    fn the_later_process_ends_once_the_earlier_one_knows_that_it_stays() {
        let mut callers = Callers::default();
        assert_eq!(call(&mut callers, OLD, 0, &[], 100), Word::Alone);
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 5_100), Word::Unsettled(OLD));
        assert_eq!(call(&mut callers, OLD, 0, &[], 6_000), Word::Stays(NEW));
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 6_100), Word::Unsettled(OLD));
        assert_eq!(call(&mut callers, OLD, 0, &[NEW], 6_300), Word::Alone);
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 6_400), Word::Ends(OLD));
    }

    #[test]
    fn a_dead_process_does_not_stop_its_successor() {
        let mut callers = Callers::default();
        call(&mut callers, OLD, 0, &[], 100);
        for life in 3..40 {
            let now_ms = i64::from(life) * 1000;
            let verdict = call(&mut callers, Id([life; 16]), now_ms, &[], now_ms + 1);
            assert!(matches!(verdict, Word::Unsettled(_)), "{verdict:?}");
        }
        // A call that the dead process had sent arrives late.
        let mut callers = Callers::default();
        call(&mut callers, NEW, 5_000, &[], 5_100);
        call(&mut callers, OLD, 0, &[], 9_000);
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 9_100), Word::Unsettled(OLD));
    }

    #[test]
    fn a_member_that_has_just_started_goes_by_the_age() {
        let mut callers = Callers::default();
        call(&mut callers, NEW, 5_000, &[], 5_100);
        assert_eq!(call(&mut callers, OLD, -100_000, &[], 5_200), Word::Stays(NEW));
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 5_300), Word::Unsettled(OLD));
    }

    #[test]
    fn folders_of_non_members_are_forgotten() {
        let mut callers = Callers::default();
        call(&mut callers, OLD, 0, &[], 100);
        callers.retain_members(|folder| folder != FOLDER);
        assert_eq!(call(&mut callers, NEW, 5_000, &[], 5_100), Word::Alone);
    }
}
