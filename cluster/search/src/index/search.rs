//! One search: selects candidates with bit sets, scores them word by word, and keeps the best.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::{Entry, Found, Hit, Id, Index, Match};
use crate::close::{CloseScore, Closeness};
use crate::posting::Field;
use crate::query::Query;
use crate::rank::{Reading, Score, cost};
use crate::slots::{Numbered, Slots};

/// How a search treats one class of documents.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rule {
    /// Added to the cost of a full match; a typo costs 100.
    pub bias: u8,
    /// Added to the cost of a close match; a missing word costs up to 210. `None`: only full
    /// matches count.
    pub close_bias: Option<u8>,
    /// [`Options::filter`] decides on each document.
    pub is_filtered: bool,
}

/// What one caller may find, and what they prefer.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// By class. Documents of a class without a rule are neither returned nor counted.
    pub rules: &'a [Option<Rule>],
    /// The most hits to return.
    pub limit: usize,
    /// Which close matches follow the full ones.
    pub closeness: Closeness,
    /// Whether a document of a filtered class counts.
    pub filter: &'a dyn Fn(Id) -> bool,
    /// Among equally good matches, the highest value comes first.
    pub preference: &'a dyn Fn(Id) -> u64,
}

impl<'a> Options<'a> {
    /// For full matches, without a filter or preferences.
    pub fn new(rules: &'a [Option<Rule>], limit: usize) -> Self {
        Self { rules, limit, closeness: Closeness::Full, filter: &|_| true, preference: &|_| 0 }
    }

    #[inline]
    fn rule(&self, entry: &Entry) -> Option<Rule> {
        let rule = (*self.rules.get(entry.class as usize)?)?;
        (!rule.is_filtered || (self.filter)(entry.id())).then_some(rule)
    }
}

pub(super) struct Search<'a> {
    index: &'a Index,
    query: &'a Query,
    options: Options<'a>,
    /// By word.
    readings: Vec<Vec<Reading<'a>>>,
    best: BinaryHeap<Hit>,
    /// The documents that have all the words, but rank as close matches.
    coincidences: Slots,
}

/// The documents that a close match is looked for in.
struct CloseCandidates {
    /// Those that have two required words, or the only one.
    several: Slots,
    /// All that may be close.
    any: Slots,
}

impl<'a> Search<'a> {
    pub fn run(index: &'a Index, query: &'a Query, options: Options<'a>) -> Found {
        let readings = query.readings(&index.dictionary, &index.keywords);
        let coincidences = Slots::new(index.entries.len());
        let mut search =
            Self { index, query, options, readings, coincidences, best: BinaryHeap::new() };

        let Some(full) = search.by_required_word().reduce(Slots::intersect) else {
            return Found::default();
        };
        let total = search.add_full(&full) + search.add_close(&full);
        Found { hits: search.best.into_sorted_vec(), total }
    }

    /// For each required word, the documents that have it.
    fn by_required_word(&self) -> impl Iterator<Item = Slots> {
        let words = self.query.words.iter().zip(&self.readings);
        words.filter(|(word, _)| !word.is_optional).map(|(_, readings)| {
            let mut slots = Slots::new(self.index.entries.len());
            for reading in readings {
                slots.add(&reading.postings);
            }
            slots
        })
    }

    /// Adds the full matches, and returns their number. A first letter matches much of an index,
    /// but the titles that begin with it usually fill the page, so the rest is then only counted.
    fn add_full(&mut self, full: &Slots) -> usize {
        let [readings] = &self.readings[..] else { return self.score_full(full) };

        let entries = &self.index.entries[..];
        let mut leading = Slots::new(entries.len());
        for reading in readings {
            leading.add_leading(&reading.postings);
        }
        let leading_count = self.score_full(&leading);

        let rest = full.clone().without(&leading);
        let rest_count = if self.may_take(Match::Full, cost::PARTIAL_TITLE + cost::LATE_IN_TITLE) {
            self.score_full(&rest)
        } else {
            rest.number(|slot| self.options.rule(&entries[slot]).is_some()).count()
        };
        leading_count + rest_count
    }

    /// Scores the documents in `slots` that the options allow, offers them as hits, and returns
    /// their number. Coincidences are set aside for the close matches, unless only full matches are
    /// wanted.
    fn score_full(&mut self, slots: &Slots) -> usize {
        let entries = &self.index.entries[..];
        let mut scores = Vec::new();
        let candidates = slots.number(|slot| {
            let Some(rule) = self.options.rule(&entries[slot]) else { return false };
            scores.push(Score::new(slot as u32, entries[slot].names, rule.bias));
            true
        });

        for (word, readings) in self.query.words.iter().zip(&self.readings) {
            each_occurrence(readings, &candidates, |number, reading, at| {
                scores[number].offer(reading, at, word.order_cost);
            });
            for score in &mut scores {
                if word.is_optional {
                    score.end_optional_word();
                } else {
                    score.end_word();
                }
            }
        }

        let mut count = 0;
        for score in &scores {
            if score.is_coincidence() && self.options.closeness != Closeness::Full {
                self.coincidences.insert(score.slot as usize);
            } else {
                self.offer(score, Match::Full, score.total());
                count += 1;
            }
        }
        count
    }

    /// Adds the close matches, and returns their number.
    fn add_close(&mut self, full: &Slots) -> usize {
        let Some(CloseCandidates { several, any }) = self.close_candidates() else { return 0 };

        let entries = &self.index.entries[..];
        let mut scores = Vec::new();
        let is_pair = self.query.words.iter().filter(|word| !word.is_optional).count() == 2;
        let candidates = any.without(full).union(&self.coincidences).number(|slot| {
            let entry = &entries[slot];
            // With a "the", one word can be half of a name of three.
            let words = |field: Field| (entry.names & field.mask()).count_ones();
            let is_enough = several.contains(slot)
                || words(Field::TITLE) <= 3
                || is_pair && (2..=3).contains(&words(Field::ARTIST));
            if !is_enough {
                return false;
            }

            let Some(bias) = self.options.rule(entry).and_then(|rule| rule.close_bias) else {
                return false;
            };
            scores.push(CloseScore::new(slot as u32, entry.names, bias));
            true
        });

        for (nth, (word, readings)) in self.query.words.iter().zip(&self.readings).enumerate() {
            each_occurrence(readings, &candidates, |number, reading, at| {
                scores[number].score.offer(reading, at, word.order_cost);
            });
            for score in &mut scores {
                score.end_word(word, nth == 0);
            }
        }

        let mut count = 0;
        for close in &scores {
            let is_coincidence = self.coincidences.contains(close.score.slot as usize);
            if let Some(cost) = close.total(self.options.closeness, is_coincidence) {
                self.offer(&close.score, Match::Close, cost);
                count += 1;
            }
        }
        count
    }

    /// Also adds the readings that only close matches use. `None`: there can be no close match.
    fn close_candidates(&mut self) -> Option<CloseCandidates> {
        let closeness = self.options.closeness;
        if closeness == Closeness::Full {
            return None;
        }

        let has_numbers = self.query.add_numbers(&self.index.dictionary, &mut self.readings);
        self.query.add_possessives(&self.index.dictionary, &mut self.readings);
        let required = self.query.words.iter().filter(|word| !word.is_optional).count();
        if self.query.words.len() == 1 && !has_numbers {
            return None;
        }

        let mut with_one = Slots::new(self.index.entries.len());
        let mut with_two = with_one.clone();
        for slots in self.by_required_word() {
            with_two = with_two.union(&slots.clone().intersect(with_one.clone()));
            with_one = with_one.union(&slots);
        }

        let several = if required == 1 { with_one.clone() } else { with_two };
        let any = if closeness == Closeness::Loose { with_one } else { several.clone() };
        Some(CloseCandidates { several, any })
    }

    /// Whether a hit of this cost could be among the best.
    #[inline]
    fn may_take(&self, kind: Match, cost: u16) -> bool {
        self.best.len() < self.options.limit
            || self.best.peek().is_some_and(|worst| (kind, cost) <= (worst.kind, worst.cost))
    }

    /// Keeps a hit if it is among the best so far. At the limit, it replaces the worst one.
    #[inline]
    fn offer(&mut self, score: &Score, kind: Match, cost: u16) {
        if !self.may_take(kind, cost) {
            return;
        }

        let entry = &self.index.entries[score.slot as usize];
        let id = entry.id();
        let untyped = score.untyped_words();
        let title_bytes = entry.title_bytes;
        let preference = Reverse((self.options.preference)(id));
        let hit = Hit { kind, cost, preference, untyped, title_bytes, id };

        if self.best.len() < self.options.limit {
            self.best.push(hit);
        } else if let Some(mut worst) = self.best.peek_mut().filter(|worst| hit < **worst) {
            *worst = hit;
        }
    }
}

/// Visits the occurrences of one word in the candidates, with the candidate's number and the
/// positions.
#[inline]
fn each_occurrence(
    readings: &[Reading],
    candidates: &Numbered,
    mut visit: impl FnMut(usize, &Reading, u32),
) {
    for reading in readings {
        for posting in reading.postings.iter() {
            if let Some(number) = candidates.number_of(posting.slot()) {
                visit(number, reading, posting.mask());
            }
        }
    }
}
