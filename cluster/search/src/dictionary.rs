//! The sorted words of an index, each with its sorted postings.

use std::collections::{BTreeMap, btree_map};
use std::ops::Bound;

use levenshtein_automata::{DFA, Distance, SINK_STATE};

use crate::posting::Posting;

#[derive(Default)]
pub(crate) struct Dictionary(BTreeMap<Box<[u8]>, Vec<Posting>>);

/// A word that is a few edits from the one that was typed.
pub(crate) struct Similar<'a> {
    pub word: &'a [u8],
    pub postings: &'a [Posting],
    pub edits: u8,
    /// The edits lead to its beginning only.
    pub is_prefix: bool,
}

impl Dictionary {
    pub fn add(&mut self, word: &str, posting: Posting) {
        let Some(postings) = self.0.get_mut(word.as_bytes()) else {
            self.0.insert(word.as_bytes().into(), vec![posting]);
            return;
        };
        if postings.last() < Some(&posting) {
            postings.push(posting);
        } else if let Err(at) = postings.binary_search(&posting) {
            postings.insert(at, posting);
        }
    }

    pub fn retain(&mut self, keep: impl Fn(&Posting) -> bool) {
        self.0.retain(|_, postings| {
            postings.retain(&keep);
            !postings.is_empty()
        });
    }

    pub fn exact(&self, word: &str) -> &[Posting] {
        self.0.get(word.as_bytes()).map_or(&[], Vec::as_slice)
    }

    /// The longer words that begin with `prefix`.
    pub fn completions(&self, prefix: &str) -> Vec<&[Posting]> {
        let prefix = prefix.as_bytes();
        let words =
            self.after(Bound::Excluded(prefix)).take_while(|(word, _)| word.starts_with(prefix));
        words.map(|(_, postings)| &postings[..]).collect()
    }

    /// The words that begin with `start` and that the automaton accepts; with `by_prefix`, also those whose beginning it accepts.
    pub fn similar(&self, automaton: &DFA, start: &[u8], by_prefix: bool) -> Vec<Similar<'_>> {
        let (mut found, mut bound) = (Vec::new(), Vec::new());
        let mut words = self.after(Bound::Included(start));
        while let Some((word, postings)) = words.next().filter(|(word, _)| word.starts_with(start))
        {
            let (mut state, mut read, mut best) = (automaton.initial_state(), 0, None);
            while read < word.len() && state != SINK_STATE {
                state = automaton.transition(state, word[read]);
                read += 1;
                let is_prefix = read < word.len();
                if (by_prefix || !is_prefix)
                    && let Distance::Exact(edits) = automaton.distance(state)
                    && best.is_none_or(|best| (edits, is_prefix) < best)
                {
                    best = Some((edits, is_prefix));
                }
            }
            if let Some((edits, is_prefix)) = best {
                found.push(Similar { word, postings, edits, is_prefix });
            } else if state == SINK_STATE {
                // No word with this beginning can match. UTF-8 has no byte 0xff, so the bound is after all of them.
                word[..read].clone_into(&mut bound);
                bound.push(0xff);
                words = self.after(Bound::Excluded(&bound[..]));
            }
        }
        found
    }

    fn after(&self, bound: Bound<&[u8]>) -> btree_map::Range<'_, Box<[u8]>, Vec<Posting>> {
        self.0.range::<[u8], _>((bound, Bound::Unbounded))
    }
}
