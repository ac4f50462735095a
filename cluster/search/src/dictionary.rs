//! The words of an index in a trie, each with its sorted postings.
//!
//! An automaton rejects thousands of prefixes for each typed word. A trie skips each in one step,
//! where a sorted map has to seek.

use std::collections::BTreeMap;
use std::iter::successors;

use levenshtein_automata::{DFA, Distance, SINK_STATE};

use crate::posting::Posting;

/// No node is linked to the root, so as a link this means "none".
const ROOT: u32 = 0;

pub(crate) struct Dictionary {
    nodes: Vec<Node>,
    /// The first list is empty, for nodes at which no word ends.
    lists: Vec<Vec<Posting>>,
    /// The postings of all words of several letters, by their first letter, in any order. One
    /// letter has thousands of completions.
    by_initial: BTreeMap<char, Vec<Posting>>,
}

/// Siblings are linked in the order of their bytes.
#[derive(Clone, Copy, Default)]
struct Node {
    byte: u8,
    child: u32,
    sibling: u32,
    list: u32,
}

/// A word that is a few edits from the one that was typed.
pub(crate) struct Similar<'a> {
    pub word: Vec<u8>,
    pub postings: &'a [Posting],
    pub edits: u8,
    /// Only a prefix of the word is within that many edits.
    pub is_prefix: bool,
}

impl Default for Dictionary {
    fn default() -> Self {
        Self { nodes: vec![Node::default()], lists: vec![Vec::new()], by_initial: BTreeMap::new() }
    }
}

impl Dictionary {
    pub fn add(&mut self, word: &str, posting: Posting) {
        if let Some(initial) = word.chars().next().filter(|initial| initial.len_utf8() < word.len())
        {
            self.by_initial.entry(initial).or_default().push(posting);
        }

        let postings = self.list_mut(word.as_bytes());
        if postings.last() < Some(&posting) {
            postings.push(posting);
        } else if let Err(at) = postings.binary_search(&posting) {
            postings.insert(at, posting);
        }
    }

    /// Rebuilds the trie, which frees the nodes of words that no longer occur.
    pub fn retain(&mut self, keep: impl Fn(&Posting) -> bool) {
        let mut old = std::mem::take(self);
        self.by_initial = std::mem::take(&mut old.by_initial);
        for postings in self.by_initial.values_mut() {
            postings.retain(&keep);
        }

        old.walk(
            &[],
            (),
            |(), _| Some(()),
            |(), word, postings| {
                let kept: Vec<_> = postings.iter().copied().filter(&keep).collect();
                if !kept.is_empty() {
                    *self.list_mut(word) = kept;
                }
            },
        );
    }

    pub fn exact(&self, word: &str) -> &[Posting] {
        self.find(word.as_bytes()).map_or(&[], |node| &self.lists[node.list as usize])
    }

    /// The postings of the longer words that begin with `prefix`.
    pub fn completions(&self, prefix: &str) -> Vec<&[Posting]> {
        if let Ok(initial) = prefix.parse::<char>() {
            return Vec::from_iter(self.by_initial.get(&initial).map(Vec::as_slice));
        }
        let mut found = Vec::new();
        self.walk(prefix.as_bytes(), (), |(), _| Some(()), |(), _, postings| found.push(postings));
        found
    }

    /// The words that continue `start` and that the automaton accepts; with `by_prefix`, also those
    /// whose beginning it accepts.
    pub fn similar(&self, automaton: &DFA, start: &[u8], by_prefix: bool) -> Vec<Similar<'_>> {
        const REJECTED: u8 = u8::MAX;

        let edits_at = |state| match automaton.distance(state) {
            Distance::Exact(edits) => edits,
            Distance::AtLeast(_) => REJECTED,
        };
        let step = |(state, prefix_edits): (u32, u8), byte| {
            let prefix_edits = if by_prefix { prefix_edits.min(edits_at(state)) } else { REJECTED };
            let state = automaton.transition(state, byte);
            (state != SINK_STATE || prefix_edits != REJECTED).then_some((state, prefix_edits))
        };

        let mut found = Vec::new();
        let initial = (automaton.initial_state(), REJECTED);
        let Some(state) = start.iter().copied().try_fold(initial, step) else { return found };
        self.walk(start, state, step, |(state, prefix_edits), word, postings| {
            let word_edits = edits_at(state);
            let is_prefix = prefix_edits < word_edits;
            let edits = word_edits.min(prefix_edits);
            if edits != REJECTED {
                found.push(Similar { word: word.to_vec(), postings, edits, is_prefix });
            }
        });
        found
    }

    /// Visits the words that continue `start`, in order. `step` derives the state after a byte, or
    /// skips all words with that prefix.
    fn walk<'a, State: Copy>(
        &'a self,
        start: &[u8],
        mut state: State,
        step: impl Fn(State, u8) -> Option<State>,
        mut visit: impl FnMut(State, &[u8], &'a [Posting]),
    ) {
        let nodes = &self.nodes[..];
        let mut word = start.to_vec();
        // For each level above the current node: the sibling and the state to resume with.
        let mut above = Vec::new();
        let mut next = self.find(start).map_or(ROOT, |node| node.child);

        loop {
            while next != ROOT {
                let node = nodes[next as usize];
                next = node.sibling;
                let Some(deeper) = step(state, node.byte) else { continue };
                above.push((next, state));
                word.push(node.byte);
                next = node.child;
                state = deeper;
                if node.list != 0 {
                    visit(state, &word, &self.lists[node.list as usize]);
                }
            }

            let Some(resumed) = above.pop() else { return };
            (next, state) = resumed;
            word.pop();
        }
    }

    fn find(&self, word: &[u8]) -> Option<Node> {
        let linked = |link: u32| (link != ROOT).then(|| self.nodes[link as usize]);
        word.iter().try_fold(self.nodes[ROOT as usize], |parent, byte| {
            successors(linked(parent.child), |node| linked(node.sibling))
                .find(|node| node.byte == *byte)
        })
    }

    fn list_mut(&mut self, word: &[u8]) -> &mut Vec<Posting> {
        let node = word.iter().fold(ROOT, |parent, byte| self.child_or_insert(parent, *byte));
        let list = &mut self.nodes[node as usize].list;
        if *list == 0 {
            *list = self.lists.len() as u32;
            self.lists.push(Vec::new());
        }
        &mut self.lists[*list as usize]
    }

    /// Returns the child of `parent` for `byte`, and inserts it if there is none. Siblings stay
    /// sorted by byte, and `ROOT` ends their list.
    fn child_or_insert(&mut self, parent: u32, byte: u8) -> u32 {
        let nodes = &mut self.nodes[..];
        let mut before = None;
        let mut next = nodes[parent as usize].child;
        while next != ROOT && nodes[next as usize].byte < byte {
            before = Some(next);
            next = nodes[next as usize].sibling;
        }
        if next != ROOT && nodes[next as usize].byte == byte {
            return next;
        }

        let new = nodes.len() as u32;
        match before {
            Some(before) => nodes[before as usize].sibling = new,
            None => nodes[parent as usize].child = new,
        }
        self.nodes.push(Node { byte, sibling: next, ..Node::default() });
        new
    }
}
