//! A sequence of entries, stored as a balanced tree with an aggregate for each subtree.
//!
//! The tree is weight-balanced with the parameters (3, 2), which Hirai and Yamamoto ("Balancing
//! weight-balanced trees", JFP 21, 2011) prove correct. Every change is built from splitting and
//! linking (Blelloch, Ferizovic and Sun, "Just join for parallel ordered sets", SPAA 2016), so it
//! takes logarithmic time. Clones share their nodes.
//!
//! Every node holds the aggregates of its subtree. Gains propagate lazily: a gain for a whole
//! subtree is stored at its root, and is pushed down when that root is taken apart.

use std::sync::Arc;

use crate::event::{Album, Entry};
use crate::loudness::Gain;
use crate::time::Flicks;

/// A subtree may weigh at most this many times as much as its sibling.
const WEIGHT_RATIO_MAX: usize = 3;
/// A single rotation restores the balance if the inner subtree weighs less than this many times as
/// much as the outer one. Otherwise it takes a double rotation.
const SINGLE_ROTATION_RATIO: usize = 2;

/// A sequence of entries.
#[derive(Clone, Default)]
pub(super) struct Tree(Option<Arc<Node>>);

/// An entry and the label by which its index is found. Labels increase along the sequence.
#[derive(Clone)]
pub(super) struct Slot {
    pub label: i128,
    pub entry: Entry,
}

#[derive(Clone)]
struct Node {
    left: Tree,
    slot: Slot,
    right: Tree,
    /// The number of entries in the subtree.
    len: usize,
    /// The total duration of their songs.
    length: Flicks,
    /// The minimum of the entries' own gains, which is the gain of the loudest entry.
    min_gain: Option<Gain>,
    /// The bytes that the entries do not share with their tracks.
    own_bytes: u64,
    /// Whether all entries of the subtree are from one album.
    is_one_album: bool,
    /// A pending gain for the whole subtree, including this node's entry.
    gain: Option<Gain>,
}

impl Tree {
    pub fn len(&self) -> usize {
        self.node().map_or(0, |node| node.len)
    }

    /// The sum of the songs' lengths.
    pub fn length(&self) -> Flicks {
        self.node().map_or(Flicks::ZERO, |node| node.length)
    }

    /// The bytes that the entries do not share with their tracks.
    pub fn own_bytes(&self) -> u64 {
        self.node().map_or(0, |node| node.own_bytes)
    }

    /// The minimum of the songs' own gains.
    pub fn min_gain(&self) -> Option<Gain> {
        self.node().and_then(|node| node.min_gain)
    }

    /// Builds a tree from `count` slots with increasing labels.
    pub fn from_slots(slots: &mut impl Iterator<Item = Slot>, count: usize) -> Self {
        if count == 0 {
            return Self::default();
        }

        let left = Self::from_slots(slots, count / 2);
        match slots.next() {
            Some(slot) => {
                let right = Self::from_slots(slots, count - count / 2 - 1);
                link(left, slot, right)
            }
            None => left,
        }
    }

    /// The slot at an index.
    pub fn get(&self, mut index: usize) -> Option<Slot> {
        let mut tree = self;
        let mut gain = None;
        loop {
            let node = tree.node()?;
            // A pending gain nearer to the root is newer, so it overrides those below it.
            gain = gain.or(node.gain);

            let left = node.left.len();
            if index == left {
                return Some(node.slot.with_gain(gain));
            }
            if index < left {
                tree = &node.left;
            } else {
                index -= left + 1;
                tree = &node.right;
            }
        }
    }

    /// Returns the index of the slot with this label, or the index at which it would be inserted.
    pub fn index_of(&self, label: i128) -> usize {
        let mut tree = self;
        let mut before = 0;
        while let Some(node) = tree.node() {
            let left = node.left.len();
            match label.cmp(&node.slot.label) {
                std::cmp::Ordering::Less => tree = &node.left,
                std::cmp::Ordering::Equal => return before + left,
                std::cmp::Ordering::Greater => {
                    before += left + 1;
                    tree = &node.right;
                }
            }
        }
        before
    }

    /// The slot with this label and its index, if it is in the tree.
    pub fn find(&self, label: i128) -> Option<(usize, Slot)> {
        let index = self.index_of(label);
        let slot = self.get(index)?;
        (slot.label == label).then_some((index, slot))
    }

    /// Replaces the slot at `index`.
    pub fn replace(&mut self, index: usize, slot: Slot) {
        let (before, rest) = std::mem::take(self).split(index);
        let after = rest.split_first().map(|(_replaced, after)| after).unwrap_or_default();
        *self = link(before, slot, after);
    }

    /// Returns the index and start offset of the song that plays `offset` after the first one
    /// started. Past the end, it returns the number of entries and their total duration.
    pub fn locate(&self, mut offset: Flicks) -> (usize, Flicks) {
        let mut tree = self;
        let mut index = 0;
        let mut begin = Flicks::ZERO;
        while let Some(node) = tree.node() {
            let song_start = node.left.length();
            let song_end = song_start + node.slot.entry.length();
            if offset < song_start {
                tree = &node.left;
            } else if offset < song_end {
                return (index + node.left.len(), begin + song_start);
            } else {
                index += node.left.len() + 1;
                begin += song_end;
                offset = offset - song_end;
                tree = &node.right;
            }
        }
        (index, begin)
    }

    /// Counts the consecutive entries from this album at the start of the sequence.
    pub fn album_prefix_len(&self, album: Album<'_>) -> usize {
        let Some(node) = self.node() else { return 0 };
        if node.is_one_album {
            return if node.slot.entry.from_album() == Some(album) { node.len } else { 0 };
        }

        let left = node.left.album_prefix_len(album);
        if left < node.left.len() || node.slot.entry.from_album() != Some(album) {
            return left;
        }
        left + 1 + node.right.album_prefix_len(album)
    }

    /// Counts the consecutive entries from this album at the end of the sequence.
    pub fn album_suffix_len(&self, album: Album<'_>) -> usize {
        let Some(node) = self.node() else { return 0 };
        if node.is_one_album {
            return if node.slot.entry.from_album() == Some(album) { node.len } else { 0 };
        }

        let right = node.right.album_suffix_len(album);
        if right < node.right.len() || node.slot.entry.from_album() != Some(album) {
            return right;
        }
        right + 1 + node.left.album_suffix_len(album)
    }

    /// Splits the sequence into the entries before index `at` and the rest.
    pub fn split(self, at: usize) -> (Self, Self) {
        let Some((left, slot, right)) = self.open() else { return Default::default() };
        if at <= left.len() {
            let (before, after) = left.split(at);
            (before, link(after, slot, right))
        } else {
            let at = at - left.len() - 1;
            let (before, after) = right.split(at);
            (link(left, slot, before), after)
        }
    }

    /// Splits off the first slot.
    pub fn split_first(self) -> Option<(Slot, Self)> {
        let (left, slot, right) = self.open()?;
        match left.split_first() {
            Some((first, left)) => Some((first, link(left, slot, right))),
            None => Some((slot, right)),
        }
    }

    /// Appends a tree whose labels are higher.
    pub fn followed_by(self, after: Self) -> Self {
        match after.split_first() {
            Some((slot, rest)) => link(self, slot, rest),
            None => self,
        }
    }

    /// Appends one slot and then another tree.
    pub fn linked(self, slot: Slot, after: Self) -> Self {
        link(self, slot, after)
    }

    /// Sets the gain of all entries.
    pub fn set_gain(&mut self, gain: Gain) {
        if let Some(node) = &mut self.0 {
            Arc::make_mut(node).gain = Some(gain);
        }
    }

    /// All slots, in order.
    pub fn iter(&self) -> Iter<'_> {
        let mut iter = Iter { stack: Vec::new() };
        iter.descend(self, None);
        iter
    }

    fn node(&self) -> Option<&Node> {
        super::steps::count();
        self.0.as_deref()
    }

    /// Takes the root apart, and pushes its pending gain down.
    fn open(self) -> Option<(Self, Slot, Self)> {
        super::steps::count();
        let Node { mut left, mut slot, mut right, gain, .. } = Arc::unwrap_or_clone(self.0?);
        if let Some(gain) = gain {
            left.set_gain(gain);
            slot.entry.gain = gain;
            right.set_gain(gain);
        }
        Some((left, slot, right))
    }

    fn weight(&self) -> usize {
        self.len() + 1
    }

    #[cfg(test)]
    pub fn is_balanced(&self) -> bool {
        self.node().is_none_or(|node| {
            let left = &node.left;
            let right = &node.right;
            !is_heavier(left, right)
                && !is_heavier(right, left)
                && left.is_balanced()
                && right.is_balanced()
        })
    }
}

impl Slot {
    /// Returns a copy to which a pending gain is applied, if there is one.
    fn with_gain(&self, gain: Option<Gain>) -> Self {
        let mut slot = self.clone();
        slot.entry.gain = gain.unwrap_or(slot.entry.gain);
        slot
    }
}

/// Whether `one` is too heavy to be the sibling of `other`.
fn is_heavier(one: &Tree, other: &Tree) -> bool {
    one.weight() > WEIGHT_RATIO_MAX * other.weight()
}

/// Builds a node from two trees that are balanced with each other.
fn node(left: Tree, slot: Slot, right: Tree) -> Tree {
    let album = slot.entry.from_album();
    let is_all_of_album = |child: Option<&Node>| {
        child.is_none_or(|node| node.is_one_album && node.slot.entry.from_album() == album)
    };
    let left_child = left.node();
    let right_child = right.node();
    let is_one_album =
        album.is_some() && is_all_of_album(left_child) && is_all_of_album(right_child);

    let own = slot.entry.own_gain.into_iter();
    let min_gain = own.chain(left.min_gain()).chain(right.min_gain()).min();
    let length = left.length() + slot.entry.length() + right.length();
    let len = left.len() + 1 + right.len();
    let own_bytes = left.own_bytes() + slot.entry.own_bytes() + right.own_bytes();

    Tree(Some(Arc::new(Node {
        left,
        slot,
        right,
        len,
        length,
        min_gain,
        own_bytes,
        is_one_album,
        gain: None,
    })))
}

/// Joins two trees of any size, with `slot` between them.
fn link(left: Tree, slot: Slot, right: Tree) -> Tree {
    if is_heavier(&left, &right) {
        let Some((outer, root, inner)) = left.open() else {
            return node(Tree::default(), slot, right);
        };
        balance(outer, root, link(inner, slot, right))
    } else if is_heavier(&right, &left) {
        let Some((inner, root, outer)) = right.open() else {
            return node(left, slot, Tree::default());
        };
        balance(link(left, slot, inner), root, outer)
    } else {
        node(left, slot, right)
    }
}

/// Builds a node from two trees that one link may have unbalanced, with a single or double rotation
/// if needed.
fn balance(left: Tree, slot: Slot, right: Tree) -> Tree {
    if is_heavier(&right, &left) {
        rotate_left(left, slot, right)
    } else if is_heavier(&left, &right) {
        rotate_right(left, slot, right)
    } else {
        node(left, slot, right)
    }
}

/// Builds a node whose `right` side is too heavy.
fn rotate_left(left: Tree, slot: Slot, right: Tree) -> Tree {
    let Some((inner, root, outer)) = right.open() else {
        return node(left, slot, Tree::default());
    };
    if is_single_rotation_enough(&inner, &outer) {
        return node(node(left, slot, inner), root, outer);
    }

    match inner.open() {
        Some((inner_left, middle, inner_right)) => {
            node(node(left, slot, inner_left), middle, node(inner_right, root, outer))
        }
        None => node(node(left, slot, Tree::default()), root, outer),
    }
}

/// Builds a node whose `left` side is too heavy.
fn rotate_right(left: Tree, slot: Slot, right: Tree) -> Tree {
    let Some((outer, root, inner)) = left.open() else {
        return node(Tree::default(), slot, right);
    };
    if is_single_rotation_enough(&inner, &outer) {
        return node(outer, root, node(inner, slot, right));
    }

    match inner.open() {
        Some((inner_left, middle, inner_right)) => {
            node(node(outer, root, inner_left), middle, node(inner_right, slot, right))
        }
        None => node(outer, root, node(Tree::default(), slot, right)),
    }
}

fn is_single_rotation_enough(inner: &Tree, outer: &Tree) -> bool {
    inner.weight() < SINGLE_ROTATION_RATIO * outer.weight()
}

/// An in-order iterator over the slots.
pub(super) struct Iter<'a> {
    /// The nodes whose slots and right subtrees are still to be visited, each with the pending gain
    /// that applies to it.
    stack: Vec<(&'a Node, Option<Gain>)>,
}

impl<'a> Iter<'a> {
    fn descend(&mut self, mut tree: &'a Tree, mut gain: Option<Gain>) {
        while let Some(node) = tree.node() {
            gain = gain.or(node.gain);
            self.stack.push((node, gain));
            tree = &node.left;
        }
    }
}

impl Iterator for Iter<'_> {
    type Item = Slot;

    fn next(&mut self) -> Option<Slot> {
        let (node, gain) = self.stack.pop()?;
        self.descend(&node.right, gain);
        Some(node.slot.with_gain(gain))
    }
}
