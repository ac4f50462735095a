//! Keeps log filters working after the modules that they name have moved.

/// A tracing filter, with each directive repeated for the new paths of the modules that it used to match.
///
/// `moved` pairs an old target with its new one. As in `tracing-subscriber`, a directive matches every target that starts with
/// its own.
pub fn with_moved_targets(filter: &str, moved: &[(&str, &str)]) -> String {
    let mut directives = Vec::new();
    for directive in filter.split(',') {
        let trimmed = directive.trim();
        let (target, rest) = trimmed.split_at(trimmed.find(['[', '=']).unwrap_or(trimmed.len()));
        directives.push(directive.to_owned());
        for (old, new) in moved {
            match target.strip_prefix(old) {
                Some(below) => directives.push(format!("{new}{below}{rest}")),
                None if old.starts_with(target) && !new.starts_with(target) => {
                    directives.push(format!("{new}{rest}"))
                }
                None => {}
            }
        }
    }
    directives.join(",")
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
}
