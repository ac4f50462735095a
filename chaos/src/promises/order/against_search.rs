//! Compares the order checker and porcupine's search ([`linearizable`]) with a brute-force search
//! through all orders. The histories are small and random, and most are not linearizable.

use jam_proto::command::Command;

use super::super::linearizable;
use super::super::replay::Replay;
use super::super::story::{ROOM, Story, reply_answer};
use super::super::verdict::Verdict;
use super::check;
use crate::history::{Answer, Request};

const COMMANDS: usize = 3;
const READS: usize = 2;
const ALL: usize = COMMANDS + READS;
const HISTORIES: u64 = 3000;

/// The operations of a history. The commands come first, in the order of the log.
struct SmallHistory {
    /// The positions of each operation's request and answer.
    spans: [Span; ALL],
    /// The revision that each operation returns.
    revisions: [u64; ALL],
}

struct Span {
    invoked: usize,
    answered: usize,
}

impl SmallHistory {
    /// Draws a history whose requests and answers interleave at random, and whose reads return any
    /// revision.
    fn random(seed: u64) -> Self {
        let mut random = Random(seed);
        let mut events: Vec<usize> = (0..ALL).chain(0..ALL).collect();
        for at in (1..events.len()).rev() {
            events.swap(at, random.below(at + 1));
        }

        let span = |op: usize| {
            let mut at = (0..events.len()).filter(|&at| events[at] == op);
            let invoked = at.next().unwrap_or(0);
            let answered = at.next().unwrap_or(0);
            Span { invoked, answered }
        };
        // The room begins with revision 1.
        let revision = |op: usize| match op {
            0..COMMANDS => op as u64 + 2,
            _ => 1 + random.below(COMMANDS + 1) as u64,
        };
        Self { spans: std::array::from_fn(span), revisions: std::array::from_fn(revision) }
    }

    /// Whether any order of the operations explains the history.
    fn is_linearizable(&self) -> bool {
        let mut order = Vec::new();
        self.search(&mut order, 1)
    }

    /// Whether `order`, which leaves the room at `revision`, can be extended to a linearization. It
    /// tries every operation that no remaining one must precede.
    fn search(&self, order: &mut Vec<usize>, revision: u64) -> bool {
        if order.len() == ALL {
            return true;
        }

        for op in (0..ALL).filter(|op| !order.contains(op)).collect::<Vec<_>>() {
            let left = |other: &usize| !order.contains(other);
            let may_be_next = (0..ALL)
                .filter(left)
                .all(|other| self.spans[other].answered >= self.spans[op].invoked);
            let after = if op < COMMANDS { revision + 1 } else { revision };
            if may_be_next && self.revisions[op] == after {
                order.push(op);
                if self.search(order, after) {
                    return true;
                }
                order.pop();
            }
        }
        false
    }

    /// The verdicts of both checkers.
    fn check(&self) -> [Verdict; 2] {
        let mut story = Story::begin();
        let mut later = story.clone();
        let mut rooms = vec![later.room()];
        let mut commands = Vec::new();
        for name in ["a", "b", "c"] {
            let command = story.next("ann", Command::Rename { name: name.to_owned() });
            let reply = later.commit_command(&command);
            rooms.push(later.room());
            commands.push((command, reply));
        }

        let mut asked = [0; ALL];
        for at in 0..2 * ALL {
            for (op, span) in self.spans.iter().enumerate() {
                if span.invoked == at {
                    asked[op] = match commands.get(op) {
                        Some((command, _)) => story.send("ann", command),
                        None => story.ask("cat", Request::Read { room: ROOM.to_owned() }),
                    };
                } else if span.answered == at {
                    let answer: Answer = match commands.get(op) {
                        Some((_, reply)) => reply_answer(reply),
                        None => rooms[self.revisions[op] as usize - 1].clone(),
                    };
                    story.answer(asked[op], answer);
                }
            }
        }

        // The log is appended at the end, as if read from the nodes' disks, so its records do not
        // show when an entry was applied. Its stamps must match those in the replies.
        story.now_ns = Story::begin().now_ns;
        for (command, _) in &commands {
            story.commit_command(command);
        }

        let replay = Replay::of(&story.history);
        [check(&story.history, &replay), linearizable::check(&story.history, &replay)]
    }
}

/// A simple pseudorandom generator (Knuth's MMIX).
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        // A linear congruential generator, with the constants of Knuth's MMIX.
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) % end as u64) as usize
    }
}

#[test]
fn both_checkers_agree_with_a_brute_force_search() {
    let mut linearizable = 0;
    for seed in 0..HISTORIES {
        let small = SmallHistory::random(seed);
        let expected = small.is_linearizable();
        for verdict in small.check() {
            assert_eq!(verdict.is_held(), expected, "seed {seed}: {verdict}");
        }
        if expected {
            linearizable += 1;
        }
    }
    assert!((30..HISTORIES - 30).contains(&linearizable), "{linearizable}");
}
