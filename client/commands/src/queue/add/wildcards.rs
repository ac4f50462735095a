//! Wildcards in paths, which the shells of Windows leave to the program.

use std::path::{Path, PathBuf};

use glob::{MatchOptions, Pattern, glob_with};

/// Replaces each word with `*` or `?` by the paths that it matches, in their order. Without a
/// match, the word stays.
pub(super) fn expand(words: &[PathBuf]) -> Vec<PathBuf> {
    words.iter().flat_map(|word| matches(word).unwrap_or_else(|| vec![word.clone()])).collect()
}

fn matches(word: &Path) -> Option<Vec<PathBuf>> {
    let text = word.to_str().filter(|text| text.contains(['*', '?']))?;
    // Brackets are common in the names of albums, and are not wildcards on Windows.
    let pattern = Pattern::escape(text).replace("[*]", "*").replace("[?]", "?");
    let options = MatchOptions { case_sensitive: false, ..MatchOptions::new() };
    // As in a shell, a folder that can't be read matches nothing.
    let found: Vec<_> = glob_with(&pattern, options).ok()?.flatten().collect();
    (!found.is_empty()).then_some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_and_question_marks_match_and_brackets_are_text() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join("Blue [2020]").join(name);
        std::fs::create_dir(path("")).expect("an album");
        for name in ["2.mp3", "1.MP3", "cover.jpg"] {
            std::fs::write(path(name), "").expect("a file");
        }

        let words = ["*.mp3", "cover.???", "*.flac"].map(path);
        assert_eq!(expand(&words), ["1.MP3", "2.mp3", "cover.jpg", "*.flac"].map(path));
    }
}
