//! Keeps log filters working after the modules that they name have moved.

use std::cmp::Reverse;

/// A tracing filter, with each directive repeated for the new paths of the modules that it used to
/// match.
///
/// `moved` pairs an old target with its new one. As in `tracing-subscriber`, a directive matches
/// every target that starts with its own. Moves within a crate are followed first, and then moves
/// to another crate.
pub fn with_moved_targets(filter: &str, moved: &[(&str, &str)]) -> String {
    let stays_in_crate = |(old, new): &(&str, &str)| old.split(':').next() == new.split(':').next();
    let (within, across): (Vec<_>, Vec<_>) = moved.iter().copied().partition(stays_in_crate);

    let mut directives: Vec<String> = filter.split(',').map(str::to_owned).collect();
    follow_moves(&mut directives, &within);
    follow_moves(&mut directives, &across);
    directives.join(",")
}

/// Appends the moved directives. Where several would select the same events, the one that was the
/// most specific is kept.
fn follow_moves(directives: &mut Vec<String>, moved: &[(&str, &str)]) {
    // Of two equal directives the later one counts, so reverse them before the stable sort.
    let mut sources: Vec<String> = directives.iter().rev().cloned().collect();
    sources.sort_by_key(|directive| {
        let (target, _) = split_target(directive);
        Reverse(target.len())
    });

    for source in &sources {
        let (target, rest) = split_target(source);
        for (old, new) in moved {
            let added = match target.strip_prefix(old) {
                Some(below) => format!("{new}{below}{rest}"),
                None if old.starts_with(target) && !new.starts_with(target) => {
                    format!("{new}{rest}")
                }
                None => continue,
            };
            if !directives.iter().any(|other| selector(other) == selector(&added)) {
                directives.push(added);
            }
        }
    }
}

/// Splits a directive into its target and the rest, which is a span filter or a level.
fn split_target(directive: &str) -> (&str, &str) {
    let trimmed = directive.trim();
    trimmed.split_at(trimmed.find(['[', '=']).unwrap_or(trimmed.len()))
}

/// A directive without its level.
fn selector(directive: &str) -> &str {
    let end = directive.rfind(']').map(|at| at + 1).or_else(|| directive.find('='));
    directive[..end.unwrap_or(directive.len())].trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directive_follows_its_module() {
        for (filter, added) in [
            ("", ""),
            ("warn,jam=debug,jam::songs::blobs=off", ""),
            ("warn,jam::blobs=debug", ",jam::songs::blobs=debug"),
            ("jam::blobs::gc", ",jam::songs::blobs::gc"),
            ("jam::bl[span]=off", ",jam::songs::blobs[span]=off"),
        ] {
            let moved = [("jam::blobs", "jam::songs::blobs")];
            assert_eq!(with_moved_targets(filter, &moved), format!("{filter}{added}"));
        }
    }

    #[test]
    fn a_directive_follows_its_module_into_another_crate() {
        let moved = [("node::shard", "node::group::shard"), ("node", "engine")];
        for (filter, added) in [
            ("node=debug", ",engine=debug"),
            ("node=off,node=debug", ",engine=debug"),
            ("engine=trace,node=off", ""),
            ("node::group=debug,node=info", ",engine::group=debug,engine=info"),
            (
                "node::shard=off",
                ",node::group::shard=off,engine::group::shard=off,engine::shard=off",
            ),
        ] {
            assert_eq!(with_moved_targets(filter, &moved), format!("{filter}{added}"));
        }
    }

    #[test]
    fn the_more_specific_of_two_directives_wins_in_either_order() {
        let moved = [("node::songs", "songs")];
        for filter in ["node::songs=debug,node=warn", "node=warn,node::songs=debug"] {
            assert_eq!(with_moved_targets(filter, &moved), format!("{filter},songs=debug"));
        }
    }
}
